package follow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/placing"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/report"
)

// Verified is the result of Verify. Damaged and Repaired count files, and the other fields bytes.
type Verified struct{ Read, Damaged, Repaired, Fetched int64 }

var (
	errAwaitsSource = errors.New("the repair waits until another device can send the data")
	errAwaitsDaemon = errors.New("the repair waits until the folder is followed again, for example by p2pshare daemon")
	errRemoved      = errors.New("no repair is possible, because the publisher no longer has the data")
)

// Verify reads the files that updates have saved in a followed directory, except those that the user has edited or deleted. While Run
// runs, it gets the damaged ones again. Its error names the files that are still damaged.
func (fo *Follower) Verify(ctx context.Context, dir string, progress func(report.Progress)) (Verified, error) {
	fo.mu.Lock()
	j := fo.findJob(dir)
	if j == nil {
		fo.mu.Unlock()
		return Verified{}, notFollowedError(dir)
	}
	v := &verification{follower: fo, job: j, record: j.record, meter: report.NewMeter(progress, report.PhaseVerifying)}
	fo.mu.Unlock()
	err := v.findDamage(ctx)
	if len(v.damaged) > 0 { // also after an error, because the damage is recorded
		err = cmp.Or(err, v.awaitRepairs(ctx))
	}
	v.result.Read = v.read.Load()
	return v.result, cmp.Or(err, v.describeProblems())
}

// verification is one call of Verify.
type verification struct {
	follower *Follower
	job      *job
	record   catalog.Followed
	meter    *report.Meter

	read     atomic.Int64
	damaged  []catalog.FollowedFile
	result   Verified
	problems []unrepaired
}

func (v *verification) findDamage(ctx context.Context) error {
	root, err := os.OpenRoot(v.record.Dir)
	if err != nil {
		return err
	}
	defer root.Close()
	v.meter.Begin(report.PhaseVerifying, v.record.Size)
	defer v.meter.Flush()
	for w, err := range v.follower.Catalog.FollowedFiles(v.record.Key) {
		if err != nil {
			return err
		}
		err = v.checkFile(ctx, root, w)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			v.result.Damaged++
			v.noteProblem(w.Path, err)
		}
	}
	return nil
}

// checkFile reads a file from the disk itself, and records its damage. It returns an error if the file can't be repaired.
func (v *verification) checkFile(ctx context.Context, root *os.Root, w catalog.FollowedFile) error {
	info, err := disk.LstatIn(root, w.Path)
	if err != nil || w.ID.IsZero() || !hasSizeAndTime(info, &w) {
		return nil // it is not the file that was saved
	}
	found, err := readFile(ctx, root, w.Path, func(f *os.File) { disk.DropFromCache(f) }, func(n int) {
		v.meter.Add(int64(n))
		v.read.Add(int64(n))
	})
	if errors.Is(err, report.ErrModified) || errors.Is(err, os.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	verdict := placing.JudgeReading(catalog.FileRecord{ID: w.ID, Identity: w.Identity}, found)
	// A backup with hard links or a chmod takes the proof away. The repair loses nothing, because it keeps the file's bytes.
	mayBeDamage := verdict == placing.ReadingIsUnclear && found.ID != w.Next
	if verdict == placing.ReadingIsDamage || mayBeDamage || found.ID == w.Damaged {
		return v.recordDamage(w, found)
	}
	return nil
}

// recordDamage marks a file as damaged, so that an update replaces it, and so that it is no longer served.
func (v *verification) recordDamage(w catalog.FollowedFile, found catalog.FileRecord) error {
	c := v.follower.Catalog
	if marked, err := c.MarkFollowedFileDamaged(v.record.Key, w, found.ID); !marked || err != nil {
		return err // an update has replaced it meanwhile
	}
	v.follower.Log.Warn("a followed file is damaged", "dir", v.record.Dir, "path", w.Path)
	v.damaged = append(v.damaged, w)
	v.result.Damaged++
	share, _, _ := c.ByPath(v.record.Dir) // ignore these errors: a peer that gets the damaged data notices it
	at := filepath.Join(v.record.Dir, filepath.FromSlash(w.Path))
	if served, ok, _ := c.File(share.Key, at); ok {
		served.Modified = true
		c.UpdateFile(catalog.File{FileRecord: served, Path: at, Share: share.Key})
	}
	return nil
}

// awaitRepairs lets an update replace the damaged files, and counts those that it has replaced.
func (v *verification) awaitRepairs(ctx context.Context) error {
	fo := v.follower
	why := errAwaitsDaemon
	isRunning, err := fo.requestRepair(v.job)
	if isRunning {
		err = fo.awaitUpdate(ctx, v.job)
		why = errAwaitsSource
	}
	if err != nil {
		return err
	}
	for _, w := range v.damaged {
		now, isRecorded, err := fo.Catalog.FollowedFile(v.record.Key, w.Path)
		switch {
		case err != nil:
			return err
		case !isRecorded || now.Asked != "" || now.Orphaned:
			v.noteProblem(w.Path, errRemoved)
		case now.Damaged.IsZero():
			v.result.Repaired++
			v.result.Fetched += now.Identity.Size
		default:
			v.noteProblem(w.Path, why)
		}
	}
	return nil
}

// unrepaired are the files that stay damaged for one reason.
type unrepaired struct {
	why   error
	count int64
	first []string
}

func (v *verification) noteProblem(local string, why error) {
	i := slices.IndexFunc(v.problems, func(p unrepaired) bool { return p.why == why })
	if i < 0 {
		i = len(v.problems)
		v.problems = append(v.problems, unrepaired{why: why})
	}
	countFile(&v.problems[i].count, &v.problems[i].first, local)
}

// describeProblems returns an error that names the files which are still damaged, or nil.
func (v *verification) describeProblems() (all error) {
	for _, p := range v.problems[:min(len(v.problems), pathsShown)] {
		files := strings.Join(p.first, ", ")
		if more := p.count - int64(len(p.first)); more > 0 {
			files += fmt.Sprintf(" and %d more", more)
		}
		err := fmt.Errorf("%s: %w", files, p.why)
		if all != nil {
			err = fmt.Errorf("%w; %w", all, err)
		}
		all = err
	}
	return all
}

// requestRepair makes the next update compare all files, and reports whether that update begins now.
func (fo *Follower) requestRepair(j *job) (isRunning bool, err error) {
	fo.mu.Lock()
	defer fo.mu.Unlock()
	j.surveys.forgetAge()
	if fo.run == nil {
		j.record.Unfinished = true
		return false, fo.Catalog.PutFollowed(&j.record)
	}
	j.requested.repair = true
	j.setStatus(report.FollowUpdating, nil)
	fo.changed.Ring()
	j.wakeUp()
	return true, nil
}

// awaitUpdate waits until the present update of a directory has a result, or its job has ended.
func (fo *Follower) awaitUpdate(ctx context.Context, j *job) error {
	for {
		fo.mu.Lock()
		changed := fo.changed.Next()
		isUpdating := j.status.State == report.FollowUpdating
		fo.mu.Unlock()
		if !isUpdating {
			return nil
		}
		select {
		case <-changed:
		case <-j.done:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
