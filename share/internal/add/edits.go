package add

import (
	"io/fs"

	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
)

// recordEditIfTimeStayed is called for a file that was just hashed; see watch.Lineage. It ignores errors of the catalog, after which
// followers keep the earlier version.
func (hs *hasher) recordEditIfTimeStayed(h catalog.HashedFile, info fs.FileInfo) {
	if !hs.wasWatched {
		return
	}
	was, isWritten := hs.findRecordBeforeWrite(h, info)
	if isWritten && was.ID != h.Record.ID && was.Identity.Mtime == h.Record.Identity.Mtime {
		hs.watcher.Lineage.RecordEdit(was.ID, h.Record.ID)
	}
}

// findRecordBeforeWrite returns the previous record of a file to which a program has written, under its old or new name. Making a copy
// is no edit, because the original may be damaged.
func (hs *hasher) findRecordBeforeWrite(h catalog.HashedFile, info fs.FileInfo) (_ catalog.FileRecord, isWritten bool) {
	isWritten = hs.watcher.IsWritten(hs.path, h.Path)
	if was, ok, _ := hs.previousFiles.find(h.Path); ok {
		return was, isWritten
	}
	if h.Record.Identity.Ino == 0 {
		return catalog.FileRecord{}, false
	}
	candidates, _ := hs.catalog.ByInode(h.Record.Identity)
	for _, c := range candidates {
		made, isKnown := disk.BirthTime(h.Path, info)
		isSameFile := isKnown && made.Before(c.Scanned.Add(-disk.ClockTick)) // inode numbers are reused
		if hs.watcher.IsWritten(hs.path, c.Path) || (isWritten && isSameFile) {
			return c.FileRecord, true
		}
	}
	return catalog.FileRecord{}, false
}
