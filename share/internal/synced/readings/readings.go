// Package readings has the queue of the files that are hashed beside the loop of a synced folder. Scans add files and take their
// results. Readers begin with the waiting files, and finish them in groups. The package reads no file itself.
//
// No method visits all files, except where its comment says so, because a first scan may add a million.
package readings

import (
	"cmp"
	"errors"
	"io/fs"
	"maps"
	"path"
	"slices"
	"sync"

	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
)

// ErrReading is the result for a file that is not read yet.
var ErrReading = errors.New("it is being read")

// readersMax is the number of goroutines that read for one folder.
const readersMax = 4

// Queue is safe for concurrent use. The zero value is empty.
type Queue struct {
	mu      sync.Mutex // guards the fields below, and the unexported fields of the files
	byLocal map[string]*File
	dirs    map[string]bool // includes all directories above the files
	waiting []*File         // no reader has them; some may have left byLocal
	done    []*File         // in the order in which they were read; some may have left byLocal
	readers int
	added   int64
}

// File is one file of a Queue.
type File struct {
	Local string
	Found disk.Identity
	// The reader sets Hashed, Info and Err before it calls Finish.
	Hashed *catalog.HashedFile
	Info   fs.FileInfo // after the reading, without the name; may be nil after an error
	Err    error

	number        int64 // of the files that were added before
	started, done bool
}

// Has reports whether a file waits, is being read, or has a result that no scan has taken.
func (q *Queue) Has(local string) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.byLocal[local] != nil
}

// CountAdded returns the number of calls of Add so far.
func (q *Queue) CountAdded() int64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.added
}

// HasAmongFirst is like Has, but looks only at the files of the first count calls of Add.
func (q *Queue) HasAmongFirst(local string, count int64) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	f := q.byLocal[local]
	return f != nil && f.number < count
}

// IsEmpty reports whether Has is false for all files.
func (q *Queue) IsEmpty() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.byLocal) == 0
}

// Add adds a file that waits for a reader.
func (q *Queue) Add(f *File) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.byLocal == nil {
		q.byLocal = map[string]*File{}
		q.dirs = map[string]bool{}
	}
	f.number = q.added
	q.added++
	q.byLocal[f.Local] = f
	q.waiting = append(q.waiting, f)
	for dir := path.Dir(f.Local); !q.dirs[dir]; dir = path.Dir(dir) {
		q.dirs[dir] = true
	}
}

// Take returns the result for a file, or ErrReading. ok is false if nobody reads this version of the file.
func (q *Queue) Take(local string, now disk.Identity) (file catalog.HashedFile, ok bool, err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	f := q.byLocal[local]
	if f == nil {
		return file, false, nil
	}
	if !f.done && (f.started || f.Found == now) {
		return file, true, ErrReading
	}
	delete(q.byLocal, local)
	if !f.done {
		return file, false, nil
	}
	return *f.Hashed, f.Found == now, f.Err
}

// Forget drops the files at or below the paths in scope, except for those in awaited. It visits all files if scope has one of their
// directories.
func (q *Queue) Forget(scope, awaited map[string]bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	hasDir := false
	for local := range scope {
		hasDir = hasDir || q.dirs[local]
		if !awaited[local] {
			delete(q.byLocal, local)
		}
	}
	if hasDir {
		maps.DeleteFunc(q.byLocal, func(local string, _ *File) bool { return !awaited[local] && index.IsAtOrBelowAny(local, scope) })
	}
	if len(q.byLocal) == 0 {
		q.byLocal, q.dirs, q.waiting, q.done = nil, nil, nil, nil // a map never shrinks
	}
}

// ListAll returns the local paths of all files.
func (q *Queue) ListAll() []string {
	q.mu.Lock()
	defer q.mu.Unlock()
	return slices.Collect(maps.Keys(q.byLocal))
}

// ListDone returns the first files that have results, and whether there may be more.
func (q *Queue) ListDone(limit int) (listed []*File, more bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	seen := 0
	for ; seen < len(q.done) && len(listed) < limit; seen++ {
		if f := q.done[seen]; q.byLocal[f.Local] == f {
			listed = append(listed, f)
		}
	}
	more = seen < len(q.done)
	clear(q.done[:seen])
	q.done = q.done[seen-len(listed):]
	copy(q.done, listed)
	return listed, more
}

// BeginReader returns the files that wait, those above largeBytes last. It returns none if there are too many readers. Otherwise
// the caller must call Finish with all files, and then EndReader.
func (q *Queue) BeginReader(largeBytes int64) []*File {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.readers == readersMax {
		return nil
	}
	files := slices.DeleteFunc(q.waiting, func(f *File) bool { return q.byLocal[f.Local] != f })
	q.waiting = nil
	if len(files) == 0 {
		return nil
	}
	for _, f := range files {
		f.started = true
	}
	slices.SortFunc(files, func(a, b *File) int {
		return cmp.Or(cmp.Compare(max(a.Found.Size, largeBytes), max(b.Found.Size, largeBytes)), cmp.Compare(a.Local, b.Local))
	})
	q.readers++
	return files
}

// Finish gives the results of some files to the scans.
func (q *Queue) Finish(files []*File) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, f := range files {
		f.done = true
	}
	q.done = append(q.done, files...)
}

// EndReader makes room for another reader.
func (q *Queue) EndReader() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.readers--
}
