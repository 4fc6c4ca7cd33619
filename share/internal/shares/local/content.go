package local

import (
	"errors"
	"fmt"
	"os"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/replicas"
	"github.com/p2pshare/p2pshare/share/internal/store/saving"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// Content is an open file on this machine: a shared file, a replica that is stored for a group, or a running
// download. Only one goroutine at a time may use it.
type Content interface {
	Size() int64
	// Current returns false if the file was modified or removed since it was opened, or if the download has
	// ended. The caller must then open the content again.
	Current() bool
	// Have returns the runs of chunk groups that can be read, beginning at the given index. Each run has the
	// index of its first group and the number of groups. There are at most max runs. If further runs follow,
	// the second result is the index where the next one begins. If every group can be read, Have returns no
	// runs, and its last result is true.
	Have(first int64, max int) (runs [][2]int64, more int64, all bool)
	// ReadGroup reads a chunk group into buf, and verifies it. It returns report.ErrModified if a shared file
	// was modified, and fetch.ErrNotHeld if the group is missing for another reason.
	ReadGroup(index int64, buf *[content.GroupSize]byte) error
	// Values returns consecutive chaining values, which are hashes of parts of the content. Level 0 has the
	// hashes of chunk groups, and level 1 the hashes of segments. Values returns fetch.ErrNotHeld if the
	// hashes are missing.
	Values(level byte, first, count int64) ([]byte, error)
	Close()
}

// file is a Content that is complete on the disk.
type file interface {
	Content
	unverified() saving.Copy
}

// sharedFile is an open shared file. When it was opened, it still had the content that was shared.
type sharedFile struct {
	files    *Files
	file     *disk.SharedFile
	record   catalog.File
	identity disk.Identity // identity of the open file, which may have grown since it was shared
	check    catalog.GroupCheck
}

func (h *sharedFile) Size() int64 { return h.check.Size }

func (h *sharedFile) Close() { h.file.Close() }

func (h *sharedFile) osFile() *os.File { return h.file.OSFile() }

func (h *sharedFile) unverified() saving.Copy { return h.osFile() }

func (h *sharedFile) Have(int64, int) ([][2]int64, int64, bool) { return nil, 0, true }

// Current reports whether the file still has the recorded identity. It does not read the file, because
// ReadGroup verifies all data.
func (h *sharedFile) Current() bool {
	info, err := disk.StatOpen(h.osFile())
	return err == nil && disk.IdentityOf(info) == h.identity
}

func (h *sharedFile) Values(level byte, first, count int64) ([]byte, error) {
	return h.files.chainingValues(h.check.ID, h.check.Size, level, first, count)
}

// ReadGroup implements Content. It verifies each group, because the file's times do not reveal every
// modification. A program may write through a memory mapping, or restore the old times, and some file systems
// only store seconds.
func (h *sharedFile) ReadGroup(index int64, buf *[content.GroupSize]byte) error {
	err := disk.ReadGroup(h.file, h.check.Size, index, buf)
	if errors.Is(err, report.ErrModified) {
		return err
	}
	if err != nil {
		return fmt.Errorf("read %s: %w", h.record.Path, err)
	}
	right, err := h.check.Matches(index, buf[:content.GroupLen(h.check.Size, index)])
	if errors.Is(err, catalog.ErrNoOutboard) {
		return errors.Join(fetch.ErrNotHeld, err)
	}
	if err != nil || right {
		return err
	}
	info, err := disk.StatOpen(h.osFile())
	if err == nil {
		err = h.files.recordModified(&h.record, disk.IdentityOf(info), index)
	}
	h.files.Log.Info("shared file was modified", "path", h.record.Path, "id", h.check.ID, "group", index, "err", err)
	return fmt.Errorf("chunk group %d of %s: %w", index, names.Escape(h.record.Path), report.ErrModified)
}

type replica struct {
	*replicas.File
	files *Files
}

func (r replica) Size() int64 { return r.File.Size }

func (r replica) Close() { r.Content.Close() }

func (r replica) unverified() saving.Copy {
	if f, ok := r.Content.PlainFile(); ok {
		return f // which a download can clone
	}
	return r.Content
}

func (r replica) Current() bool { return r.IsStored() }

func (r replica) Have(first int64, max int) (runs [][2]int64, more int64, all bool) {
	damaged, err := r.files.Catalog.Replicas.DamageOf(r.ID)
	if err != nil || len(damaged) == 0 {
		return nil, 0, err == nil
	}
	runs, more = undamagedRuns(r.Size(), damaged, first, max)
	return runs, more, false
}

func (r replica) ReadGroup(index int64, buf *[content.GroupSize]byte) error {
	err := r.File.ReadGroup(index, buf)
	if errors.Is(err, replicas.ErrDamaged) {
		err = errors.Join(fetch.ErrNotHeld, err)
	}
	return err
}

func (r replica) Values(level byte, first, count int64) ([]byte, error) {
	if err := r.CheckOutboard(); err != nil {
		return nil, errors.Join(fetch.ErrNotHeld, err)
	}
	return r.files.chainingValues(r.ID, r.Size(), level, first, count)
}

// Download is the content of a running download.
type Download struct{ *fetch.Transfer }

func (d Download) Close() { d.Release() }

func (d Download) Current() bool { return !d.Ended() }

func (d Download) Have(first int64, max int) (runs [][2]int64, more int64, all bool) {
	if d.IsComplete() {
		return nil, 0, true
	}
	runs, more = d.Ranges(first, max)
	return runs, more, false
}

func (d Download) ReadGroup(index int64, buf *[content.GroupSize]byte) error {
	if !d.HasGroup(index) {
		return fetch.ErrNotHeld
	}
	_, err := d.Read(index, buf)
	switch {
	case err == nil:
		return nil
	case d.Ended(): // the caller may find another copy
		return errors.Join(report.ErrModified, err)
	}
	return errors.Join(fetch.ErrNotHeld, err)
}

func (d Download) Values(level byte, first, count int64) ([]byte, error) {
	if content.GroupCount(d.Size()) == 1 {
		return d.ID[:], nil
	}
	return d.Transfer.Values(level, first, count), nil
}

// undamagedRuns returns the runs of undamaged chunk groups, as Content.Have does. The argument first is the index
// of the first group to consider. If there are more than n runs, the result more is the start of the next
// one.
func undamagedRuns(size int64, damaged []int64, first int64, n int) (runs [][2]int64, more int64) {
	add := func(end int64) {
		if first < end && len(runs) == n && more == 0 {
			more = first
		}
		if first < end && len(runs) < n {
			runs = append(runs, [2]int64{first, end - first})
		}
	}
	for _, g := range damaged {
		add(g)
		first = max(first, g+1)
	}
	add(content.GroupCount(size))
	return runs, more
}
