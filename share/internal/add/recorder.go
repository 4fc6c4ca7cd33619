package add

import (
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
)

// recorder writes the file records of a new version to the catalog, in batches. It owns the key of that version, and the records
// that are not written yet. Only one goroutine at a time may use it.
type recorder struct {
	catalog       *catalog.Catalog
	path          string
	previous      *catalog.Record // only for a diff
	finishing     finishingFiles
	isWatched     bool
	isComparison  bool // true: it records nothing
	keepsOneBatch bool // true: it writes nothing, because the caller publishes the whole batch

	key        catalog.Key          // 0: the version has no key of its own yet
	diff       *recordDiff          // nil unless the job may still keep the key of the previous share
	batch      []catalog.HashedFile // hashed files to record next
	batchBytes int64                // approximate size of the outboards (hash trees) of these files
	recorded   int
	index      batchIndex
}

// batchIndex finds the records of a batch by their paths.
type batchIndex struct {
	inBatch map[string]catalog.FileRecord // the first records of recorder.batch, by path
	indexed int                           // their number
	batchAt int                           // recorder.recorded when inBatch was made
}

// A batch grows with the number of files that the job has recorded. The index by content ID has a random
// order, so in a large catalog a small batch writes nearly as many pages as a large one.
const (
	batchPart  = 4     // a batch has a quarter as many files as the job has recorded before
	batchMost  = 8_000 // maximum number of files in a batch, because it is kept in memory
	batchBytes = 8 << 20
)

// beginKey makes a new key, under which all further records are written.
func (r *recorder) beginKey() (err error) {
	r.key, err = r.catalog.Begin(r.path)
	return err
}

// beginDiff makes the recorder collect only what differs from the previous version. The caller must call stop, also after an error.
func (r *recorder) beginDiff() (stop func(), err error) {
	r.diff, err = newRecordDiff(r.catalog, r.previous.Key)
	return r.diff.stop, err
}

// hasSeenNoChange reports whether the previous version has all records so far.
func (r *recorder) hasSeenNoChange() bool { return r.diff != nil && len(r.batch) == 0 }

func (r *recorder) addToBatch(h catalog.HashedFile) error {
	r.finishing.noteRecord(h)
	if r.isComparison {
		return nil // the existing records stay
	}
	if r.diff != nil {
		return r.addIfChanged(h)
	}

	r.appendToBatch(h)
	filesMax := min(max(catalog.BatchMax, r.recorded/batchPart), batchMost)
	hasRoom := len(r.batch) < filesMax && r.batchBytes < batchBytes
	if r.keepsOneBatch || hasRoom {
		return nil
	}
	return r.flushBatch()
}

func (r *recorder) appendToBatch(h catalog.HashedFile) {
	r.batch = append(r.batch, h)
	r.batchBytes += 32 * content.GroupCount(h.Record.Identity.Size) // size of the outboard
}

func (r *recorder) flushBatch() error {
	err := r.catalog.PutFiles(r.key, r.batch)
	r.recorded += len(r.batch)
	clear(r.batch) // frees the memory of the hash trees
	r.batch = r.batch[:0]
	r.batchBytes = 0
	return err
}

// findNewRecord returns what the recorder has got for a path.
func (r *recorder) findNewRecord(path string) (catalog.FileRecord, bool, error) {
	f := &r.index
	if f.inBatch == nil || f.batchAt != r.recorded {
		f.inBatch = map[string]catalog.FileRecord{}
		f.indexed = 0
		f.batchAt = r.recorded
	}
	for _, h := range r.batch[f.indexed:] {
		f.inBatch[h.Path] = h.Record
	}
	f.indexed = len(r.batch)

	record, ok := f.inBatch[path]
	switch {
	case !ok && r.diff != nil && r.diff.keeps(path):
		return r.catalog.File(r.previous.Key, path)
	case ok || r.recorded == 0:
		return record, ok, nil
	}
	return r.catalog.File(r.key, path)
}
