// Package renames guesses where the files that have vanished from a synced folder live on: which directories were renamed
// (MoveCount), and which new files may replace deleted ones (Likenesses). It looks only at paths, and never at the disk.
package renames

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/names"
)

// Move is the old and the new path of a file or directory.
type Move struct{ From, To names.Path }

// MoveCount finds renamed directories by the moves of their files.
type MoveCount struct {
	files map[names.Path]int // by directory: the files below it that are gone
	votes map[Move]int       // by pair of directories: the files that have kept their path below it
}

// NewMoveCount returns a count without files.
func NewMoveCount() MoveCount { return MoveCount{map[names.Path]int{}, map[Move]int{}} }

// AddFile counts a file that is gone, and may have moved to one of these paths.
func (c MoveCount) AddFile(from names.Path, candidates ...names.Path) {
	for dir := index.Parent(from); dir != "."; dir = index.Parent(dir) {
		c.files[dir]++
	}
	for _, to := range candidates {
		for m := (Move{from, to}); m.From != "." && m.To != "." && path.Base(string(m.From)) == path.Base(string(m.To)); {
			m = Move{index.Parent(m.From), index.Parent(m.To)}
			c.votes[m]++
		}
	}
}

// ListRenamedDirs returns the renames that accept allows, parents first, with each directory at most once.
func (c MoveCount) ListRenamedDirs(accept func(Move) bool) (renamed []Move) {
	used := map[names.Path]bool{}
	for _, m := range slices.SortedFunc(maps.Keys(c.votes), func(a, b Move) int {
		return cmp.Or(cmp.Compare(a.From, b.From), cmp.Compare(c.votes[b], c.votes[a]), cmp.Compare(a.To, b.To))
	}) {
		if 2*c.votes[m] >= c.files[m.From] && m.From != "." && m.To != "." && !index.IsAtOrBelowAny(m.From, used) && !used[m.To] && accept(m) {
			used[m.From], used[m.To], renamed = true, true, append(renamed, m)
		}
	}
	return renamed
}

// FindNewPath returns the path of p after the rename of a directory, if p is at or below it.
func (m Move) FindNewPath(p names.Path) (names.Path, bool) {
	rest, ok := strings.CutPrefix(string(p), string(m.From))
	return m.To + names.Path(rest), ok && (rest == "" || rest[0] == '/')
}
