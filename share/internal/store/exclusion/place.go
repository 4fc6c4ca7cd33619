package exclusion

import (
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/system/spelling"
)

// A pattern such as 2026/private names one entry, and would lose it when 2026 is renamed. So a share also records which entry that
// is. It stays out as long as it keeps its own name.

// A build may make its directory again many times a day. So whenever a pattern has gained placesBatch places, those whose entries
// are gone are dropped. The first placesBatch always stay.
const placesBatch = 16

// UpdatePlaces returns the places for the patterns of e: those that it has, and those of the entries that its patterns name now.
func UpdatePlaces(e catalog.Exclusion) (places []catalog.Place) {
	if len(e.Patterns) == 0 {
		return nil
	}

	isExcluded := disk.NewFilter(e.Dir, e.Patterns)
	for _, pattern := range e.Patterns {
		own := slices.DeleteFunc(slices.Clone(e.Places), func(p catalog.Place) bool { return p.Pattern != pattern })
		if now, ok := findPlace(e.Dir, pattern, isExcluded); ok && !slices.Contains(own, now) {
			if len(own) > placesBatch && len(own)%placesBatch == 0 {
				own = append(own[:placesBatch], dropVacant(e.Dir, own[placesBatch:])...)
			}
			own = append(own, now)
		}

		for _, p := range own {
			if !slices.Contains(places, p) { // the pattern may be repeated
				places = append(places, p)
			}
		}
	}
	return places
}

// dropVacant returns the places at which dir has an entry, or may get one. If a part of dir can't be read, it returns all.
func dropVacant(dir string, places []catalog.Place) (kept []catalog.Place) {
	isPresent := map[catalog.EntryMark]bool{}
	err := filepath.WalkDir(spelling.Real(dir), func(path string, e fs.DirEntry, err error) error {
		if err == nil && e.IsDir() {
			isPresent[readMark(path)] = true
		}
		return err
	})
	if err != nil {
		return places
	}

	for _, p := range places {
		isParentKept := slices.ContainsFunc(kept, func(other catalog.Place) bool { return other.Parent == p.Parent })
		if isPresent[p.Itself] || (isPresent[p.Parent] && !isParentKept) {
			kept = append(kept, p)
		}
	}
	return kept
}

// findPlace returns false unless the pattern names one existing entry, which no exception brings back.
func findPlace(dir, pattern string, isExcluded disk.Filter) (_ catalog.Place, ok bool) {
	local, ok := disk.ReadNamedPath(pattern)
	if !ok {
		return catalog.Place{}, false
	}
	path := filepath.Join(spelling.Real(dir), filepath.FromSlash(local))
	info, err := disk.Lstat(path)
	if err != nil || !isExcluded(local, info.IsDir()) {
		return catalog.Place{}, false
	}

	p := catalog.Place{Pattern: pattern, Name: filepath.Base(path), Parent: readMark(filepath.Dir(path))}
	if info.IsDir() {
		p.Itself = readMark(path)
	}
	return p, p.Parent.Number != 0
}

// isAtPlace reports whether an entry with the name of p is the one that p stands for.
func isAtPlace(p catalog.Place, path string) bool {
	isSameDir := p.Itself.Number != 0 && readMark(path) == p.Itself
	return isSameDir || readMark(filepath.Dir(path)) == p.Parent
}

// readMark returns the zero value if path does not exist.
func readMark(path string) catalog.EntryMark {
	mark, hasBirthTime := catalog.MarkFile(path)
	stored := catalog.EntryMark{Number: mark.Number}
	if hasBirthTime {
		stored.Born = mark.Born.UnixNano()
	}
	return stored
}
