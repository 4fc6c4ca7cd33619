package copies

import (
	"slices"

	"github.com/p2pshare/p2pshare/share/names"
)

// A file or subfolder that is saved at its place in a copy of the whole folder has no record of its own. It uses its paths in that copy's
// record, so that neither download takes the other's files for edits.

// PathMap has, for each path in the whole folder that belongs to a part, its path in that part.
type PathMap map[PathHash]PathHash

func (m PathMap) Add(inPart, inWhole names.Path) { m[HashPath(inWhole)] = HashPath(inPart) }

// CutPart returns the versions of the part, under its own paths.
func (m PathMap) CutPart(whole Versions) Versions { return m.movePaths(whole) }

// PastePart returns the versions of the whole folder with those of the part in place of the earlier ones.
func (m PathMap) PastePart(whole, part Versions) Versions {
	toWhole := make(PathMap, len(m))
	for inWhole, inPart := range m {
		toWhole[inPart] = inWhole
	}

	others := whole.filter(func(v Version) bool {
		_, isInPart := m[v.Key.Path()]
		return !isInPart
	})
	return SortVersions(slices.Concat(others, toWhole.movePaths(part)))
}

// movePaths leaves out the versions whose paths are not in m.
func (m PathMap) movePaths(vs Versions) Versions {
	var moved []Version
	for _, v := range vs {
		if to, ok := m[v.Key.Path()]; ok {
			v.Key.setPath(to)
			moved = append(moved, v)
		}
	}
	return SortVersions(moved)
}
