package share

import (
	"path/filepath"
	"slices"

	"github.com/p2pshare/p2pshare/share/internal/system/spelling"
)

// AbsolutePath is like filepath.Abs, but ".." behind a symbolic link leads where it does for the system. The path need not exist.
func AbsolutePath(path string) (string, error) { return filepath.Abs(spelling.Disambiguate(path)) }

// Contains reports whether the absolute path inner is the place outer, or lies inside it, under any spelling.
func Contains(outer, inner string) bool { return spelling.Read(outer).Contains(spelling.Read(inner)) }

// NewBelowCheck returns a function that reports whether a path lies inside one of many directories. All paths are absolute and
// clean. It does not wait for a disk that is silent, so it misses the links there.
func NewBelowCheck(dirs []string) func(path string) bool {
	known := spelling.NewIndex()
	known.Load(dirs)
	dirs = slices.Sorted(slices.Values(dirs))

	return func(path string) bool {
		known.Load([]string{path})
		above, _ := known.ListAround(known.Find(path))
		return slices.ContainsFunc(above, func(dir string) bool {
			_, found := slices.BinarySearch(dirs, dir)
			return found
		})
	}
}

// IsSamePlace reports whether two absolute paths lead to one file or directory, which need not exist.
func IsSamePlace(a, b string) bool { return a == b || spelling.Read(a).IsSame(spelling.Read(b)) }

// ReadSpellings finds out where absolute paths lead now. Call it before FindShareAt, FindRestriction, FindExcluded and
// FindNameHolder, which do not read links themselves, because they are called for each of many paths.
func (l *Library) ReadSpellings(paths ...string) { l.catalog.ReadSpellings(paths...) }

// readPath calls ReadSpellings, and returns the clean path.
func (l *Library) readPath(path string) string {
	path = spelling.Disambiguate(path)
	l.ReadSpellings(path)
	return filepath.Clean(path)
}

// FindShareAt returns the share whose limits apply to an absolute path. It may have another spelling, and another name.
func (l *Library) FindShareAt(path string) (_ Share, found bool) {
	r, found, _ := l.catalog.StrictestShareAt(filepath.Clean(path)) // Add fails as well if the catalog can't be read
	return r.Share, found
}

// PathOfShare returns the spelling under which Add would share an absolute path.
func (l *Library) PathOfShare(path string) string { return l.catalog.PathOfShare(l.readPath(path)) }

// FindEarlierPlace returns the path of the share that Add has updated when it was last given this path, if a link has been pointed
// elsewhere since. Otherwise it returns "".
func (l *Library) FindEarlierPlace(path string) string {
	earlier := l.catalog.TypedAs(path)
	if earlier == "" || l.catalog.IsSamePlace(earlier, path) {
		return ""
	}
	return earlier
}
