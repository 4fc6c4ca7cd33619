package synced

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/catalog"
	"github.com/p2pshare/p2pshare/share/internal/disk"
	"github.com/p2pshare/p2pshare/share/report"
)

// A scan reads only a little by itself. Large files, and the rest of many small ones, are read beside the loop. A later scan
// takes the result.

const (
	// A scan reads at most quickFiles files with quickBytes in all, and none above quickFileBytes.
	quickFiles     = 2000
	quickBytes     = 32 << 20
	quickFileBytes = 8 << 20
	// resultsMax is the number of results that one scan takes.
	resultsMax = 4000
	// readersMax is the number of goroutines that read for one folder. Each scan may start one.
	readersMax = 4
)

// errReading is the result for a file that is read beside the loop.
var errReading = errors.New("it is being read")

// readings are the files that are read beside the loop.
type readings struct {
	mu      sync.Mutex
	byLocal map[string]*reading // guarded by mu
	readers int                 // guarded by mu
	running sync.WaitGroup
}

// reading is one file. Its fields are guarded by readings.mu.
type reading struct {
	local         string
	found         disk.Identity
	started, done bool
	file          catalog.HashedFile
	err           error
}

func (r *readings) has(local string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.byLocal[local] != nil
}

func (r *readings) areRunning() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.byLocal) > 0
}

func (r *readings) add(local string, found disk.Identity) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.byLocal == nil {
		r.byLocal = map[string]*reading{}
	}
	r.byLocal[local] = &reading{local: local, found: found}
}

// take returns the result for a file, or errReading. ok is false if nobody reads this version of the file.
func (r *readings) take(local string, now disk.Identity) (file catalog.HashedFile, ok bool, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	one := r.byLocal[local]
	if one == nil {
		return file, false, nil
	}
	if !one.done && (one.started || one.found == now) {
		return file, true, errReading
	}
	delete(r.byLocal, local)
	return one.file, one.done && one.found == now, one.err
}

// forget drops the files that match accepts, because they are gone or excluded.
func (r *readings) forget(match func(local string) bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.byLocal, func(local string, _ *reading) bool { return match(local) })
}

// scheduleReadings adds the files that were read to the next scan. While deletions wait, it adds all, because any of them may be
// the successor of a deleted file.
func (f *folder) scheduleReadings() {
	r, results := f.readings, 0
	r.mu.Lock()
	defer r.mu.Unlock()
	for local, one := range r.byLocal {
		if one.done {
			results++
		}
		if f.delayed || one.done && results <= resultsMax {
			addToScope(f.rescan, local)
		}
	}
	if results > resultsMax {
		f.wakeUp()
	}
}

// startReader begins to read the files that nobody reads yet, the large ones last.
func (f *folder) startReader(ctx context.Context, root *os.Root) error {
	r := f.readings
	r.mu.Lock()
	defer r.mu.Unlock()
	var files []*reading
	for _, one := range r.byLocal {
		if !one.started {
			files = append(files, one)
		}
	}
	if len(files) == 0 || r.readers == readersMax {
		return nil
	}
	root, err := root.OpenRoot(".")
	if err != nil {
		return err
	}
	for _, one := range files {
		one.started = true
	}
	slices.SortFunc(files, func(a, b *reading) int {
		return cmp.Or(cmp.Compare(max(a.found.Size, quickFileBytes), max(b.found.Size, quickFileBytes)), cmp.Compare(a.local, b.local))
	})
	r.readers++
	r.running.Go(func() {
		defer f.wakeUp()
		defer root.Close()
		f.readFiles(ctx, root, files)
		r.mu.Lock()
		defer r.mu.Unlock()
		r.readers--
	})
	return nil
}

// readFiles reads the files, and gives the results to the scans in groups, when they are on the disk.
func (f *folder) readFiles(ctx context.Context, root *os.Root, files []*reading) {
	r, total := f.readings, int64(0)
	for _, one := range files {
		total += one.found.Size
	}
	meter, end := f.newMeter(report.PhaseHashing, total)
	defer end()
	var recent []string
	first, since := 0, time.Now()
	for i, one := range files {
		file, err := catalog.HashedFile{}, ctx.Err()
		if !r.has(one.local) {
			err = report.ErrModified
		} else if err == nil {
			file, err = f.hashFile(ctx, root, one.local, meter)
		}
		if one.file, one.err = file, err; err == nil && isRecent(one.found) { // no scan reads these fields before done is set
			recent = append(recent, one.local)
		}
		if i+1 < len(files) && files[i+1].found.Size <= quickFileBytes && time.Since(since) < retryMin {
			continue
		}
		fsyncFiles(root, recent)
		r.mu.Lock()
		for _, one := range files[first : i+1] {
			one.done = true
		}
		r.mu.Unlock()
		f.wakeUp()
		first, recent, since = i+1, nil, time.Now()
	}
}
