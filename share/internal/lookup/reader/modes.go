package reader

import (
	"io/fs"
	"os"
	"path"

	"github.com/p2pshare/p2pshare/share/internal/store/listing"
	"github.com/p2pshare/p2pshare/share/names"
)

// Modes is like Times, but of(path) returns the permissions that a copy of the file may have at most. They exclude
// the users who can't enter the directories above the file, so they also suffice for a copy without these directories.
// They are 0777 if m is not shared by this peer.
func (op *Opener) Modes(m Resolved) (of func(names.Path) fs.FileMode, end func()) {
	unknown := func(names.Path) fs.FileMode { return fs.ModePerm }
	r, ok := op.findOwnShare(m)
	if !ok {
		return unknown, func() {}
	}
	if r.Kind != names.KindDir {
		info, err := os.Stat(r.Path)
		if err != nil {
			return unknown, func() {}
		}
		return func(names.Path) fs.FileMode { return info.Mode().Perm() | 0o700 }, func() {}
	}
	f, err := op.Listings.Open(r.Attrs)
	if err != nil {
		return unknown, func() {}
	}
	top := visibleBelow(f.DirMode(""))
	walk := listing.WalkAttrs(f)
	of = func(p names.Path) fs.FileMode {
		mode := top
		if a := walk.Of(p); a.Path != "" {
			mode &= a.Mode | 0o700
		}
		for dir := path.Dir(string(p)); dir != "."; dir = path.Dir(dir) {
			mode &= visibleBelow(walk.DirMode(names.Path(dir)))
		}
		return mode
	}
	return of, func() {
		walk.Stop()
		f.Close()
	}
}

// visibleBelow returns all permissions of those classes of users that may enter a directory with this mode.
func visibleBelow(dir fs.FileMode) fs.FileMode { return dir & 0o111 * 0o7 }
