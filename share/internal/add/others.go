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
func (hs *hasher) iterateRecordsAbove(path string) iter.Seq2[catalog.Key, string] {
	hs.others.once.Do(func() {
		hs.others.keys, _ = hs.catalog.KeysAround(hs.path) // after an error, the files are read
	})

	return func(yield func(catalog.Key, string) bool) {
		if len(hs.others.keys) == 0 {
			return
		}
		for _, spelled := range hs.catalog.ListSpellings(path) {
			keys := slices.Clone(hs.others.keys[spelled])
			for dir := range parentDirs(spelled) {
				keys = append(keys, hs.others.keys[dir]...)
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
func (hs *hasher) findHashInOtherRecords(ctx context.Context, path string, now disk.Identity) (_ catalog.HashedFile, ok bool, _ error) {
	if hs.isUpdate { // a scan has its own rules for files that are being written
		return catalog.HashedFile{}, false, nil
	}
	h := catalog.HashedFile{Path: path, Record: catalog.FileRecord{Identity: now}, Watched: hs.isWatched}
	var source catalog.Key
	for key, spelled := range hs.iterateRecordsAbove(path) {
		was, has, err := hs.catalog.File(key, spelled)
		if err != nil {
			return h, false, err
		}
		if !has || !was.Identity.SameVersion(now) {
			continue
		}
		disagrees := source != 0 && was.ID != h.Record.ID
		if was.Modified || disagrees || key == hs.previousFiles.key { // the caller has not trusted the previous record
			return h, false, nil
		}
		source = key
		h.Record.ID = was.ID
	}
	if source == 0 || hs.previousFiles.doubts.mayHideEdit(path, now) {
		return h, false, nil
	}
	return hs.verifyRecord(ctx, source, h)
}
