package follow

import (
	"errors"
	"os"
	"path"
	"slices"

	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/listing"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
)

// If the last update was complete, the next one visits only the files that the publisher has changed since, so that its
// cost does not depend on the size of the directory. In all unusual cases, an update visits all files.

// errWhole is returned by Run if an update of the changed files alone is not possible.
var errWhole = errors.New("all files must be compared")

// VersionDiff describes the difference between the publisher's version and the one that was saved last.
type VersionDiff struct {
	Paths []names.Path // of files and empty directories that were added, changed or removed; sorted
	Dirs  []names.Path // parent directories of removed files that the publisher still has
	Files int64        // number of files in the publisher's version
	Size  int64        // their total size, without LinkedSize

	LinkedFiles, LinkedSize int64 // totals of the files behind symbolic links, which are the same in both versions
}

// changedPathsMax is the number of changed files from which an update visits all files.
const changedPathsMax = catalog.BatchMax

// allowsIncrementalUpdate reports whether the next update of the followed directory may visit only the changed files.
func allowsIncrementalUpdate(f *catalog.Followed, root *os.Root, system disk.System) bool {
	return f.Plain && !f.Unfinished && system == disk.System{} && f.Journal.ID != "" && int64(f.Journal.Lines) <= 2*f.Files+outdatedMax && isUnchangedSinceUpdate(f, root)
}

// Version is the listing of a directory with its attributes.
type Version struct{ List, Attrs *listing.File }

// extractChanges compares the publisher's version with the one that was saved last. It writes the changed entries and
// their attributes to part.
func extractChanges(f *catalog.Followed, saved, now, part Version) (*VersionDiff, error) {
	paths, err := listing.DiffListings(saved.List, now.List, changedPathsMax)
	if err != nil {
		return nil, err
	}
	touched, err := listing.DiffAttrs(saved.Attrs, now.Attrs, changedPathsMax)
	if err != nil {
		return nil, err
	}
	attrs := []names.Path{disk.AttrsRoot}
	c := &VersionDiff{Files: f.Files, Size: f.Size}
	paths = append(paths, touched...)
	slices.Sort(paths)
	for _, p := range slices.Compact(paths) {
		was, had, err := saved.List.Entry(p)
		if err != nil {
			return nil, err
		}
		e, has, err := now.List.Entry(p)
		if err != nil {
			return nil, err
		}
		if !had && !has {
			continue // the attributes of a directory that is not empty
		}
		c.Paths = append(c.Paths, p)
		if had && was.Kind == names.KindFile {
			c.Files--
			c.Size -= was.Size
		}
		if has {
			if e.Kind == names.KindFile {
				c.Files++
				c.Size += e.Size
			}
			if err := part.List.Write(e); err != nil {
				return nil, err
			}
			for at := p; at != "."; at = names.Path(path.Dir(string(at))) {
				attrs = append(attrs, at)
			}
			continue
		}
		for dir := path.Dir(string(p)); dir != "."; dir = path.Dir(dir) {
			if has, err := now.List.HasDir(names.Path(dir)); err != nil {
				return nil, err
			} else if has {
				c.Dirs = append(c.Dirs, names.Path(dir))
			}
		}
	}
	slices.Sort(attrs)
	return c, errors.Join(part.List.Flush(), part.Attrs.CopyAttrs(now.Attrs, slices.Compact(attrs)))
}
