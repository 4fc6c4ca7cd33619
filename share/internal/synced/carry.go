package synced

import (
	"cmp"
	"maps"
	"slices"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/messages"
	"github.com/p2pshare/p2pshare/share/names"
)

// A directory may have entries that are not on this disk, because they were freed, are excluded, or have yet to arrive. If the user
// renames it, the scan carries them along in the index. All renames of a scan happen at once, so one entry may take the place of another.

// cargo is what a scan carries.
type cargo struct {
	moves        []move                    // sorted by their old paths
	sharingNames map[names.Path]names.Path // the new paths, by the old ones, of the directories with a name that two directories have had
}

// findAbsentInRenamedDirs returns the entries that are not on this disk, and whose directory the user has renamed.
func (s *scan) findAbsentInRenamedDirs(ignored []names.Path) cargo {
	renamed := s.findRenamedDirs()
	tops := map[names.Path]bool{}
	if len(renamed) == 0 {
		return cargo{}
	}
	c := cargo{sharingNames: map[names.Path]names.Path{}}
	for from, to := range renamed {
		tops[from] = true
		if s.seen.Has(from) || s.state.Here.Get(to).ID == index.Dir {
			c.sharingNames[from] = to
		}
	}
	slices.Sort(ignored)
	for p, v := range s.state.BelowAny(tops) {
		if _, isIgnored := slices.BinarySearch(ignored, p); v.ID.IsZero() || isIgnored || !s.state.Here.Get(p).ID.IsZero() {
			continue
		}
		dir := index.Parent(p)
		for renamed[dir] == "" {
			dir = index.Parent(dir)
		}
		if to, _ := (move{dir, renamed[dir]}).findNewPath(p); messages.IsValidPath(to) && !s.seen.Has(to) {
			c.moves = append(c.moves, move{from: p, to: to})
		}
	}
	slices.SortFunc(c.moves, func(a, b move) int { return cmp.Compare(a.from, b.from) })
	c.moves = s.dropBlockedMoves(c.moves)
	return c
}

// dropBlockedMoves returns the moves that replace no other content. An entry that can't move blocks the one that would take its place.
func (s *scan) dropBlockedMoves(moves []move) []move {
	leaves := map[names.Path]bool{}
	sources := map[names.Path]names.Path{}
	for _, g := range s.gone {
		leaves[g.path] = g.deleted && (g.next != nil || g.was.ID == index.Dir)
	}
	for _, m := range moves {
		leaves[m.from] = true
		sources[m.to] = m.from
	}
	for before := -1; len(moves) != before; {
		before = len(moves)
		moves = slices.DeleteFunc(moves, func(m move) bool {
			taken := s.state.Get(m.to).ID
			isFree := taken.IsZero() || taken == s.state.Get(m.from).ID || leaves[m.to]
			leaves[m.from] = isFree && sources[m.to] == m.from
			return !leaves[m.from]
		})
	}
	return moves
}

// enterCarried moves entries in the index. The caller holds mu.
func (s *scan) enterCarried(c cargo) {
	arriving := map[names.Path]index.Version{}
	sharesName := map[names.Path]bool{}
	for from := range c.sharingNames {
		sharesName[from] = true
	}
	withChoices := maps.Clone(c.sharingNames)
	for _, m := range c.moves {
		arriving[m.to] = s.state.Get(m.from)
		if index.IsAtOrBelowAny(m.from, sharesName) {
			withChoices[m.from] = m.to
		}
	}
	s.state.MoveChoices(withChoices)
	for _, m := range c.moves {
		v := arriving[m.to]
		gone := s.newDeletionVersion(v.ID)
		gone.Next = m.to
		gone.Mode = v.Mode
		v.Was = content.ID{}
		v.Since = index.Stamp{}
		v.GivenUp = false
		v.Cause = index.ByCarrying
		if replaced := s.state.Get(m.to).ID; replaced != v.ID {
			v.Was = replaced
		}
		s.state.Enter(m.to, v)
		if _, isReplaced := arriving[m.from]; !isReplaced {
			s.state.Enter(m.from, gone)
		}
	}
	for i, g := range s.gone {
		if _, isReplaced := arriving[g.path]; isReplaced { // its deletion would hit the entry that has arrived
			s.gone[i].deleted = false
		}
	}
}
