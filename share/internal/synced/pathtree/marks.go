package pathtree

import "github.com/p2pshare/p2pshare/share/names"

// Marks is a set of paths for one pass over a Map. It takes only a bit for each path that the Map has. Those paths must stay in the
// Tree while the set is used. It only reads the Tree, so it needs no lock that reading does not need.
type Marks struct {
	tree   *Tree
	inMap  func(number) bool
	bits   []uint64 // by number
	others map[names.Path]bool
}

// NewMarks returns an empty set.
func (m *Map[V]) NewMarks() *Marks {
	var zero V
	return &Marks{tree: m.tree, inMap: func(n number) bool { return m.valueOf(n) != zero }, others: map[names.Path]bool{}}
}

// Add adds p, which need not be in the Tree.
func (s *Marks) Add(p names.Path) {
	n, known := s.tree.findNumber(p)
	if !known || !s.inMap(n) {
		s.others[p] = true
		return
	}
	if missing := int(n/64) + 1 - len(s.bits); missing > 0 {
		s.bits = append(s.bits, make([]uint64, missing)...)
	}
	s.bits[n/64] |= 1 << (n % 64)
}

// Has reports whether p was added.
func (s *Marks) Has(p names.Path) bool {
	n, known := s.tree.findNumber(p)
	return (known && int(n/64) < len(s.bits) && s.bits[n/64]&(1<<(n%64)) != 0) || s.others[p]
}
