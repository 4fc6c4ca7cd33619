package reader

import (
	"context"
	"io"
	"io/fs"
	"os"
	"path"

	"github.com/p2pshare/p2pshare/share/internal/store/listing"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
)

// Modes is like FetchTimes, but of(path) returns the permissions that a copy of the file may have at most. They exclude
// the users who can't enter the directories above the file, so they also suffice for a copy without these directories.
// They are 0777 if they are unknown, and for a single file that this peer does not share.
func (op *Opener) Modes(ctx context.Context, m Resolved) (of func(names.Path) fs.FileMode, end func()) {
	unknown := func(names.Path) fs.FileMode { return fs.ModePerm }
	r, ok := op.findOwnShare(m)
	if !ok {
		list, closer, err := op.openListOfTimes(ctx, m)
		if err != nil {
			return unknown, func() {}
		}
		return walkModes(func() *listing.AttrsWalk { return listing.WalkAttrsIn(list) }, closer)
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
	return walkModes(func() *listing.AttrsWalk { return listing.WalkAttrs(f) }, f)
}

// walkModes returns the results of Modes for a list of attributes.
func walkModes(beginWalk func() *listing.AttrsWalk, list io.Closer) (of func(names.Path) fs.FileMode, end func()) {
	toTop := beginWalk()
	toTop.Of(disk.AttrsRoot)
	top := visibleBelow(toTop.DirMode(disk.AttrsRoot))
	toTop.Stop()

	walk := beginWalk()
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
		list.Close()
	}
}

// visibleBelow returns all permissions of those classes of users that may enter a directory with this mode.
func visibleBelow(dir fs.FileMode) fs.FileMode { return dir & 0o111 * 0o7 }
