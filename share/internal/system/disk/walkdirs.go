package disk

import (
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"time"
)

// A walk needs the names in each directory three times: for its linkSurvey, to see whether the directory is empty, and to visit
// it. It lists the directory once if the ctime proves that the names are the same, as NameCache does.

// surveyedNames has the names that the survey of a walk has read.
type surveyedNames struct {
	began time.Time
	dirs  map[string]cachedNames // by the path from the root
	bytes int                    // approximate memory of all that were added
}

// surveyedBytesMax is enough for about 250,000 entries. Further directories are listed again.
const surveyedBytesMax = 8 << 20

// add keeps the sorted entries of the directory local, which is at the absolute path dir. It had the identity id before it was read.
func (s *surveyedNames) add(local, dir string, id Identity, entries []fs.DirEntry) {
	const perDir, perName = 128, 24
	size := perDir + len(local)
	for _, e := range entries {
		size += perName + len(e.Name())
	}
	if s.bytes+size > surveyedBytesMax || runtime.GOOS != "linux" || !showsLaterChanges(dir, id, s.began) {
		return
	}

	names := make([]string, len(entries))
	for i, e := range entries {
		names[i] = e.Name()
	}
	s.dirs[local] = cachedNames{id, slices.Compact(names)}
	s.bytes += size
}

// openDir opens a directory in which the walk has found the identity seen. now is its present identity, or zero if that is unknown.
func (w *Walker) openDir(dir string, seen Identity) (_ *os.Root, now Identity, _ error) {
	// w.Root opens each directory on the way, so that no link leads outside. That is needless if the whole path leads to the
	// directory that the walk has found inside. The dot at the end refuses a FIFO.
	whole := filepath.Join(w.Root.Name(), filepath.FromSlash(dir)) + string(filepath.Separator) + "."
	if in, err := os.OpenRoot(whole); err == nil {
		info, err := StatIn(in, ".")
		if err == nil && seen.Ino != 0 && IdentityOf(info) == seen {
			return in, seen, nil
		}
		in.Close()
	}

	in, err := OpenRootIn(w.Root, dir)
	return in, Identity{}, err
}

// readDirNames returns the names to visit in a directory. in and now are results of openDir.
func (w *Walker) readDirNames(in *os.Root, dir string, now Identity) ([]string, error) {
	if w.Only != nil {
		return w.Only(dir), nil
	}
	if surveyed, ok := w.surveyed.dirs[dir]; ok && surveyed.dir == now {
		return surveyed.names, nil
	}
	return ReadNames(in, ".")
}
