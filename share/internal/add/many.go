package add

import (
	"context"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"golang.org/x/sync/semaphore"
)

// AddMany reads the records of all paths, such as *.txt, in one transaction. It records new files in one
// transaction as well, and announces them together. For a file that is neither new nor unchanged, it calls
// Add.

// Outcome is the result of AddMany for one path.
type Outcome struct {
	Share    report.Share
	Err      error            // error of Add; nil if the path is shared
	Warnings []string         // warnings about this path, each safe for a terminal
	Messages []report.Message // the same warnings with their keys
	Key      catalog.Key      // key of the share; 0 if it must be looked up by path
}

func (o *Outcome) addWarning(m report.Message) {
	o.Warnings = append(o.Warnings, m.Text)
	o.Messages = append(o.Messages, m)
}

const (
	manyAtOnce = 256      // maximum number of concurrent jobs
	manyBytes  = 32 << 20 // total size of the files that concurrent jobs read; limits seeking on a hard disk
)

// AddMany shares several paths; see Library.AddMany of package share.
func (ad *Adder) AddMany(ctx context.Context, paths []string, o Options) []Outcome {
	o.Name = ""
	o.Mirrors = nil
	o.Warn = nil
	o.WarnMessage = nil
	ad.ReadSpellings(paths...)
	all := make([]Outcome, len(paths))
	writers := new(writersDeadline)
	var rest []int
	var err error
	if !o.Watch && !o.Narrow {
		rest, err = ad.addFilesInBatch(ctx, paths, o, writers, all)
	}
	if o.Watch || o.Narrow || err != nil { // use Add for all paths; if addFilesInBatch has failed, Add finds out which path caused the error
		rest = nil
		for i := range paths {
			rest = append(rest, i)
		}
	}
	ad.addConcurrently(ctx, paths, o, writers, all, rest)
	return all
}

// addConcurrently adds the paths with the given indices as Add does, several at a time. Paths with the same base name
// are added one after the other.
func (ad *Adder) addConcurrently(ctx context.Context, paths []string, o Options, writers *writersDeadline, all []Outcome, which []int) {
	o.Progress = nil // progress would start again with each path
	o.Lstat = nil    // the file may have changed since the caller called os.Lstat
	reading := semaphore.NewWeighted(manyBytes)
	add := func(i int) {
		o := o.readExclusionsFor(paths[i])
		o.WarnMessage = all[i].addWarning
		t := task{path: paths[i], options: o, reading: reading, writers: writers}
		all[i].Share, all[i].Key, all[i].Err = ad.addPathForUser(ctx, t)
	}
	busy := map[string]bool{}
	first := 0
	for at, i := range which {
		name := filepath.Base(paths[i])
		if busy[name] {
			forEachParallel(which[first:at], manyAtOnce, add)
			first = at
			clear(busy)
		}
		busy[name] = true
	}
	forEachParallel(which[first:], manyAtOnce, add)
}

// forEachParallel calls do for each element of which, from several goroutines. Each goroutine handles many elements,
// because the stack of a new goroutine must first grow.
func forEachParallel(which []int, goroutines int, do func(int)) {
	var next atomic.Int64
	var g sync.WaitGroup
	for range min(goroutines, len(which)) {
		g.Go(func() {
			for at := next.Add(1); at <= int64(len(which)); at = next.Add(1) {
				do(which[at-1])
			}
		})
	}
	g.Wait()
}

// acquireReadSlot waits until a job may read a file or directory of this size; see task.reading. If there is no error, the caller
// must call end().
func acquireReadSlot(ctx context.Context, reading *semaphore.Weighted, size int64) (end func(), err error) {
	if reading == nil {
		return func() {}, nil
	}
	size = min(size, manyBytes)
	return func() { reading.Release(size) }, reading.Acquire(ctx, size)
}

// addFilesInBatch shares the single files whose path and name are new to the catalog, and those that are shared
// already and have not changed. It returns the indices of the other paths.
func (ad *Adder) addFilesInBatch(ctx context.Context, paths []string, o Options, writers *writersDeadline, all []Outcome) (unhandled []int, err error) {
	known, err := ad.loadPathRecords(paths)
	if err != nil {
		return nil, err
	}
	meter := report.NewMeter(o.Progress, report.PhaseHashing)
	files := make([]*catalog.NewFile, len(paths))
	var shared, fresh []int
	for i, k := range known {
		if k.New {
			fresh = append(fresh, i)
		} else if k.Alone {
			shared = append(shared, i)
		}
	}
	goroutines := 2 * runtime.GOMAXPROCS(0)           // more than processors, because some wait for the disk
	forEachParallel(shared, goroutines, func(i int) { // before the new files are hashed, because that may take long
		if ctx.Err() == nil && ad.isUnchangedFile(&task{path: paths[i], options: o}, &known[i]) {
			all[i].Share = known[i].Share.Share
			all[i].Key = known[i].Share.Key
		}
	})
	forEachParallel(fresh, goroutines, func(i int) {
		if ctx.Err() == nil {
			a := ad.newJob(task{path: paths[i], options: o, writers: writers}, runAnew, meter)
			files[i] = a.hashNewSmallFile(ctx)
		}
	})
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	given := slices.DeleteFunc(slices.Clone(files), func(f *catalog.NewFile) bool { return f == nil })
	for batch := range slices.Chunk(given, catalog.BatchMax) {
		if err := ad.Publisher.PublishNew(ctx, batch); err != nil {
			return nil, err
		}
	}
	if len(given) > 0 {
		ad.Publisher.NotifyChange()
	}
	var added []report.Share
	for i, f := range files {
		if all[i].Key != 0 {
			continue
		}
		if f == nil || !f.Added {
			unhandled = append(unhandled, i)
			continue
		}
		all[i].Share = f.Record.Share
		all[i].Key = f.Record.Key
		added = append(added, f.Record.Share)
		if !f.Alone {
			w := &warner{progress: meter, sendMessage: all[i].addWarning}
			ad.warnAndLiftRestriction(ctx, f.Record.Share, addition{options: o}, w)
		}
	}
	ad.restrictRealPlaces(added...)
	meter.Flush()
	return unhandled, nil
}

// loadPathRecords reads the records of all paths. If a base name occurs several times, only its first path can be New
// or Alone, because the name must refer to the last file.
func (ad *Adder) loadPathRecords(paths []string) ([]catalog.PathRecords, error) {
	of := make([]names.Name, len(paths))
	seen := map[[32]byte]bool{}
	twice := make([]bool, len(paths))
	for i, path := range paths {
		name, err := names.ParseName(filepath.Base(path))
		twice[i] = err != nil || !filepath.IsAbs(path) || filepath.Clean(path) != path || seen[name.Digest()]
		if err == nil {
			of[i], seen[name.Digest()] = name, true
		}
	}
	known, err := ad.Catalog.ReadPaths(paths, of)
	for i := range known {
		if twice[i] {
			known[i].New = false
			known[i].Alone = false
		}
	}
	return known, err
}

// isUnchangedFile reports whether adding the single file at t.path again would change neither its record nor its
// manifest. The share in k must be alone.
//
// The records of k may be outdated, because they were read together with those of other files. This does no
// harm, because nothing is written: the result is the same as if this path had been added at that time.
func (ad *Adder) isUnchangedFile(t *task, k *catalog.PathRecords) bool {
	if t.checkRequest() != nil {
		return false
	}
	s, info, home, err := ad.checkAndDescribeShare(t)
	if err != nil || s.Kind != names.KindFile || s.Name != k.Share.Name {
		return false
	}
	now := disk.IdentityOf(info)
	previous := newPreviousFiles(ad.Catalog, k.Share.Key, k, false)
	h, ok, err := previous.findUnchangedRecord(t.path, now)
	if err != nil || !ok || now.Settable() || home.isInDataDir(now) {
		return false
	}
	setFileVersion(&s, h.Record, info)
	return ad.Publisher.IsCurrent(catalog.Record{Share: s, Key: k.Share.Key}, k.Share)
}

// hashNewSmallFile hashes the single file at a.path. It returns nil for a directory, a large or unfinished file, or a file that
// can't be shared. The caller then passes the path to Add, which also returns the error.
func (a *addJob) hashNewSmallFile(ctx context.Context) *catalog.NewFile {
	if a.checkRequest() != nil {
		return nil
	}
	s, info, home, err := a.adder.checkAndDescribeShare(&a.task)
	if err != nil || info.IsDir() || info.Size() > manyBytes/2 {
		return nil
	}

	a.home = home
	if a.loadRules() != nil {
		return nil
	}
	a.buildParts()
	a.progress.Expect(info.Size())
	h, err := a.hasher.hashSingleFile(ctx, info)
	if err != nil || len(a.listUnfinished()) > 0 {
		return nil
	}

	setFileVersion(&s, h.Record, info)
	return &catalog.NewFile{Record: catalog.Record{Share: s}, File: h}
}
