package follow

import (
	"context"
	"path/filepath"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/losses"
	"github.com/p2pshare/p2pshare/share/internal/store/placing"
)

// This file stores what an update is about to write, and what it has written.

// recordPlannedWrites records which content each file is about to get. After a crash, a file with this content is then
// not mistaken for one that the user has edited.
func (u *Update) recordPlannedWrites(ctx context.Context) error {
	for _, t := range u.Targets {
		next := catalog.FollowedFile{Path: t.Local}
		if w := u.written[t.Local]; w != nil {
			next = *w
		}
		if s := u.Leaving[t.Local]; s != nil && s.Path == t.Local { // also if an interrupted update has written the file
			next.ID = s.ID
			next.Identity = s.Found
			next.Origin = s.Origin
		}
		next.Next = t.Entry.ID
		next.Beside = t.Beside
		next.Dir = false
		next.Arrived = u.findArrival(t)
		u.batch.put = append(u.batch.put, next)
		if err := u.flushIfFull(ctx); err != nil {
			return err
		}
	}
	err := u.flushBatch(ctx)
	u.Record.Refetch = u.Record.Refetch && err != nil // from now on, the records ask for the missing files
	return err
}

// findArrival returns since when the directory has had the file of a target.
func (u *Update) findArrival(t *placing.Target) losses.Arrival {
	if w := u.written[t.Local]; w != nil && !w.Dir {
		return w.Arrived
	}
	return u.arrivals.DateNewPath(t.Entry.ID, u.Now)
}

func (u *Update) absolutePath(local string) string {
	return filepath.Join(u.Record.Dir, filepath.FromSlash(local))
}

// recordSaved records that a local file now has the publisher's version.
func (u *Update) recordSaved(t *placing.Target, outboard *content.Outboard, origin catalog.Origin) {
	w := catalog.FollowedFile{Path: t.Local, ID: t.Entry.ID, Identity: t.Identity, Beside: t.Beside, Origin: origin,
		Executable: t.Entry.Executable, Time: t.Attrs.Mtime, Arrived: u.findArrival(t)}
	if old := u.written[t.Local]; old == nil || *old != w {
		u.batch.put = append(u.batch.put, w)
	}
	shared := catalog.HashedFile{Path: u.absolutePath(t.Local), Record: catalog.FileRecord{ID: t.Entry.ID, Identity: t.Identity}, Outboard: outboard}
	if _, isLinked := u.links.shared[t.Local]; isLinked {
		u.links.shared[t.Local] = new(shared.Record)
	}
	if u.Changed != nil {
		u.Shared = append(u.Shared, shared)
	} else {
		u.batch.shared = append(u.batch.shared, shared)
	}
	u.Meter.File(string(t.Entry.Path))
}

// recordBatch has changes of the catalog that are written together.
type recordBatch struct {
	put    []catalog.FollowedFile
	gone   []string
	shared []catalog.HashedFile
}

func (u *Update) flushIfFull(ctx context.Context) error {
	if len(u.batch.put)+len(u.batch.gone)+len(u.batch.shared) < 2*catalog.BatchMax {
		return nil
	}
	return u.flushBatch(ctx)
}

// flushBatch waits until all changes are on the disk, and then records them in the catalog.
func (u *Update) flushBatch(ctx context.Context) error {
	b := u.batch
	u.batch = recordBatch{}
	if err := u.SyncDirs(); err != nil {
		return err
	}
	u.appendToJournal(b.put, b.gone)
	if err := u.Catalog.ChangeFollowedFiles(u.Record.Key, b.put, b.gone); err != nil {
		return err
	}
	if u.Key == 0 {
		return nil
	}
	return placing.ShareFiles(ctx, b.shared, func(files []catalog.HashedFile) error { return u.Catalog.PutFiles(u.Key, files) })
}
