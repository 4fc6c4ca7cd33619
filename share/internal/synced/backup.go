package synced

import (
	"cmp"
	"io/fs"
	"maps"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
)

// People restore a backup to get an earlier state back, or because a disk has failed. In the first case the other devices must
// follow the backup, and in the second case the backup must follow them. Only the user knows which it is. So no file of a restored
// folder is replaced by a change from before the restore, and no file that it lacks is deleted, until the user has answered.

// countRewrite counts a file for s.rewrites. chown -R and chmod -R change all ctimes as well, but leave the same files.
func (s *scan) countRewrite(at place, was disk.Identity) {
	c := &s.rewrites
	now := disk.IdentityOf(at.info)
	if c.Untouched > 0 || was == (disk.Identity{}) {
		return
	}
	same, certain := s.isSameFile(was, at)
	if before := c.Rewritten; was.Ctime == now.Ctime || !same || !certain {
		c.CountFile(was, now)
		if c.Rewritten > before && !same {
			c.Replaced++
			c.First = min(cmp.Or(c.First, now.Ctime), now.Ctime)
		}
	}
}

// isSameFile reports whether a file is the one that was recorded, with any name and content. A new file may get the number of a
// deleted one, so the result is only certain if the disk knows when files were created.
func (s *scan) isSameFile(was disk.Identity, at place) (same, certain bool) {
	now := disk.IdentityOf(at.info)
	if was.Ino != now.Ino && was.Ino != 0 {
		return false, true
	}
	born, known := disk.BirthTime(s.makeAbsolute(at.local), at.info)
	if !known || was.Ino == 0 {
		return true, false
	}
	return born.UnixNano() <= max(was.Ctime, was.Mtime), true
}

// isOtherDir reports whether another directory has taken the folder's place since the last scan.
func isOtherDir(s *state.Folder, root fs.FileInfo) bool {
	was := s.Here.Get(state.FolderEntry).Identity.Ino
	return was != 0 && was != disk.IdentityOf(root).Ino
}

// isOtherCopy reports whether another directory, with most of the files but without a journal, has taken the folder's place. Its
// differences may be older than the records, so it is scanned like the folder of a joining device.
func (s *scan) isOtherCopy() bool {
	if !isOtherDir(s.state, s.rootInfo) || !s.store.lacksJournal() {
		return false
	}
	present := int64(0)
	for p, file := range s.state.Here.All() {
		if !state.CountsAsLossIfGone(p, file) {
			continue
		}
		if info, err := s.root.Lstat(s.state.FindLocalPath(p)); err == nil && (info.Size() > 0 || file.Identity.Size == 0) {
			present++
		}
	}
	return 2*present >= s.state.Counted
}

// noteLoaded records whether the journal that was loaded from the folder is older than the one in the data directory.
func (lg *lossGuard) noteLoaded(isOlder bool) { lg.restored = isOlder }

// detectRestoredBackup records after a walk when the folder was restored, if the journals or the files show that it was.
func (lg *lossGuard) detectRestoredBackup(c state.RewriteCount, joining bool) {
	switch {
	case joining:
		lg.restored = false
	case lg.restored:
		lg.store.saveRestoredAt(time.Now().UnixNano())
	case c.LooksRestored():
		lg.restored = true
		if c.Replaced >= state.RewrittenMin {
			lg.store.saveRestoredAt(c.First)
		}
	}
}

// noteScanned records that a scan has entered its changes, so that later ones are not those of a backup.
func (lg *lossGuard) noteScanned() { lg.restored = false }

// noteRestoredFiles records the result of update.findRestoredFiles, for the question.
func (lg *lossGuard) noteRestoredFiles(files doubts) { lg.fromBackup = files.countLost() }

// restoredFor is how long a restored folder waits for the changes of a device that is offline.
const restoredFor = 7 * 24 * time.Hour

// findRestoredFiles returns the paths at which changes from before the restore would alter a restored backup. It returns none if
// these only add something, or if the user has answered. If the backup is to stay, it enters it again.
func (u *update) findRestoredFiles() doubts {
	at := u.store.getRecord().RestoredAt
	if at == 0 {
		return nil
	}
	files := doubts{}
	for p := range u.state.Differing() {
		if v, was := u.state.Get(p), u.state.Here.Get(p); index.IsLeaf(was.ID) && v.ID != was.ID && v.Time < at && u.isIncluded(p, was.ID) {
			files[p] = true
		}
	}
	for p := range u.state.Differing() {
		v := u.state.Get(p)
		isLacking := !v.ID.IsZero() && !index.IsLink(v.ID) && u.state.Here.Get(p).ID.IsZero() // not all backups keep links
		isFromBefore := v.Time < at && p != state.FolderEntry
		if len(files) > 0 && isLacking && isFromBefore && u.isIncluded(p, v.ID) {
			files[p] = index.IsFile(v.ID)
		}
	}
	if u.guard.answering == Accept {
		maps.DeleteFunc(files, func(p names.Path, _ bool) bool { return u.store.lacksRules(u.Root, p) })
		u.store.changeState(func() {
			for _, p := range slices.Sorted(maps.Keys(files)) {
				u.enterAccepted(p)
			}
			u.state.RestoreParents()
		})
	}
	if u.guard.answering == Accept || u.guard.answering == Restore || (len(files) == 0 && (u.exchange.knowsChangesOfAll() || time.Since(time.Unix(0, at)) > restoredFor)) {
		u.store.saveRestoredAt(0)
		return nil
	}
	return files
}
