package synced

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/catalog"
	"github.com/p2pshare/p2pshare/share/internal/disk"
	"github.com/p2pshare/p2pshare/share/internal/placing"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// oldVersions looks after the directory .p2pshare-old. Package placing decides which of its files may go.
type oldVersions struct {
	site
	store    *store
	board    *board
	holdings *holdings
	served   *servedFiles

	record    catalog.OldVersions
	measureAt time.Time           // when tendOldVersions runs again
	searched  map[content.ID]bool // missing contents that were looked for
}

func cloneOld(o catalog.OldVersions) catalog.OldVersions {
	return catalog.OldVersions{Old: maps.Clone(o.Old), Clock: o.Clock}
}

// deleteOldVersionsIfFull deletes the oldest old versions after the disk was too full for the journal.
func (o *oldVersions) deleteOldVersionsIfFull(root *os.Root, err error) {
	if errors.Is(err, report.ErrNoSpace) {
		(&placing.Batch{Root: root, Old: &o.record}).MakeRoom(o.store.inFolder.Mark.Size, placing.RecentFor)
	}
}

// forgetUnservedOldVersions lets the next search look again for the old versions that have left the disk or the catalog. Otherwise
// this device would claim to have them, and all devices would wait for ever.
func (o *oldVersions) forgetUnservedOldVersions() {
	for id, absolute := range o.holdings.inOld { // only the loop changes it
		shared, ok, _ := o.syncer.Catalog.File(o.served.key, absolute) // after an error, it is searched again
		if !ok || shared.Modified || shared.ID != id || disk.IsGone(absolute) {
			o.store.withLock(func() { delete(o.holdings.inOld, id) })
			delete(o.searched, id)
		}
	}
}

// Measuring the old versions is followed by a pause that is measureFactor times as long, unless it took less than measureFree.
// A running total would miss the files that the user deletes there.
const (
	measureFactor = 200
	measureFree   = 5 * time.Millisecond
)

// tendOldVersions lets old versions give way if the disk is nearly full, and records their size in the status.
func (o *oldVersions) tendOldVersions(root *os.Root) {
	start := time.Now()
	if start.Before(o.measureAt) {
		return
	}
	placing.LeaveRoom(&o.record, root)
	size := placing.MeasureOld(root)
	o.store.withLock(func() { o.board.status.OldSize = size })
	o.measureAt = start.Add(min(measureFactor*(time.Since(start)-measureFree), tidyEvery))
}

// keptFiles are the old versions that never expire, because they may be the only copies. They are listed until the user has
// moved or deleted them. Its methods are safe for concurrent use.
type keptFiles struct {
	mu      sync.Mutex
	count   int64
	first   []string  // local paths
	counted time.Time // zero: more may have been added
}

// recountAfter is how long the number stays if the first files are still there.
const recountAfter = time.Minute

// noteAdded makes the next call of list count again.
func (k *keptFiles) noteAdded() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.counted = time.Time{}
}

// list returns the number of the kept files of the folder at dir, and the first ones, at most firstMax.
func (k *keptFiles) list(dir string, firstMax int) (count int64, first []string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	isGone := func(local string) bool { return disk.IsGone(filepath.Join(dir, filepath.FromSlash(local))) }
	if k.counted.IsZero() || k.count > 0 && time.Since(k.counted) > recountAfter || slices.ContainsFunc(k.first, isGone) {
		k.recount(dir, firstMax)
	}
	for _, local := range k.first {
		first = append(first, names.Escape(local))
	}
	return k.count, first
}

func (k *keptFiles) recount(dir string, firstMax int) {
	k.count, k.first = 0, nil
	root, err := os.OpenRoot(dir)
	if err != nil {
		k.counted = time.Time{}
		return
	}
	defer root.Close()
	for _, name := range slices.Sorted(slices.Values(disk.NamesIn(root, disk.OldDir))) {
		if !strings.HasPrefix(name, placing.OwnDir) {
			continue
		}
		fs.WalkDir(root.FS(), path.Join(disk.OldDir, name), func(local string, d fs.DirEntry, err error) error {
			if err != nil || !d.IsDir() { // what can't be read counts as one file
				k.count++
				if len(k.first) < firstMax {
					k.first = append(k.first, local)
				}
			}
			return nil
		})
	}
	k.counted = time.Now()
}
