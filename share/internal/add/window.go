package add

import (
	"slices"
	"strings"
	"sync"

	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
)

// recordWindow looks up the file records of a directory for a walk. It reads them ahead, because a transaction for each file takes
// as long as looking at the file. It is safe for concurrent use.
type recordWindow struct {
	catalog *catalog.Catalog
	key     catalog.Key

	mu      sync.Mutex
	from    string         // guarded by mu: the path at which the window begins
	records []catalog.File // guarded by mu: the first records from there on
	isLast  bool           // guarded by mu: no further records follow
}

// find is like Catalog.File.
func (w *recordWindow) find(path string) (_ catalog.FileRecord, ok bool, _ error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if path < w.from {
		return w.catalog.File(w.key, path)
	}

	isBeyond := !w.isLast && (len(w.records) == 0 || path > w.records[len(w.records)-1].Path)
	if isBeyond {
		if err := w.moveTo(path); err != nil {
			return catalog.FileRecord{}, false, err
		}
	}

	i, ok := slices.BinarySearchFunc(w.records, path, func(f catalog.File, path string) int { return strings.Compare(f.Path, path) })
	if !ok {
		return catalog.FileRecord{}, false, nil
	}
	return w.records[i].FileRecord, true, nil
}

func (w *recordWindow) moveTo(path string) error {
	w.from = path
	w.records = w.records[:0]
	for f, err := range w.catalog.FilesFrom(w.key, path) {
		if err != nil {
			return err
		}
		w.records = append(w.records, f)
		if len(w.records) == catalog.PageMax {
			return nil
		}
	}

	w.isLast = true
	return nil
}
