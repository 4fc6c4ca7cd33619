package saving

import (
	"errors"
	"io/fs"
	"os"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/report"
)

// No copy is more open than its original. Rights for the group and for others are taken from an existing copy, but never given to it.

// ErrModeStays is the problem of an entry whose permissions this program can't change.
var ErrModeStays = report.WithKey(errors.New("its owner must take rights from it that the original does not give; use chmod"), "entry.mode_stays", nil)

// DiskModes is what one disk does with modes. The zero value has not tried it yet.
type DiskModes struct {
	Probed bool
	Fixed  bool        // all files have the same mode
	Usual  fs.FileMode // the rights that a new file can get
}

// Probe tries what the disk does with modes, unless that is known.
func (d *DiskModes) Probe(root *os.Root) DiskModes {
	if !d.Probed {
		open, errOpen := disk.NewFileMode(root, ".", 0o777)
		closed, errClosed := disk.NewFileMode(root, ".", 0o600)
		*d = DiskModes{Probed: true, Fixed: errOpen == nil && errClosed == nil && open == closed, Usual: open}
	}
	return *d
}

// LimitMode gives the entry that info describes the permissions own, without the rights that its original denies to the group and to
// others. It returns the mode that the entry has afterwards. It returns ErrModeStays if other users can still read more than they may.
func (d *DiskModes) LimitMode(root *os.Root, local string, info fs.FileInfo, own, original fs.FileMode) (fs.FileMode, error) {
	now := info.Mode()
	wanted := own.Perm() & (original | 0o700)
	if wanted == now.Perm() || d.Probe(root).Fixed {
		return now, nil
	}
	err := disk.Chmod(root, local, wanted|now&(fs.ModeSetgid|fs.ModeSticky))
	switch {
	case err == nil:
		return now&^fs.ModePerm | wanted, nil // not read again, because a chmod of the user would then be taken for this one
	case errors.Is(err, fs.ErrPermission) && disk.FindReadRights(now&^wanted, info.IsDir()) != 0:
		return now, ErrModeStays
	case disk.RefusesModes(err):
		return now, nil
	}
	return now, err
}
