package pathtree

import (
	"iter"

	"github.com/p2pshare/p2pshare/share/names"
)

// Map has a value for some paths of a Tree. A path with the zero value is not in the Map. A Map that has become small takes little
// memory and little time to iterate, however large it has been.
type Map[V comparable] struct {
	tree   *Tree
	blocks []block[V]
	len    int
}

type block[V comparable] struct {
	values *[blockLen]V // nil if all are zero
	len    int
}

// NewMap returns an empty Map for the paths of t.
func NewMap[V comparable](t *Tree) *Map[V] { return &Map[V]{tree: t} }

// Len returns the number of paths.
func (m *Map[V]) Len() int { return m.len }

// Get returns the value of p, or the zero value.
func (m *Map[V]) Get(p names.Path) (v V) {
	if n, known := m.tree.findNumber(p); known {
		v = m.valueOf(n)
	}
	return v
}

func (m *Map[V]) valueOf(n number) (v V) {
	if int(n/blockLen) < len(m.blocks) && m.blocks[n/blockLen].values != nil {
		v = m.blocks[n/blockLen].values[n%blockLen]
	}
	return v
}

// Set sets the value of p. The zero value removes p.
func (m *Map[V]) Set(p names.Path, v V) {
	var zero V
	if v == zero {
		if n, known := m.tree.findNumber(p); known {
			m.remove(n)
		}
		return
	}
	n := m.tree.addPath(p)
	for int(n/blockLen) >= len(m.blocks) {
		m.blocks = append(m.blocks, block[V]{})
	}
	b := &m.blocks[n/blockLen]
	if b.values == nil {
		b.values = new([blockLen]V)
	}
	if b.values[n%blockLen] == zero {
		m.len++
		b.len++
		m.tree.node(n).values++
	}
	b.values[n%blockLen] = v
}

func (m *Map[V]) remove(n number) {
	var zero V
	if int(n/blockLen) >= len(m.blocks) {
		return
	}
	b := &m.blocks[n/blockLen]
	if b.values == nil || b.values[n%blockLen] == zero {
		return
	}
	b.values[n%blockLen] = zero
	b.len--
	if b.len == 0 {
		b.values = nil
	}
	m.len--
	m.tree.node(n).values--
	m.tree.dropIfUnused(n)
}

// Clear removes all paths. Call it before you drop a Map, or its paths stay in the Tree.
func (m *Map[V]) Clear() {
	for n := range m.listNumbers {
		m.remove(n)
	}
}

// All yields the paths and their values. As with a Go map, the caller may change the Map meanwhile, and a path that it adds may
// be yielded or not.
func (m *Map[V]) All() iter.Seq2[names.Path, V] {
	return func(yield func(names.Path, V) bool) {
		for n := range m.listNumbers {
			Visits.Add(1)
			if !yield(m.tree.node(n).path, m.blocks[n/blockLen].values[n%blockLen]) {
				return
			}
		}
	}
}

// Paths is like All, without the values.
func (m *Map[V]) Paths() iter.Seq[names.Path] {
	return func(yield func(names.Path) bool) {
		for p := range m.All() {
			if !yield(p) {
				return
			}
		}
	}
}

func (m *Map[V]) listNumbers(yield func(number) bool) {
	var zero V
	for i := range len(m.blocks) {
		for k := 0; k < blockLen && m.blocks[i].values != nil; k++ {
			if m.blocks[i].values[k] != zero && !yield(number(i*blockLen+k)) {
				return
			}
		}
	}
}
