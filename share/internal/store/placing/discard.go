package placing

import (
	"cmp"
	"crypto/rand"
	"errors"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
)

// discardedPath is where Discard checks a file for the last time. It needs no new directory, because the disk may be full.
var discardedPath = path.Join(disk.OldDir, ".freed")

// Discard deletes a file without keeping an old version. It returns ErrBusy if the file has changed, or is in use. It calls confirm
// when the file has left its path, and moves it back if that fails.
func (b *Batch) Discard(s *Source, confirm func() error) error {
	if present, err := b.prepareToLeave(s); !present || err != nil {
		return cmp.Or(err, ErrBusy)
	}
	if err := disk.Rename(b.Root, s.Path, discardedPath); err != nil {
		return err
	}
	b.MarkChanged(path.Dir(s.Path))
	refusal := confirm()
	if info, err := disk.LstatIn(b.Root, discardedPath); err != nil || !isSameFileAndMtime(disk.IdentityOf(info), s.Found) || b.HasWriter(discardedPath) {
		refusal = ErrBusy
	}
	if refusal == nil {
		return disk.Remove(b.Root, discardedPath)
	}
	if disk.RenameNew(b.Root, discardedPath, s.Path) == nil {
		return refusal
	}
	return errors.Join(refusal, b.keepDiscarded(s.Path)) // another file was saved at its path
}

// Two devices may use the same directory under two paths, as with a network disk or a container. They then have one copy, and not two.
// A mark is an empty file with a random name, which tells the other device so.
const (
	markPrefix = ".mark-"
	markFor    = 24 * time.Hour
)

// WriteMark puts a mark into a directory. It returns "" if it can't.
func WriteMark(dir string) (mark string, remove func()) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return "", func() {}
	}
	mark = rand.Text()
	at := oldPath("", markPrefix+mark)
	isNew := disk.Mkdir(root, disk.OldDir, 0o700) == nil
	if disk.WriteFile(root, at, nil, 0o600) != nil {
		mark = ""
	}
	return mark, func() {
		defer root.Close()
		disk.Remove(root, at)
		if isNew { // after an error, ClearLeftovers removes the mark
			disk.RemoveDir(root, disk.OldDir)
		}
	}
}

// SeesMark reports whether a directory has the mark of another device.
func SeesMark(dir, mark string) bool {
	if mark == "" || strings.Trim(mark, "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567") != "" {
		return false
	}
	_, err := os.Lstat(filepath.Join(dir, disk.OldDir, markPrefix+mark))
	return err == nil
}

// ClearLeftovers removes the marks that a crash has left. A file that Discard has left had not passed its last check, so it is kept.
func (b *Batch) ClearLeftovers() (kept bool) {
	for _, name := range disk.NamesIn(b.Root, disk.OldDir) {
		info, err := b.Root.Lstat(oldPath("", name))
		if err == nil && strings.HasPrefix(name, markPrefix) && time.Since(info.ModTime()) > markFor {
			disk.Remove(b.Root, oldPath("", name)) // the next call tries again
		}
	}
	if _, err := b.Root.Lstat(discardedPath); err != nil || b.Open() != nil {
		return false
	}
	defer b.Close()
	return b.keepDiscarded("freed") == nil
}

func (b *Batch) keepDiscarded(local string) error {
	at, err := b.makeOldPlace(local, true)
	if err != nil {
		return err
	}
	return disk.Rename(b.Root, discardedPath, at)
}
