package add

import (
	"slices"
	"sync"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/system/spelling"
)

// findFileRestriction returns the restriction for which a hashed file is left out although its path has passed, or nil. A share
// may have this very file under another path, for example through a symbolic link. Or a download has just replaced it.
func (g *gate) findFileRestriction(path string, now disk.Identity, id content.ID) (*catalog.Restriction, error) {
	if now.Size == 0 { // all empty files have the same ID
		return nil, nil
	}
	if !g.catalog.MayRestrictContent(id) {
		return nil, nil
	}

	files, err := g.listRecordsOfFile(id, now)
	if err != nil {
		return nil, err
	}
	var found []catalog.Restriction
	for _, f := range files {
		r, isComplete, err := g.catalog.Share(f.Share)
		if err != nil {
			return nil, err
		}
		if !isComplete || !r.Owner.IsZero() {
			continue
		}
		restriction := g.restrictionOfShare(r)
		switch {
		case r.Own && !g.leavesOut(path, restriction):
			return nil, nil // the user gives this file to the same people already
		case r.Own || g.catalog.IsSamePlace(f.Path, path):
			found = append(found, restriction)
		}
	}
	download, err := g.findSavedDownload(path, id)
	if download != nil {
		found = append(found, *download)
	}
	if g.heldBack == "" && g.catalog.IsHeldBack(id) { // it belongs to a closed network that this device has left
		found = append(found, catalog.Restriction{Scope: g.privateScope(), Cause: catalog.CauseDownload})
	}
	for _, r := range found {
		if g.leavesOut(path, r) && !g.isLifted(r.Scope) {
			return &r, err
		}
	}
	return nil, err
}

func (g *gate) restrictionOfShare(r catalog.Record) catalog.Restriction {
	if r.HeldBack == g.heldBack { // both belong to the same network
		r.HeldBack = ""
	}
	return g.access.RestrictionOfShare(r)
}

// findSavedDownload returns a restriction if a download has saved the content id at path, alone or in a directory.
func (g *gate) findSavedDownload(path string, id content.ID) (*catalog.Restriction, error) {
	scope, err := g.catalog.Restricted(id)
	if scope == nil || err != nil {
		return nil, err
	}
	if g.isFirstRefreshAfterUpgrade() && g.folder.Audience.Wider(*scope) {
		return g.keepLeftOut(path, *scope)
	}
	for _, form := range spelling.Read(path) {
		for _, place := range slices.AppendSeq([]string{form}, parentDirs(form)) {
			r, err := g.catalog.RestrictionAt(place)
			if err != nil || (r != nil && r.Cause != catalog.CauseUser) {
				return r, err
			}
		}
	}
	return nil, nil
}

// equalFilesMin is the number of files with one content from which the job of a directory reads their records only once.
// Otherwise a directory of equal files would take quadratic time.
const equalFilesMin = 64

// filesByInode has the records of the files with one content, by the numbers of their inodes.
type filesByInode map[uint64][]catalog.File

// listRecordsOfFile returns the records that the file with this content and identity has under any path.
func (g *gate) listRecordsOfFile(id content.ID, file disk.Identity) ([]catalog.File, error) {
	isOther := func(f catalog.File) bool { return !f.Identity.SameFile(file) }
	if cached, ok := g.equalFiles.Load(id); ok {
		return slices.DeleteFunc(slices.Clone(cached.(filesByInode)[file.Ino]), isOther), nil
	}

	all, err := g.catalog.AllFiles(id)
	if g.isDir && len(all) >= equalFilesMin {
		byInode := filesByInode{}
		for _, f := range all {
			if f.Identity.Ino != 0 {
				byInode[f.Identity.Ino] = append(byInode[f.Identity.Ino], f)
			}
		}
		g.equalFiles.Store(id, byInode)
	}
	return slices.DeleteFunc(all, isOther), err
}

// omittedMax limits how many of the files that scans have left out are remembered. If there are more, some
// are read again at each scan.
const omittedMax = 10_000

// omittedIDs remembers the content IDs of files that scans have left out, so that these files are not read
// again.
type omittedIDs struct {
	mu sync.Mutex
	of map[string]catalog.FileRecord // guarded by mu: left-out files by path
}

func (d *omittedIDs) get(path string, now disk.Identity) (id [32]byte, ok bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	r, ok := d.of[path]
	return r.ID, ok && r.Identity == now
}

func (d *omittedIDs) put(path string, now disk.Identity, id [32]byte) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.of == nil || len(d.of) >= omittedMax {
		d.of = map[string]catalog.FileRecord{}
	}
	d.of[path] = catalog.FileRecord{ID: id, Identity: now}
}
