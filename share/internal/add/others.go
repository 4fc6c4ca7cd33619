package add

import (
	"context"
	"iter"
	"slices"
	"sync"

	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
)

// otherRecords are the records that may have hashes for the files of a job: those at, above and below its path.
type otherRecords struct {
	once sync.Once
	keys map[string][]catalog.Key // by their paths
}

// iterateRecordsAbove yields the keys of the records that may have the file at path, each with its spelling of that path.
func (a *addJob) iterateRecordsAbove(path string) iter.Seq2[catalog.Key, string] {
	a.others.once.Do(func() {
		a.others.keys, _ = a.adder.Catalog.KeysAround(a.path) // after an error, the files are read
	})

	return func(yield func(catalog.Key, string) bool) {
		if len(a.others.keys) == 0 {
			return
		}
		for _, spelled := range a.adder.Catalog.ListSpellings(path) {
			keys := slices.Clone(a.others.keys[spelled])
			for dir := range parentDirs(spelled) {
				keys = append(keys, a.others.keys[dir]...)
			}

			for _, key := range keys {
				if !yield(key, spelled) {
					return
				}
			}
		}
	}
}

// findHashInOtherRecords spares a second command from reading a file again. If any record doubts the file, it must be read.
func (a *addJob) findHashInOtherRecords(ctx context.Context, path string, now disk.Identity) (_ catalog.HashedFile, ok bool, _ error) {
	if a.updatedKey != 0 { // a scan has its own rules for files that are being written
		return catalog.HashedFile{}, false, nil
	}
	h := catalog.HashedFile{Path: path, Record: catalog.FileRecord{Identity: now}, Watched: a.watch != nil}
	var source catalog.Key
	for key, spelled := range a.iterateRecordsAbove(path) {
		was, has, err := a.adder.Catalog.File(key, spelled)
		if err != nil {
			return h, false, err
		}
		if !has || !was.Identity.SameVersion(now) {
			continue
		}
		disagrees := source != 0 && was.ID != h.Record.ID
		if was.Modified || disagrees || key == a.previous.Key { // the caller has not trusted the previous record
			return h, false, nil
		}
		source = key
		h.Record.ID = was.ID
	}
	if source == 0 {
		return h, false, nil
	}
	return a.verifyRecord(ctx, source, h)
}
