package synced

import (
	"path"
	"slices"

	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// If two devices rename the same entry to different names, both names stay, because each person has meant it. The index then keeps only
// one of the two deletions. So the device that sees both lists the entry, until a user removes one of the names, or dismisses the list.

// findDoubleRenames returns at most pathsShown entries that the news rename differently than the index, which has not learned them yet.
func findDoubleRenames(s *state.Folder, news index.News) (found []report.DoubleRename) {
	for p, other := range news.Versions.All() {
		if other.Next == "" || s.Known.Has(other.Stamp) {
			continue
		}
		own := s.Get(p)
		if own.Next == "" || own.Next == other.Next || own.Was != other.Was {
			continue
		}
		if r := findRenamedAncestor(p, own.Next, other.Next); len(found) < pathsShown && !slices.Contains(found, r) {
			found = append(found, r)
		}
	}
	return found
}

// findRenamedAncestor returns the highest entry whose two renames explain those of a file.
func findRenamedAncestor(from, one, other names.Path) report.DoubleRename {
	for {
		name := path.Base(string(from))
		keepsName := path.Base(string(one)) == name && path.Base(string(other)) == name
		parents := []names.Path{index.Parent(from), index.Parent(one), index.Parent(other)}
		if !keepsName || slices.Contains(parents, ".") {
			return report.DoubleRename{From: from, To: [2]names.Path{min(one, other), max(one, other)}}
		}
		from, one, other = parents[0], parents[1], parents[2]
	}
}

// selectDoubleRenames returns those of the entries that still have both new names.
func selectDoubleRenames(s *state.Folder, all []report.DoubleRename) []report.DoubleRename {
	return slices.DeleteFunc(slices.Clone(all), func(r report.DoubleRename) bool {
		return s.Get(r.To[0]).ID.IsZero() || s.Get(r.To[1]).ID.IsZero()
	})
}
