package symlinks

import (
	"context"
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// ErrNoTarget means that a link would not lead to the file or directory that Judge has found, because that is not on the disk.
var ErrNoTarget = errors.New("it is a symbolic link to something that was not saved")

// CanMake reports whether this user can make links in root. FAT has none, and Windows needs a right for them. It is true if one
// of the wanted paths has a link, because a disk that is only full must not turn links into copies.
func CanMake(root *os.Root, wanted []Link) bool {
	return makeProbe(root, ".") == nil || slices.ContainsFunc(wanted, func(l Link) bool {
		_, isLink := Read(root, l.Path)
		return isLink
	})
}

// HasNone reports whether this user can't make links in dir, although its disk has room.
func HasNone(root *os.Root, dir string) bool {
	err := makeProbe(root, dir)
	return err != nil && !errors.Is(err, report.ErrNoSpace)
}

func makeProbe(root *os.Root, dir string) error {
	const target = "probe"
	name := newTempName(dir)
	if err := makeLink(root, target, name); err != nil {
		return err
	}
	defer root.Remove(name)

	if found, _ := Read(root, name); found != target { // some systems report success, and make something else
		return errors.ErrUnsupported
	}
	return nil
}

func newTempName(dir string) string {
	return path.Join(dir, disk.PartialPrefix+"Link-"+rand.Text()+disk.PartialSuffix)
}

// Read returns the target of the link at local. ok is false if there is none.
func Read(root *os.Root, local string) (target string, ok bool) {
	target, err := root.Readlink(local)
	return filepath.ToSlash(target), err == nil
}

// FindAll returns the targets of the links in root, by their paths. It skips directories that can't be read.
func FindAll(ctx context.Context, root *os.Root) (map[string]string, error) {
	links := map[string]string{}
	err := fs.WalkDir(root.FS(), ".", func(local string, d fs.DirEntry, unreadable error) error {
		switch {
		case unreadable != nil:
		case d.IsDir() && disk.HasPartialName(d.Name()):
			return fs.SkipDir
		case d.Type()&fs.ModeSymlink != 0:
			target, _ := Read(root, local)
			links[names.NFC(local)] = target
		}
		return ctx.Err()
	})
	return links, err
}

// Finder finds links among the parent directories of paths. It looks at each directory once, so a change needs a new Finder. It
// is not safe for concurrent use.
type Finder struct {
	Root  *os.Root
	found map[string]string // results of FindInPath
}

// FindInPath returns the outermost link at or above dir, or "" if there is none.
func (f *Finder) FindInPath(dir string) string {
	var levels disk.Descent
	defer levels.Close()
	return f.findFromTop(&levels, dir)
}

func (f *Finder) findFromTop(levels *disk.Descent, dir string) string {
	link, isKnown := f.found[dir]
	if isKnown || dir == "." {
		return link
	}

	link = f.findFromTop(levels, path.Dir(dir))
	if link == "" {
		in, name := levels.Locate(f.Root, dir)
		if info, err := in.Lstat(name); err == nil && osfile.IsLink(info) {
			link = dir
		}
	}

	if f.found == nil {
		f.found = map[string]string{}
	}
	f.found[dir] = link
	return link
}

// CheckTarget returns ErrNoTarget unless the disk agrees with Judge about where l would lead.
func CheckTarget(root *os.Root, l *Accepted) error {
	dir := path.Dir(l.Path)
	finder := Finder{Root: root}
	if finder.FindInPath(dir) != "" || finder.FindInPath(l.Real) != "" {
		return ErrNoTarget
	}

	reached, err1 := root.Stat(dir + "/" + l.Target)
	meant, err2 := root.Stat(l.Real)
	if err1 != nil || err2 != nil || !os.SameFile(reached, meant) {
		return ErrNoTarget
	}
	return nil
}

// Make makes a link at a path that is free, or has only empty directories. Call CheckTarget first.
func Make(root *os.Root, l *Accepted) error {
	RemoveEmptyDirs(root, l.Path)
	return makeLink(root, l.Target, l.Path)
}

func makeLink(root *os.Root, target, local string) error {
	link := func() error { return root.Symlink(filepath.FromSlash(target), filepath.FromSlash(local)) }
	return disk.NoSpace(disk.Change(disk.StepWrite, root.Name(), local, link))
}

// RemoveEmptyDirs removes dir and the directories in it, as far as they have no files.
func RemoveEmptyDirs(root *os.Root, dir string) {
	if info, err := root.Lstat(dir); err != nil || !info.IsDir() {
		return
	}

	inside, _ := disk.ReadNames(root, dir) // after any error, the directory stays, and making the link fails
	for _, name := range inside {
		RemoveEmptyDirs(root, path.Join(dir, name))
	}
	disk.RemoveDir(root, dir)
}

// Replace is like Make for a path that has another link. If the system allows it, programs always find one of the two.
func Replace(root *os.Root, l *Accepted) error {
	temp := newTempName(path.Dir(l.Path))
	if err := makeLink(root, l.Target, temp); err != nil {
		return err
	}

	err := disk.Rename(root, temp, l.Path)
	if _, isLink := Read(root, l.Path); err != nil && isLink { // Windows can't replace a link to a directory
		err = errors.Join(disk.Remove(root, l.Path), disk.Rename(root, temp, l.Path))
	}
	if err != nil {
		disk.Remove(root, temp)
	}
	return err
}
