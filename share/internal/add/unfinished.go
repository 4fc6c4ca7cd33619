package add

import (
	"context"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/internal/shares/watch"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// If the user adds a file that a program is writing, the job waits for the program. If that takes too long, it shares what is
// there, and lists the file in report.Share.Unfinished. finish.go later shares the whole file.

const (
	// writersWaitMax is how long one request waits for all of its files together.
	writersWaitMax = 10 * time.Second
	// writerLookEvery is how often a job looks at the file for which it waits.
	writerLookEvery = 100 * time.Millisecond
	// hiddenWriterRest is how long a file that was seen to change must rest, if the system may hide its writer.
	hiddenWriterRest = 2 * time.Second
)

// errChangedDuringWait makes hashWithRetries open the file again.
var errChangedDuringWait = errors.New("it has changed during the wait for its writer")

// writersDeadline is the end of the waits of one request. It begins with the first wait. It is safe for concurrent use.
type writersDeadline struct {
	once sync.Once
	at   time.Time
}

func (d *writersDeadline) hasPassed() bool {
	d.once.Do(func() { d.at = time.Now().Add(writersWaitMax) })
	return !time.Now().Before(d.at)
}

// pathList is a set of absolute paths. The zero value is ready, and safe for concurrent use.
type pathList struct {
	mu    sync.Mutex
	paths map[string]bool // guarded by mu
}

func (l *pathList) add(path string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.paths == nil {
		l.paths = map[string]bool{}
	}
	l.paths[path] = true
}

func (l *pathList) remove(path string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.paths, path)
}

func (l *pathList) list() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Sorted(maps.Keys(l.paths))
}

// drain returns the paths, and empties the list.
func (l *pathList) drain() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	paths := slices.Collect(maps.Keys(l.paths))
	l.paths = nil
	return paths
}

// waitsForWriters is true only for a share that the user adds.
func (hs *hasher) waitsForWriters() bool { return hs.writers != nil }

// awaitWriter waits while a program writes f, which has the identity before. written is the result of disk.HasWriter. If the
// file has changed meanwhile, awaitWriter returns errChangedDuringWait.
func (hs *hasher) awaitWriter(ctx context.Context, path string, f *os.File, before disk.Identity, written bool) error {
	mayBeWritten := (written && changedWithin(before, growthRest)) || mayHaveHiddenWriter(f, before)
	if !mayBeWritten || hs.writers.hasPassed() {
		return nil
	}

	hs.progress.SetWaits("waiting until " + names.Escape(filepath.Base(path)) + " is written")
	defer hs.progress.SetWaits("")

	last := before
	restsAt := time.Now().Add(watch.Quiet)
	for {
		found, hidden := disk.LookForWriters(f)
		info, err := disk.StatOpen(f)
		if err != nil {
			return err
		}
		if now := disk.IdentityOf(info); now != last {
			last = now
			restsAt = time.Now().Add(hiddenWriterRest)
		}

		rests := !found && (!hidden || time.Now().After(restsAt))
		if rests {
			break
		}
		if hs.writers.hasPassed() {
			if found || last != before {
				hs.unfinished.add(path)
			}
			break
		}
		if err := chans.Await(ctx, time.After(writerLookEvery)); err != nil {
			return err
		}
	}

	if last == before {
		return nil
	}
	hs.progress.Expect(last.Size - before.Size)
	return errChangedDuringWait
}

// mayHaveHiddenWriter reports whether f has changed a moment ago, on a system that may not reveal its writer. A time in the future
// does not count, because the clock of a file server may be ahead.
func mayHaveHiddenWriter(f *os.File, now disk.Identity) bool {
	if timeSinceChange(now).Abs() > watch.Quiet {
		return false
	}
	_, hidden := disk.LookForWriters(f)
	return hidden
}

// listUnfinished returns report.Share.Unfinished for the version that the job has hashed.
func (a *addJob) listUnfinished() (locals []string) {
	if a.updatedKey != 0 {
		for _, local := range a.previous.Unfinished {
			path := pathOfUnfinished(a.previous, local)
			if !a.finishing.isTaken(path) && !disk.IsGone(path) {
				locals = append(locals, local)
			}
		}
		return locals
	}

	for _, path := range a.hasher.unfinished.list() {
		local, _ := filepath.Rel(a.path, path) // both are absolute, on one volume
		if !a.isDir {
			local = filepath.Base(path)
		}
		locals = append(locals, filepath.ToSlash(local))
	}
	return locals
}

// pathOfUnfinished returns the absolute path for an element of r.Unfinished.
func pathOfUnfinished(r catalog.Record, local string) string {
	if r.Kind != names.KindDir {
		return r.Path
	}
	return filepath.Join(r.Path, filepath.FromSlash(local))
}

// scheduleFinishing tells the user which files of the new share s are unfinished, and hands them to KeepFinishing.
func (ad *Adder) scheduleFinishing(s report.Share, w *warner) {
	for _, local := range s.Unfinished {
		w.warnf("add.being_written", "%s is unfinished, because a program is still writing it; the whole file is shared when it rests", names.Escape(local))
	}
	if len(s.Unfinished) > 0 {
		ad.newUnfinished.add(s.Path)
		chans.TrySend(ad.hasNewUnfinished, struct{}{})
	}
}
