package add

import (
	"cmp"
	"context"
	"io/fs"
	"os"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/shares/local"
	"github.com/p2pshare/p2pshare/share/internal/shares/watch"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/listing"
	"github.com/p2pshare/p2pshare/share/internal/store/symlinks"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/report"
)

// republishUnchanged publishes s with the content of the earlier share at the same path. It reads only the directories,
// and keeps the records of the files. If a file has changed, it returns catalog.ErrChanged.
func (a *addJob) republishUnchanged(ctx context.Context, s report.Share, info fs.FileInfo) (report.Share, error) {
	old := a.previous
	if mayKeepKey, err := a.mayKeepKey(s); !mayKeepKey {
		return report.Share{}, cmp.Or(err, catalog.ErrChanged)
	}
	if err := a.hashContent(ctx, &s, info); err != nil {
		return report.Share{}, err
	}
	// Each file was recognised by its path. If the number of files is the same, none is missing.
	if s.ID != old.ID || s.Attrs != old.Attrs || s.Files != old.Files {
		return report.Share{}, catalog.ErrChanged
	}
	if a.watch != nil && s.Mtime != old.Mtime { // a check of the file may have recorded its new time already
		return report.Share{}, catalog.ErrChanged
	}
	if err := ctx.Err(); err != nil {
		return report.Share{}, err
	}
	if a.updatedKey != 0 || !a.owner.IsZero() {
		return a.keepPreviousShare(s)
	}
	defer a.progress.Flush()
	return a.republish(s)
}

// mayKeepKey reports whether s may take the place of the previous share, with the records of its files.
func (a *addJob) mayKeepKey(s report.Share) (bool, error) {
	old := a.previous
	lacksInodes := a.watch != nil && old.Watch == nil // only a watched share records them
	if old.Key == 0 || old.Kind != s.Kind || old.Name != s.Name || lacksInodes {
		return false, nil
	}

	staysAsItIs := a.run == runCompare && a.updatedKey != 0
	if staysAsItIs || !a.owner.IsZero() || a.hadNoRelatedShares() {
		return true, nil
	}
	newest, err := a.adder.Catalog.NewestOf(s.Name.Digest()) // s must become the newest share of its name
	return err == nil && newest == old.Key, err
}

// republish publishes s, which has the same files and records as the previous share.
func (a *addJob) republish(s report.Share) (report.Share, error) {
	old := a.previous
	if err := a.filter.storeMoreInherited(old.Key); err != nil {
		return s, err
	}

	r := a.describeRecord(s, old.Key)
	r.Stage = catalog.StageLive
	return a.adder.Publisher.Republish(r, old)
}

// hadNoRelatedShares reports whether the job compares a share that was alone in the catalog; see catalog.PathRecords.
func (a *addJob) hadNoRelatedShares() bool { return a.known != nil && a.known.Alone }

// compareDir is hashDir for a run that only compares. It writes nothing, so that the scans of an idle share let the disk sleep.
func (ls *lister) compareDir(ctx context.Context, s *report.Share, root *os.Root) error {
	list := ls.listings.Compare(ls.previous.ID)
	attrs := ls.listings.Compare(ls.previous.Attrs)
	defer list.Close()
	defer attrs.Close()
	links := attrs.SkipLinks()
	if err := ls.hashTreeIntoListing(ctx, s, root, list.Lines, attrs.Lines); err != nil {
		return err
	}
	s.ID = ls.previous.ID
	if err := ls.checkSameListing(ctx, list, s.ID); err != nil {
		return err
	}
	if err := ls.checkSameLinks(s, links); err != nil {
		return err
	}
	if attrs.Lines.Size() == 0 && len(links) == 0 {
		return nil
	}
	s.Attrs = ls.previous.Attrs
	return ls.checkSameListing(ctx, attrs, s.Attrs)
}

// checkSameLinks returns catalog.ErrChanged unless the walk has found these links. The listing must be unchanged.
func (ls *lister) checkSameLinks(s *report.Share, previous []symlinks.Link) error {
	if len(ls.walk.links)+len(previous) == 0 {
		return nil
	}

	list, err := ls.listings.Open(ls.previous.ID)
	if err != nil {
		return catalog.ErrChanged
	}
	defer list.Close()

	links, err := selectLinks(s, list, ls.walk.links)
	if err != nil || !slices.Equal(links, previous) {
		return catalog.ErrChanged
	}
	return nil
}

// checkSameListing returns catalog.ErrChanged unless list is the same as the previous share's intact listing with this ID.
func (ls *lister) checkSameListing(ctx context.Context, list *listing.Comparison, id content.ID) error {
	if !list.IsSame() {
		return catalog.ErrChanged
	}
	_, err := ls.checkStoredListing(ctx, id)
	return err
}

// A growing log file has changed at each scan. If each scan published the new version of a large file, no
// peer could download a version before the next one replaces it. So a scan keeps the previous version for a
// while.

const (
	// When a file has been unchanged for growthRest, a scan shares its new version immediately.
	growthRest = 10 * time.Second
	// slowLine is the assumed rate of a slow download, in bytes per second. While a file grows, each shared
	// version stays available for as long as such a download takes, but at most for watch.Interval.
	slowLine = 128 << 10
)

// keepVersionBeforeGrowth returns the previous version of a growing file if that version must stay shared for now,
// because downloads of it may still be running.
func (hs *hasher) keepVersionBeforeGrowth(ctx context.Context, path string, now disk.Identity) (h catalog.HashedFile, ok bool) {
	if !hs.isUpdate || !hs.isWatched || time.Since(time.Unix(0, now.Mtime)) > growthRest {
		return h, false
	}
	was, ok := hs.previousIfOnlyGrown(ctx, path, now)
	lasts := min(time.Duration(was.Identity.Size/slowLine)*time.Second, watch.Interval)
	if !ok || time.Since(time.Unix(0, was.Identity.Mtime)) > lasts {
		return h, false
	}
	hs.grows.Store(true)
	return catalog.HashedFile{Path: path, Record: was, Watched: true}, true
}

// previousIfOnlyGrown returns the previous record of a file if the file has only grown since then, by data appended at
// its end.
func (hs *hasher) previousIfOnlyGrown(ctx context.Context, path string, now disk.Identity) (was catalog.FileRecord, ok bool) {
	was, ok, err := hs.previousFiles.find(path)
	if err != nil || !ok || was.Modified || !was.Identity.MayHaveGrown(now) {
		return was, false
	}
	file, _, err := disk.OpenSharedPath(path)
	if err != nil {
		return was, false
	}
	defer file.Close()
	size := was.Identity.Size
	return was, hs.files.CheckGroups(ctx, hs.catalog.NewGroupCheck(was.ID, size), file, local.FirstAndLastGroup(size)) == nil
}

// mayShareWithoutAppended reports whether a file that has grown while it was read may be shared without the new part. A
// scan does not share a new file in this way, because another program may still be copying it. A pin never does.
func (hs *hasher) mayShareWithoutAppended(ctx context.Context, path string, now disk.Identity) bool {
	if !hs.isUpdate {
		return !hs.isBackup
	}
	_, ok := hs.previousIfOnlyGrown(ctx, path, now)
	return ok
}

// A file that was moved within a watched share, or from another watched share, is not read again: it is
// recognised by its inode.

// findMovedFile returns the record of the file at path if the file was at another path before. Its device, inode,
// size and modification time must be unchanged. A new file can match as well, because inode numbers are
// reused. So the file must also have been created before the last scan of its old path, or its ctime must be
// unchanged, as for files in a moved directory.
//
// If the ctime has changed, a program may have edited the file and restored its modification time. So findMovedFile
// reads the data, or samples of it, unless the system's notifications show that the file was not edited.
func (hs *hasher) findMovedFile(ctx context.Context, path string, info fs.FileInfo, open func(flag int) (*os.File, error)) (catalog.HashedFile, bool, error) {
	now := disk.IdentityOf(info)
	looked := time.Now()
	if !hs.isWatched || hs.isComparison || now.Ino == 0 {
		return catalog.HashedFile{}, false, nil
	}
	candidates, err := hs.catalog.ByInode(now)
	if err != nil {
		return catalog.HashedFile{}, false, err
	}
	for _, c := range candidates {
		was := c.Identity
		if c.Modified || was.Ctime == disk.CtimeUnknown || was.Ctime == disk.CtimeDoubted || was.Size != now.Size || was.Mtime != now.Mtime {
			continue
		}
		if was.Ctime != now.Ctime {
			made, ok := disk.BirthTime(path, info)
			if !ok || !made.Before(c.Scanned.Add(-disk.ClockTick)) {
				continue
			}
		}
		if there, err := disk.Lstat(c.Path); c.Path == path || (err == nil && disk.IdentityOf(there).SameFile(now)) {
			continue // the old path still exists, so this is a hard link
		}
		if was.Ctime != now.Ctime && (!hs.isNotified || !hs.watcher.OnlyMoved(c, path, now.Ctime)) {
			if same, err := hs.files.SameBytes(ctx, c.File, now, open); err != nil {
				return catalog.HashedFile{}, false, err
			} else if !same {
				continue
			}
		}
		hs.movedFiles.Add(1)
		return catalog.HashedFile{Path: path, Record: catalog.FileRecord{ID: c.ID, Identity: now.SettledInPlace(false, looked)}, Watched: true}, true, nil
	}
	return catalog.HashedFile{}, false, nil
}
