package catalog

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"go.etcd.io/bbolt"
)

// If a disk is not mounted, its mount point is an empty directory. A watched share on that disk then counts
// as unavailable, not as deleted. No new version is published until the disk is mounted again, or the user
// adds the path again.

// ErrAway is returned if the disk of a watched file or directory is not mounted.
var ErrAway = errors.New("it is not mounted")

var errNothingMounted = fmt.Errorf("%w: no disk is mounted there; to share the current files instead: p2pshare add --watch", ErrAway)

// DiskMark identifies the disk that a directory is on.
type DiskMark struct {
	Dev   uint64 `json:"dev"`             // device number; after a restart it may belong to another disk
	ID    string `json:"id,omitempty"`    // ID of the file system, if it has one
	Mount bool   `json:"mount,omitempty"` // the directory is the mount point of the disk
	Bound bool   `json:"bound,omitempty"` // the directory is a bind mount from the same disk
}

// MarkDisk returns the DiskMark of the disk that contains path. info is the file information of path.
func MarkDisk(path string, info fs.FileInfo) DiskMark {
	m := DiskMark{Dev: disk.IdentityOf(info).Dev}
	m.ID = disk.VolumeID(path, m.Dev)
	if real, err := filepath.EvalSymlinks(path); err == nil && info.IsDir() {
		m.Mount = disk.IsMountPoint(real)
		m.Bound = !m.Mount && disk.IsListedMount(real)
	}
	return m
}

// CheckAway returns ErrAway with a reason if a watched share is no longer on the disk from which it was
// shared. info is the current file information of r.Path.
func (c *Catalog) CheckAway(r Record, info fs.FileInfo) error {
	if r.Files == 0 || r.Watch == nil {
		return nil
	}
	was, now := r.Watch.Disk, MarkDisk(r.Path, info)
	known := was != DiskMark{}
	if r.Kind != names.KindDir && (was.ID == "" || now.ID == "") {
		return nil // without disk IDs, a file on another disk looks like an edited one, so let the scan update the share
	}
	if was.Mount && !now.Mount {
		return errNothingMounted
	}
	if was.Bound && !now.Bound { // its files stay if a sandbox had mounted the directory onto itself
		if there, err := c.AnyFileExists(r); !there {
			return cmp.Or(err, errNothingMounted)
		}
	}
	if known && was.ID != "" && was.ID == now.ID {
		return nil // this is the same disk, so if the directory is empty, its files were deleted
	}
	if known && was.Dev == now.Dev && (was.ID == "" || now.ID == "") {
		same, err := c.MayBeSameDisk(r, now.Dev)
		if err != nil || same {
			return err
		}
	}
	// A disk may have another device number after a restart. It is then recognised by its files.
	there, other, err := c.AnyFileUnchanged(r)
	if err != nil || there || (!known && !other(now.Dev)) {
		return err
	}
	return fmt.Errorf("%w: another disk is mounted there, without the shared files; to share its files instead: p2pshare add --watch", ErrAway)
}

// awayTries is the maximum number of files to check when recognising a disk.
const awayTries = 1000

// AnyFileUnchanged reports whether at least one file of the share r still exists with its recorded size and modification
// time. It checks only the first awayTries files. It also returns a function that takes a device number, and reports
// whether the share's files were recorded on another device.
func (c *Catalog) AnyFileUnchanged(r Record) (there bool, other func(dev uint64) bool, err error) {
	files, err := c.FirstFiles(r, awayTries)
	there = slices.ContainsFunc(files, func(f File) bool {
		now, err := disk.Identify(f.Path)
		return err == nil && now.Size == f.Identity.Size && now.Mtime == f.Identity.Mtime
	})
	return there, func(dev uint64) bool {
		return len(files) > 0 && files[0].Identity.Dev != 0 && files[0].Identity.Dev != dev
	}, err
}

// MayBeSameDisk reports whether the disk at r.Path may be the one from which r was shared. dev is the current
// device number of the disk at r.Path. Use it for disks without an ID. Their device number is not enough,
// because a USB stick may get the number of an earlier stick.
func (c *Catalog) MayBeSameDisk(r Record, dev uint64) (bool, error) {
	if home, err := disk.Identify(c.db.Path()); (err == nil && home.Dev == dev) || !disk.IsRemovable(r.Path, dev) {
		return true, nil
	}
	return c.AnyFileExists(r)
}

// AnyFileExists reports whether one of the first files of r still exists, possibly with other data.
func (c *Catalog) AnyFileExists(r Record) (bool, error) {
	files, err := c.FirstFiles(r, awayTries)
	return len(files) == 0 || slices.ContainsFunc(files, func(f File) bool { return !disk.IsGone(f.Path) }), err
}

// FirstFiles returns the first files of r, up to the given number.
func (c *Catalog) FirstFiles(r Record, most int) (files []File, err error) {
	dir := r.Path
	if r.Kind == names.KindDir {
		dir = strings.TrimSuffix(dir, string(filepath.Separator)) + string(filepath.Separator)
	}
	for f, err := range c.FilesFrom(r.Key, dir) {
		if err != nil {
			return files, err
		}
		if len(files) == most || !strings.HasPrefix(f.Path, dir) {
			break
		}
		files = append(files, f)
	}
	return files, nil
}

// DeviceOf returns the device number that is recorded for the first file of r, or 0 if r has no files.
func (c *Catalog) DeviceOf(r Record) (uint64, error) {
	return queryInReadTx(c.db, func(tx *bbolt.Tx) (uint64, error) {
		k, v := tx.Bucket(bucketFiles).Cursor().Seek(append(r.Key.Bytes(), r.Path...))
		if !bytes.HasPrefix(k, append(r.Key.Bytes(), r.Path...)) {
			return 0, nil
		}
		f, err := decodeFileRecord(v)
		return f.Identity.Dev, err
	})
}
