package add

import (
	"fmt"
	"path/filepath"
	"strings"
	"sync"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/catalog"
	"github.com/p2pshare/p2pshare/share/internal/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// A directory may contain files that are restricted to fewer people than the directory itself, for example a
// download that another peer shares only with this peer. If the user adds the directory, Add includes such a
// file, and warns about it. A scan of a watched directory leaves the file out until the user adds the file or
// the directory again. A watched single file keeps its previous version.

// restrictedError is the reason why a scan leaves a restricted file out.
type restrictedError struct{ who string }

func (e *restrictedError) Error() string {
	return fmt.Sprintf("it is shared with %s until you add it separately", e.who)
}

// refuseRestrictedEntry returns why as the error for the entry at path, which the caller then leaves out. With Options.Narrow,
// it also sets a.refused, so that the whole job fails.
func (a *addJob) refuseRestrictedEntry(path string, why *restrictedError) error {
	what := "it"
	if path != a.path {
		local := strings.TrimPrefix(strings.TrimPrefix(path, a.path), string(filepath.Separator))
		what = names.Escape(filepath.ToSlash(local)) + " in it"
	}
	a.progress.Exclusive(func() {
		if a.options.Narrow && a.refused == nil {
			a.refused = widerError(what + " is shared with " + why.who)
		}
	})
	return why
}

// widerError is returned if a file would become available to more people than before, although Options.Narrow
// is set. It matches ErrRefused.
type widerError string

func (e widerError) Error() string { return string(e) }

func (e widerError) Is(target error) bool { return target == report.ErrRefused }

// restrictedFile describes a file that was restricted to fewer people before this job.
type restrictedFile struct {
	path string
	by   catalog.Record
}

// restrictedMax is the maximum number of warnings about files that were restricted to fewer people than the new
// share.
const restrictedMax = 10

// omitsRestricted reports whether the job leaves out restricted files.
func (a *addJob) omitsRestricted() bool { return a.updatedKey != 0 || a.options.Narrow }

func (a *addJob) effectiveScope() report.Scope {
	scope := a.options.Scope
	scope.Unlisted = scope.Unlisted || a.editedUnlisted
	return scope
}

// checkRestriction checks whether the new or modified file at path is restricted to fewer people than the share. h is
// the hashed file, or nil if the file was not hashed yet. If the file must be left out, the error is a
// restrictedError.
func (a *addJob) checkRestriction(path string, now disk.Identity, h *catalog.HashedFile) error {
	ad := a.adder
	if h == nil && !a.omitsRestricted() || now.Size == 0 {
		return nil
	}
	was, known, err := ad.Catalog.File(a.previous.Key, path)
	if err != nil || known && h != nil && h.Record.ID == was.ID {
		return err
	}
	if h == nil { // the file was not hashed yet, so first check whether its path is restricted
		meantAt := a.findPathRestriction
		if known { // the user may have edited the file, so ignore its old restriction, and check only for a restricted download that is replacing it
			meantAt = a.findDownloadRestriction
		}
		if why, err := meantAt(path); err != nil {
			return err
		} else if why != nil {
			return a.refuseRestrictedEntry(path, why)
		}
		id, ok := ad.omitted.get(path, now)
		if !ok {
			return nil
		}
		h = &catalog.HashedFile{Record: catalog.FileRecord{ID: id}}
	}
	at := path
	if known {
		at = ""
	}
	by, err := a.findNarrowerShare(at, now, h.Record.ID)
	switch {
	case by == nil || err != nil:
		return err
	case !a.omitsRestricted():
		a.progress.Exclusive(func() {
			if len(a.widened) < restrictedMax {
				a.widened = append(a.widened, restrictedFile{path, *by})
			}
		})
		return nil
	}
	ad.omitted.put(path, now, h.Record.ID)
	return a.refuseRestrictedEntry(path, &restrictedError{ad.Access.DescribeScope(by.Scope)})
}

// findNarrowerShare returns another share that offers the same file to fewer people than the new share would. If there is only
// a recorded restriction of the file or of its path, the result has that scope and no path. The result is nil if the new share
// offers the file to no more people than before.
func (a *addJob) findNarrowerShare(path string, now disk.Identity, id content.ID) (by *catalog.Record, err error) {
	ad := a.adder
	if a.options.Scope.ByID {
		if _, isPinned, err := ad.Catalog.Replicas.GetStored(id); isPinned || err != nil {
			return nil, err // a replica serves the file to the same people
		}
	}
	files, shares, err := ad.Catalog.Files(id)
	if err != nil {
		return nil, err
	}
	for i, r := range shares {
		if r.HeldBack != a.options.HeldBack {
			r.Scope = ad.Access.PresentScope(r.Share)
		}
		if !a.effectiveScope().Wider(r.Scope) {
			return nil, nil // through the share r, the same people can already download the file
		}
		// Many directories may have a copy of the same file, such as a licence. So the restriction of a
		// directory only counts if the directory contains this very file, or if the directory's scope
		// includes only this peer.
		if r.Kind == names.KindFile || ad.Access.IsPrivate(r.Scope) || files[i].Identity.SameFile(now) {
			by = &r
		}
	}
	if by != nil {
		return by, nil
	}
	known, err := ad.Catalog.RestrictedFile(path, id)
	if a.omitsRestricted() && a.options.HeldBack == "" && ad.Catalog.IsHeldBack(id) {
		known = &report.Scope{To: ad.Access.Node.ID()}
	}
	if err != nil || known == nil || !a.effectiveScope().Wider(*known) {
		return nil, err
	}
	return &catalog.Record{Share: report.Share{Scope: *known}}, nil
}

// findPathRestriction returns a *restrictedError if the file or directory at path is restricted to fewer people than the
// new share, otherwise nil.
func (a *addJob) findPathRestriction(path string) (*restrictedError, error) {
	known, err := a.adder.Catalog.RestrictedAt(path)
	if err != nil {
		return nil, err
	}
	r, ok, err := a.adder.Catalog.ByPath(path)
	if err != nil {
		return nil, err
	}
	if ok {
		known = &r.Scope
	}
	if known != nil && a.effectiveScope().Wider(*known) {
		return &restrictedError{a.adder.Access.DescribeScope(*known)}, nil
	}
	return a.findDownloadRestriction(path)
}

// findDownloadRestriction is like findPathRestriction, but considers only downloads that are being saved at path.
func (a *addJob) findDownloadRestriction(path string) (*restrictedError, error) {
	if scope, comes := a.adder.Access.FindArrival(path, a.effectiveScope()); comes {
		return &restrictedError{a.adder.Access.DescribeScope(scope)}, nil
	}
	return nil, nil
}

// checkDirRestriction checks whether a directory that the walk has found is restricted to fewer people than the share.
// If the directory must be left out, the error is a restrictedError.
func (a *addJob) checkDirRestriction(local string) error {
	path := filepath.Join(a.path, filepath.FromSlash(local))
	why, err := a.findPathRestriction(path)
	if why == nil || err != nil {
		return err
	}
	for f, err := range a.adder.Catalog.FilesFrom(a.previous.Key, path+string(filepath.Separator)) {
		if err == nil && strings.HasPrefix(f.Path, path+string(filepath.Separator)) {
			return nil // the previous share already contained this directory, so don't leave it out now
		}
		break
	}
	return a.refuseRestrictedEntry(path, why)
}

// warnNoLongerRestricted warns about the files in a.widened: they were restricted to fewer people before, and more people can
// download them now. It skips files inside the shares in alreadyWarned.
func (a *addJob) warnNoLongerRestricted(s report.Share, alreadyWarned []catalog.Record) {
	for _, f := range a.widened {
		covered := false
		for _, r := range alreadyWarned {
			covered = covered || f.path == r.Path || strings.HasPrefix(f.path, r.Path+string(filepath.Separator))
		}
		switch {
		case covered:
		case f.by.Path == "":
			a.warnf("add.now_wider", "%s is shared with %s, but now also with %s", names.Escape(f.path), a.adder.Access.DescribeScope(f.by.Scope), a.adder.Access.DescribeScope(s.Scope))
		default:
			a.warnf("add.now_wider", "%s has the same content as a file shared with %s (%s), but is now also shared with %s",
				names.Escape(f.path), a.adder.Access.DescribeScope(f.by.Scope), names.Escape(f.by.Path), a.adder.Access.DescribeScope(s.Scope))
		}
	}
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
