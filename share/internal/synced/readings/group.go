package readings

import (
	"iter"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// workersMax limits the goroutines of one reader. They take neighboring files, so that a hard disk need not seek far.
const workersMax = 4

// ReadGroup hands the first files to work, and returns them when they are read. A group is one file above largeBytes, or the smaller
// files that work begins within the given time. work runs on several goroutines, and must read all files of its sequence.
func ReadGroup(files []*File, largeBytes int64, within time.Duration, work func(next iter.Seq[*File])) []*File {
	if large := slices.IndexFunc(files, func(f *File) bool { return f.Found.Size > largeBytes }); large >= 0 {
		files = files[:max(1, large)]
	}
	var taken atomic.Int64
	start := time.Now()
	next := func(yield func(*File) bool) {
		for {
			if n := int(taken.Add(1)); n > len(files) || !yield(files[n-1]) || time.Since(start) >= within {
				return
			}
		}
	}
	var workers sync.WaitGroup
	for range min(len(files), runtime.GOMAXPROCS(0), workersMax) {
		workers.Go(func() { work(next) })
	}
	workers.Wait()
	return files[:min(len(files), int(taken.Load()))]
}
