package sealing

import (
	"cmp"
	"context"
	"errors"
	"io"
	"os"

	"github.com/p2pshare/p2pshare/share/internal/add/backup"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/seal"
)

// The sizes of all files are fixed before the first one is encrypted. So if one changes or fails, the sealing has to begin again.

const (
	restlessAfter = 2  // a file that has changed during so many attempts is busy
	triesMax      = 12 // for a directory in which one file after the other changes
)

// SealForPin is like Seal, but begins again if a file changes or fails, and takes what package backup has in place of those that
// can't be read. o may be nil. w must be io.Discard or an empty file.
func SealForPin(ctx context.Context, b *backup.Backups, o *backup.Options, path string, chosen Selection, w io.Writer, progress func(report.Progress)) (seal.Head, *report.Problems, error) {
	o = cmp.Or(o, &backup.Options{})
	changes := map[names.Path]int{} // a single file has the empty path
	failed := map[names.Path]error{}

	for try := 1; ; try++ {
		j := newJob(ctx, w, progress)
		j.failed = failed
		j.backup = b.Begin(path, o, j.meter)
		head, problems, err := j.seal(path, chosen)
		j.backup.Close()
		if err == nil || len(j.changed)+j.failures == 0 || try == triesMax {
			return head, problems, err
		}

		for _, p := range j.changed {
			changes[p]++
			if changes[p] == restlessAfter {
				o.Busy = append(o.Busy, p)
			}
		}
		if err := discardWritten(w); err != nil {
			return head, problems, err
		}
	}
}

// noteChanged is called when the file at current has spoilt an attempt. Those after it might spoil one further attempt each.
func (j *job) noteChanged(root *os.Root, walked map[names.Path]disk.WalkEntry, current names.Path) {
	for p, e := range walked {
		if p < current {
			continue
		}
		now, err := root.Stat(e.Local)
		if p == current || (err == nil && hasChanged(e.Info, now)) {
			j.changed = append(j.changed, p)
		}
	}
}

// noteFailure makes the next attempt set aside a file that can't be read.
func (j *job) noteFailure(p names.Path, err error) {
	if j.backup != nil && j.ctx.Err() == nil && !errors.Is(err, seal.ErrChanged) {
		j.failed[p] = err
		j.failures++
	}
}

func discardWritten(w io.Writer) error {
	f, isFile := w.(*os.File)
	if !isFile {
		return nil
	}
	_, err := f.Seek(0, io.SeekStart)
	return errors.Join(err, f.Truncate(0))
}
