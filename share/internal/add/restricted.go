package add

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"github.com/p2pshare/p2pshare/node/osfile"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/access"
	"github.com/p2pshare/p2pshare/share/internal/catalog"
	"github.com/p2pshare/p2pshare/share/internal/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// A directory may contain files and directories that are restricted to fewer people than the directory itself, for example a
// download that another peer shares only with this peer. The directory always leaves them out, and reports them as problems.
// The same goes for those that must stay in fewer networks, and for those that must end sooner.
// Only adding their own path lifts their restriction. A watched single file keeps its previous version.

// KeyRestricted is the key of the problem of a restricted entry.
const KeyRestricted = "entry.restricted"

// restrictedError is the reason why a restricted file is left out.
type restrictedError struct{ who string }

func (e *restrictedError) Error() string {
	return fmt.Sprintf("it is for %s; to pass it on, add or send it separately", e.who)
}

func (e *restrictedError) ProblemKey() string { return KeyRestricted }

// restrictedInPinError has another remedy, because the user wants copies of the file, and not to pass it on.
type restrictedInPinError struct{ *restrictedError }

func (e restrictedInPinError) Error() string {
	return fmt.Sprintf("it is for %s; to keep copies of it, pin it separately with --sealed", e.who)
}

func (e restrictedInPinError) Unwrap() error { return e.restrictedError }

// refuseRestrictedEntry returns why as the error for the entry at path, which the caller then leaves out. With Options.Narrow,
// it also sets a.refused, so that the whole job fails. In a pin, the entry fails alone.
func (a *addJob) refuseRestrictedEntry(path string, why *restrictedError) error {
	if isPin := a.isForPin || a.options.Scope.ByID; isPin && path != a.path {
		return restrictedInPinError{why}
	}
	what := "it"
	if path != a.path {
		local := strings.TrimPrefix(strings.TrimPrefix(path, a.path), string(filepath.Separator))
		what = names.Escape(filepath.ToSlash(local)) + " in it"
	}
	how := " is shared with "
	if why.who == limitedTime {
		how = " is shared for "
	}
	a.progress.Exclusive(func() {
		if a.options.Narrow && a.refused == nil {
			a.refused = report.WithKey(widerError(what+how+why.who), KeyRestricted, report.Values{"path": path})
		}
	})
	return why
}

// widerError is returned if a file would become available to more people than before, although Options.Narrow
// is set. It matches ErrRefused.
type widerError string

func (e widerError) Error() string { return string(e) }

func (e widerError) Is(target error) bool { return target == report.ErrRefused }

// isTypedByUser reports whether the user has named the path of the job, and so may lift its restriction.
func (a *addJob) isTypedByUser() bool { return a.updatedKey == 0 && !a.options.Narrow }

// audience returns the people who can get the files of the job.
func (a *addJob) audience() report.Scope {
	scope := a.options.Scope
	scope.Unlisted = scope.Unlisted || a.editedUnlisted
	if a.isDir {
		return a.adder.Access.AudienceOfDir(scope)
	}
	return scope
}

// isMadeForTransfer reports whether r is of the kind that an offer, a link or a pin makes.
func (ad *Adder) isMadeForTransfer(r catalog.Record) bool {
	return r.IsForPin() || r.Own && ad.Access.IsPrivate(r.Scope)
}

// restrictsOtherShares reports whether the scope of r also applies to its files in other shares. A single file for this peer
// alone may be the user's choice, unless an offer has it.
func (ad *Adder) restrictsOtherShares(r catalog.Record) bool {
	if r.CopiesOwn {
		return false
	}
	isPrivateFile := r.Kind == names.KindFile && ad.Access.IsPrivate(r.Scope)
	return !ad.isMadeForTransfer(r) || isPrivateFile && !ad.IsOffered(r.Path)
}

// isForFewerOrEnds reports whether a scope has more limits than the area that most shares have.
func isForFewerOrEnds(scope report.Scope) bool {
	return !scope.Public() || !scope.Bounds.Until.IsZero()
}

// exceeds reports whether the job would give content with this restriction to more people. Bounds do not count for a file, an
// offer or a pin, with which the user chooses content or receivers one by one.
func (a *addJob) exceeds(restriction report.Scope) bool {
	o := a.options
	isTransfer := a.isForPin || o.Scope.ByID || a.adder.Access.IsPrivate(o.Scope)
	isShared := a.isDir && !isTransfer
	return a.audience().Wider(restriction) || isShared && access.Exceeds(report.Bounds{Area: o.Area, Until: o.Term.Until}, restriction.Bounds)
}

// exceedsAt is exceeds for the restriction of a path. The end of an entry also counts for an offer or a pin, because the user has
// chosen only the directory.
func (a *addJob) exceedsAt(path string, restriction report.Scope) bool {
	return a.exceeds(restriction) || path != a.path && access.EndsLater(a.options.Term.Until, restriction)
}

// isWidened reports whether the job would give content with this restriction to more people, although the restriction is not
// the one that the user has lifted.
func (a *addJob) isWidened(restriction report.Scope) bool {
	isLifted := a.lifted != nil && !a.lifted.Wider(restriction) && !access.EndsLater(a.lifted.Bounds.Until, restriction)
	return a.exceeds(restriction) && !isLifted
}

// loadRestrictions reads what the job needs to judge the entries of a directory.
func (a *addJob) loadRestrictions() (err error) {
	if !a.isDir {
		return nil
	}
	if a.isTypedByUser() {
		if a.lifted, err = a.adder.RestrictionAround(cmp.Or(a.options.MovedFrom, a.path)); err != nil {
			return err
		}
	}
	if a.mayMeetRenamed, err = a.adder.Catalog.HasLeftOut(); err != nil {
		return err
	}
	return a.loadInnerExcludes()
}

// RestrictionOf returns the scope and the end with which path is shared, or the restriction that has outlived its share. It
// returns nil if there is neither.
func (ad *Adder) RestrictionOf(path string) (*report.Scope, error) {
	r, ok, err := ad.Catalog.ByPath(path)
	if err != nil {
		return nil, err
	}
	if ok && !ad.isMadeForTransfer(r) {
		scope := ad.Access.PresentScope(r.Share)
		scope.Bounds.Until = r.Term.Until
		return &scope, nil
	}
	return ad.Catalog.RestrictedAt(path)
}

// RestrictionAround is like RestrictionOf, but also considers the nearest shared directory that contains path, and a private
// download that does.
func (ad *Adder) RestrictionAround(path string) (*report.Scope, error) {
	own, err := ad.RestrictionOf(path)
	if own != nil || err != nil {
		return own, err
	}
	for dir := range parentDirs(path) {
		scope, err := ad.RestrictionOf(dir)
		if err != nil {
			return nil, err
		}
		if scope == nil {
			continue
		}
		r, _, err := ad.Catalog.ByPath(dir)
		if err != nil || ad.Access.IsPrivate(*scope) || ad.hasPath(r.Key, path) {
			return scope, err
		}
	}
	return nil, nil
}

// parentDirs yields the directories that contain an absolute path, the nearest first.
func parentDirs(path string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for dir := filepath.Dir(path); dir != path && yield(dir); dir = filepath.Dir(dir) {
			path = dir
		}
	}
}

// hasPath reports whether a share has a file at path, or below it.
func (ad *Adder) hasPath(key catalog.Key, path string) bool {
	for range ad.filesAt(key, path) {
		return true
	}
	return false
}

// filesAt yields the paths of the files that a share has at path, or below it. It ends early if the catalog can't be read.
func (ad *Adder) filesAt(key catalog.Key, path string) iter.Seq[string] {
	return func(yield func(string) bool) {
		if _, ok, _ := ad.Catalog.File(key, path); ok {
			yield(path)
			return
		}
		below := path + string(filepath.Separator)
		for f, err := range ad.Catalog.FilesFrom(key, below) {
			if err != nil || !strings.HasPrefix(f.Path, below) || !yield(f.Path) {
				return
			}
		}
	}
}

// checkUnchangedFile is like checkRestriction for a file that the previous share has. A scan keeps such a file.
func (a *addJob) checkUnchangedFile(path string, now disk.Identity, h *catalog.HashedFile) error {
	if a.updatedKey != 0 {
		return nil
	}
	if err := a.checkRestriction(path, now, nil); err != nil {
		return err
	}
	lastsLonger := a.isDir && access.EndsLater(a.options.Term.Until, *a.previous.ScopeOfCopies())
	if lastsLonger || a.audience().Wider(a.adder.Access.PresentScope(a.previous.Share)) {
		return a.checkRestriction(path, now, h)
	}
	return nil
}

// checkRestriction checks whether the file at path is restricted to fewer people than the share. h is the hashed file, or nil if
// the file was not hashed yet. If the file must be left out, the error is a restrictedError.
func (a *addJob) checkRestriction(path string, now disk.Identity, h *catalog.HashedFile) error {
	ad := a.adder
	known := false // true if a scan finds a file that the share has already
	if a.updatedKey != 0 {
		was, ok, err := ad.Catalog.File(a.previous.Key, path)
		if err != nil || ok && h != nil && h.Record.ID == was.ID {
			return err
		}
		known = ok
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
	restriction, err := a.findContentRestriction(at, now, h.Record.ID)
	if restriction == nil || err != nil {
		return err
	}
	ad.omitted.put(path, now, h.Record.ID)
	return a.refuseRestrictedEntry(path, &restrictedError{ad.describeAudience(*restriction)})
}

// findContentRestriction returns the scope of another share that offers the same file to fewer people than the new share would,
// or a recorded restriction of the file or of its path. It returns nil if the new share offers the file to no more people than
// before.
func (a *addJob) findContentRestriction(path string, now disk.Identity, id content.ID) (narrower *report.Scope, err error) {
	if now.Size == 0 { // all empty files have the same content
		return nil, nil
	}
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
		restricts := ad.restrictsOtherShares(r)
		if r.HeldBack != a.options.HeldBack {
			r.Scope = ad.Access.PresentScope(r.Share)
		}
		r.Scope = *r.ScopeOfCopies()
		if !a.exceeds(r.Scope) {
			return nil, nil // through the share r, the same people can already download the file
		}
		if !restricts || !a.isWidened(r.Scope) {
			continue
		}
		// Many directories may have a copy of the same file, such as a licence. So the restriction of a
		// directory only counts if the directory contains this very file, or if the directory's scope
		// includes only this peer.
		if r.Kind == names.KindFile || ad.Access.IsPrivate(r.Scope) || files[i].Identity.SameFile(now) {
			narrower = &r.Scope
		}
	}
	if narrower != nil {
		return narrower, nil
	}
	restored, err := a.findRestoreRestriction(now, id)
	if err != nil {
		return nil, err
	}
	if a.mayResealAt(path) {
		path = ""
	}
	known, err := ad.Catalog.RestrictedFile(path, id)
	known = report.Both(restored, known)
	if a.options.HeldBack == "" && ad.Catalog.IsHeldBack(id) {
		known = &report.Scope{To: ad.Access.Node.ID()}
	}
	if err != nil || known == nil || !a.isWidened(*known) {
		return nil, err
	}
	return known, nil
}

// findPathRestriction returns a *restrictedError if the file or directory at path is restricted to fewer people than the
// new share, otherwise nil.
func (a *addJob) findPathRestriction(path string) (*restrictedError, error) {
	known, err := a.adder.restrictionOfEntry(path, a.mayResealAt(path))
	if err == nil && known == nil && a.mayMeetRenamed {
		known, err = a.adder.carryOverRestriction(path)
	}
	if err != nil {
		return nil, err
	}
	if known == nil || !a.exceedsAt(path, *known) {
		return a.findDownloadRestriction(path)
	}
	if a.isDir && isForFewerOrEnds(*known) {
		a.adder.rememberLeftOut(path)
	}
	return &restrictedError{a.adder.describeAudience(*known)}, nil
}

// restrictionOfEntry returns the restriction that path has inside a shared directory, or nil. With ignoresRecord, only
// a share of path counts.
func (ad *Adder) restrictionOfEntry(path string, ignoresRecord bool) (*report.Scope, error) {
	r, ok, err := ad.Catalog.ByPath(path)
	if err != nil {
		return nil, err
	}
	if ok && ad.restrictsOtherShares(r) {
		return r.ScopeOfCopies(), nil
	}
	if ignoresRecord {
		return nil, nil
	}
	return ad.Catalog.RestrictedAt(path)
}

// findDownloadRestriction is like findPathRestriction, but considers only downloads that are being saved at path.
func (a *addJob) findDownloadRestriction(path string) (*restrictedError, error) {
	if scope, comes := a.adder.Access.FindArrival(path, a.exceeds); comes {
		return &restrictedError{a.adder.describeAudience(scope)}, nil
	}
	return nil, nil
}

// checkSubdirectory is checkEntry for a directory that the walk has found.
func (a *addJob) checkSubdirectory(local string) error {
	return a.checkEntry(filepath.Join(a.path, filepath.FromSlash(local)), true)
}

// checkEntry checks whether the path of an entry is restricted to fewer people than the share. If the entry must be left out,
// the error is a restrictedError or an excludedError.
func (a *addJob) checkEntry(path string, isDir bool) error {
	if err := a.checkNotExcluded(path, isDir); err != nil {
		return err
	}
	why, err := a.findPathRestriction(path)
	if why == nil || err != nil {
		return err
	}
	if a.updatedKey != 0 && a.adder.hasPath(a.previous.Key, path) {
		return nil // a scan keeps what the share has already
	}
	return a.refuseRestrictedEntry(path, why)
}

// limitedTime describes a restriction that only has an end.
const limitedTime = "a limited time"

// describeAudience returns the people of a scope, with the names of contacts.
func (ad *Adder) describeAudience(scope report.Scope) string {
	if ad.Access.IsPrivate(scope) {
		return ad.Access.DescribeScope(scope)
	}
	if scope.Public() && !scope.Bounds.Until.IsZero() {
		return limitedTime
	}
	if scope.Public() {
		return "the local network in which it was shared"
	}
	if !scope.Bounds.Until.IsZero() {
		return scope.WhoNamed(ad.NamePeer) + ", for a limited time"
	}
	return scope.WhoNamed(ad.NamePeer)
}

// NewEntryCheck returns a function that returns an error for each entry of the directory dir that an offer must leave out
// because it is restricted. It is for a directory that is not entered into the catalog.
func (ad *Adder) NewEntryCheck(ctx context.Context, dir string) (func(local string, isDir bool) error, error) {
	a := &addJob{adder: ad, path: dir, isDir: true, options: Options{Scope: report.Scope{To: ad.Access.Node.ID()}}, progress: report.NewMeter(nil, report.PhaseHashing)}
	return a.newEntryCheck(ctx)
}

func (a *addJob) newEntryCheck(ctx context.Context) (func(local string, isDir bool) error, error) {
	needsHashes, err := a.adder.hasRestrictedContent()
	return func(local string, isDir bool) error {
		path := filepath.Join(a.path, filepath.FromSlash(local))
		if err := a.checkEntry(path, isDir); err != nil || isDir || !needsHashes {
			return err
		}
		h, err := a.hashWithRetries(ctx, path, true, func(flag int) (*os.File, error) { return osfile.OpenFile(path, flag, 0) })
		if err != nil {
			return err
		}
		return a.checkRestriction(path, h.Record.Identity, &h)
	}, cmp.Or(err, a.loadRestrictions())
}

// hasRestrictedContent reports whether any content is restricted, by a share or by a record that has outlived one.
func (ad *Adder) hasRestrictedContent() (bool, error) {
	if has, err := ad.Catalog.HasRestrictions(); has || err != nil {
		return has, err
	}
	for r, err := range ad.Catalog.Shares() {
		if err != nil || !r.Scope.Public() && ad.restrictsOtherShares(r) {
			return true, err
		}
	}
	return false, nil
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
