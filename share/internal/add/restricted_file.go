package add

import (
	"slices"
	"sync"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/system/spelling"
	"github.com/p2pshare/p2pshare/share/report"
)

// findFileRestriction returns the restriction for which a hashed file is left out although its path has passed, or nil. A share
// may have this very file under another path, for example through a symbolic link. Or a download has just replaced it.
func (a *addJob) findFileRestriction(path string, now disk.Identity, id content.ID) (*catalog.Restriction, error) {
	if now.Size == 0 { // all empty files have the same ID
		return nil, nil
	}
	ad := a.adder
	if !ad.Catalog.MayRestrictContent(id) {
		return nil, nil
	}

	files, err := a.listRecordsOfFile(id, now)
	if err != nil {
		return nil, err
	}
	var found []catalog.Restriction
	for _, f := range files {
		r, isComplete, err := ad.Catalog.Share(f.Share)
		if err != nil {
			return nil, err
		}
		if !isComplete || !r.Owner.IsZero() {
			continue
		}
		restriction := a.restrictionOfShare(r)
		switch {
		case r.Own && !a.leavesOut(path, restriction):
			return nil, nil // the user gives this file to the same people already
		case r.Own || ad.Catalog.IsSamePlace(f.Path, path):
			found = append(found, restriction)
		}
	}
	download, err := a.findSavedDownload(path, id)
	if download != nil {
		found = append(found, *download)
	}
	if a.options.HeldBack == "" && ad.Catalog.IsHeldBack(id) { // it belongs to a closed network that this device has left
		found = append(found, catalog.Restriction{Scope: ad.privateScope(), Cause: catalog.CauseDownload})
	}
	for _, r := range found {
		if a.leavesOut(path, r) && !a.isLifted(r.Scope) {
			return &r, err
		}
	}
	return nil, err
}

func (ad *Adder) privateScope() report.Scope { return report.Scope{To: ad.Access.Node.ID()} }

func (a *addJob) restrictionOfShare(r catalog.Record) catalog.Restriction {
	if r.HeldBack == a.options.HeldBack { // both belong to the same network
		r.HeldBack = ""
	}
	return a.adder.Access.RestrictionOfShare(r)
}

// findSavedDownload returns a restriction if a download has saved the content id at path, alone or in a directory.
func (a *addJob) findSavedDownload(path string, id content.ID) (*catalog.Restriction, error) {
	scope, err := a.adder.Catalog.Restricted(id)
	if scope == nil || err != nil {
		return nil, err
	}
	if a.isFirstRefreshAfterUpgrade() && a.describeFolder().Audience.Wider(*scope) {
		return a.keepLeftOut(path, *scope)
	}
	for _, form := range spelling.Read(path) {
		for _, place := range slices.AppendSeq([]string{form}, parentDirs(form)) {
			r, err := a.adder.Catalog.RestrictionAt(place)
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
func (a *addJob) listRecordsOfFile(id content.ID, file disk.Identity) ([]catalog.File, error) {
	isOther := func(f catalog.File) bool { return !f.Identity.SameFile(file) }
	if cached, ok := a.equalFiles.Load(id); ok {
		return slices.DeleteFunc(slices.Clone(cached.(filesByInode)[file.Ino]), isOther), nil
	}

	all, err := a.adder.Catalog.AllFiles(id)
	if a.isDir && len(all) >= equalFilesMin {
		byInode := filesByInode{}
		for _, f := range all {
			if f.Identity.Ino != 0 {
				byInode[f.Identity.Ino] = append(byInode[f.Identity.Ino], f)
			}
		}
		a.equalFiles.Store(id, byInode)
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
