package add

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"os"
	"path/filepath"
	"strings"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share/internal/store/access"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// This file finds the restrictions of a directory's entries, and access.Folder decides which entries are left out. These are
// reported as problems. Only adding its own path lifts the restriction of an entry. A watched single file keeps its previous
// version.

// KeyRestricted is the key of the problem of a restricted entry.
const KeyRestricted = "entry.restricted"

// restrictedError is the reason why a restricted file is left out.
type restrictedError struct {
	who string // empty: an earlier release has left the file out
}

func (e *restrictedError) Error() string {
	if e.who == "" {
		return "an earlier release has left it out; to share it, add the folder again"
	}
	return fmt.Sprintf("it is for %s; to pass it on, send it separately", e.who)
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
	if a.owner.Kind == report.OwnerPin && path != a.path {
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

// describeFolder returns who can get the files of the job, and who has asked for it.
func (a *addJob) describeFolder() access.Folder {
	o := a.options
	f := access.Folder{
		Audience:    o.Scope,
		Bounds:      report.Bounds{Area: o.Area, Until: o.Term.Until},
		IsTransfer:  !a.owner.IsZero(),
		IsRefresh:   a.updatedKey != 0,
		IsAutomatic: a.updatedKey != 0 && o.Watch,
	}
	f.Audience.Unlisted = f.Audience.Unlisted || a.editedUnlisted
	if a.isDir && f.IsTransfer {
		f.Audience = a.adder.Access.AudienceOfDir(f.Audience)
	}
	return f
}

// isForFewerOrEnds reports whether a scope has more limits than the area that most shares have.
func isForFewerOrEnds(scope report.Scope) bool {
	return !scope.Public() || !scope.Bounds.Until.IsZero()
}

// leavesOut reports whether the job must not have the file or directory at path, which has a restriction.
func (a *addJob) leavesOut(path string, r catalog.Restriction) bool {
	folder := a.describeFolder()
	if path == a.path { // the user has chosen this very file, so only its people count
		return folder.Audience.Wider(r.Scope)
	}
	return folder.LeavesOut(r, a.adder.Access.IsPrivate(r.Scope))
}

// isLifted reports whether the user has replaced a restriction by naming the directory of the job.
func (a *addJob) isLifted(restriction report.Scope) bool {
	return a.lifted != nil && !a.lifted.Wider(restriction) && !access.EndsLater(a.lifted.Bounds.Until, restriction)
}

// loadRestrictions reads what the job needs to judge the entries of a directory.
func (a *addJob) loadRestrictions() (err error) {
	a.filter = a.adder.newFilter(&a.task, a.home)
	if !a.isDir {
		return nil
	}
	if a.isTypedByUser() {
		a.lifted, err = a.adder.RestrictionAround(cmp.Or(a.options.MovedFrom, a.path))
	} else if a.owner.Kind == report.OwnerPin { // it is refused as a whole if that restriction names people
		a.lifted, err = a.adder.RestrictionOf(a.path)
	}
	if err != nil {
		return err
	}
	a.mayMeetRenamed, err = a.adder.Catalog.HasLeftOut()
	if err != nil {
		return err
	}
	return a.filter.loadExclusions(a.previous)
}

// RestrictionOf returns the scope and the end with which path is shared, or the restriction that has outlived its share. It
// returns nil if there is neither.
func (ad *Adder) RestrictionOf(path string) (*report.Scope, error) {
	r, ok, err := ad.Catalog.StrictestShareAt(path)
	if err != nil {
		return nil, err
	}
	recorded, err := ad.Catalog.RestrictedAt(path)
	hasLiftedNothing := r.Own && r.Kept && recorded != nil
	if !ok || hasLiftedNothing || err != nil {
		return recorded, err
	}
	scope := ad.Access.PresentScope(r.Share)
	scope.Bounds = r.BoundsOfUser()
	return &scope, nil
}

// RestrictionAround is like RestrictionOf, but also considers the nearest shared directory that contains path, and a private
// download that does.
func (ad *Adder) RestrictionAround(path string) (*report.Scope, error) {
	own, err := ad.RestrictionOf(path)
	if own != nil || err != nil {
		return own, err
	}

	for _, form := range ad.Catalog.Spellings.Find(path) {
		above, err := ad.findRestrictionAbove(form)
		if err != nil {
			return nil, err
		}
		own = report.Both(own, above)
	}
	return own, nil
}

// findRestrictionAbove is RestrictionAround for the parents of one form of a path.
func (ad *Adder) findRestrictionAbove(path string) (*report.Scope, error) {
	for dir := range parentDirs(path) {
		scope, err := ad.RestrictionOf(dir)
		if err != nil {
			return nil, err
		}
		if scope == nil {
			continue
		}
		r, _, err := ad.Catalog.StrictestShareAt(dir)
		if err != nil || ad.Access.IsPrivate(*scope) {
			return scope, err
		}
		if hasFiles, err := ad.Catalog.HasFilesAt(r.Key, path); hasFiles || err != nil {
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

// hasPath reports whether a share has a file at path, or below it. path begins with the path of that share.
func hasPath(c *catalog.Catalog, key catalog.Key, path string) bool {
	for range filesAt(c, key, path) {
		return true
	}
	return false
}

// filesAt yields the paths of the files that a share has at path, or below it. It ends early if the catalog can't be read.
func filesAt(c *catalog.Catalog, key catalog.Key, path string) iter.Seq[string] {
	return func(yield func(string) bool) {
		if _, ok, _ := c.File(key, path); ok {
			yield(path)
			return
		}
		below := path + string(filepath.Separator)
		for f, err := range c.FilesFrom(key, below) {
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
	if lastsLonger || a.describeFolder().Audience.Wider(a.adder.Access.PresentScope(a.previous.Share)) {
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
		if err != nil || (ok && h != nil && h.Record.ID == was.ID) {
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
	restriction, err := a.findFileRestriction(path, now, h.Record.ID)
	if restriction == nil || err != nil {
		return err
	}
	ad.omitted.put(path, now, h.Record.ID)
	return a.refuseRestrictedEntry(path, &restrictedError{ad.describeAudience(restriction.Scope)})
}

// findPathRestriction returns a *restrictedError if the job must not have the file or directory at path, otherwise nil.
func (a *addJob) findPathRestriction(path string) (*restrictedError, error) {
	known, err := a.restrictionOfEntry(path)
	if err == nil && known == nil && a.mayMeetRenamed {
		known, err = a.carryOverRestriction(path)
	}
	isLeftOut := known != nil && a.leavesOut(path, *known)
	if err == nil && !isLeftOut && a.wasLeftOutBeforeUpgrade(path) {
		isLeftOut = true
		known, err = a.keepLeftOut(path, report.Scope{})
	}
	if err != nil {
		return nil, err
	}
	if !isLeftOut {
		if known != nil {
			a.notePrivateDownload(path, *known)
		}
		return a.findDownloadRestriction(path)
	}
	if a.isDir {
		a.adder.rememberLeftOut(path)
	}
	return &restrictedError{a.adder.describeAudience(known.Scope)}, nil
}

// restrictionOfEntry returns the restriction that path has inside a shared directory, or nil.
func (a *addJob) restrictionOfEntry(path string) (*catalog.Restriction, error) {
	ad := a.adder
	recorded, err := ad.Catalog.RestrictionAt(path)
	if err != nil || (recorded == nil && !ad.Catalog.MayHaveLimitedShare()) {
		return nil, err
	}

	r, isShared, err := ad.Catalog.StrictestShareAt(path)
	if err != nil {
		return nil, err
	}
	if !isShared {
		return recorded, nil
	}

	shared := a.restrictionOfShare(r)
	if recorded == nil || a.leavesOut(path, shared) {
		return &shared, nil
	}
	if shared.Cause == catalog.CauseUser && recorded.Cause != catalog.CauseLeftOut { // the user's latest word counts
		return &shared, nil
	}
	return recorded, nil
}

// findDownloadRestriction is like findPathRestriction, but considers only downloads that are being saved at path.
func (a *addJob) findDownloadRestriction(path string) (*restrictedError, error) {
	staysOut := func(scope report.Scope) bool {
		return a.leavesOut(path, catalog.Restriction{Scope: scope, Cause: catalog.CauseDownload})
	}
	if scope, comes := a.adder.Access.FindArrival(a.adder.Catalog.Spellings.Find(path), staysOut); comes {
		return &restrictedError{a.adder.describeAudience(scope)}, nil
	}
	return nil, nil
}

// checkSubdirectory is checkEntry for a directory that the walk has found.
func (a *addJob) checkSubdirectory(local string) error {
	return a.checkEntry(filepath.Join(a.path, filepath.FromSlash(local)))
}

// checkEntry checks whether the path of an entry is restricted to fewer people than the share. If the entry must be left out,
// the error is a restrictedError.
func (a *addJob) checkEntry(path string) error {
	why, err := a.findPathRestriction(path)
	if why == nil || err != nil {
		return err
	}
	if a.updatedKey != 0 && hasPath(a.adder.Catalog, a.previous.Key, path) {
		return nil // a scan keeps what the share has already
	}
	return a.refuseRestrictedEntry(path, why)
}

// limitedTime describes a restriction that only has an end.
const limitedTime = "a limited time"

// describeAudience returns the people of a scope, with the names of contacts, or "" if it has no limit.
func (ad *Adder) describeAudience(scope report.Scope) string {
	if ad.Access.IsPrivate(scope) {
		return ad.Access.DescribeScope(scope)
	}
	if scope.Public() && !scope.Bounds.Until.IsZero() {
		return limitedTime
	}
	if scope.Public() {
		return ""
	}
	if !scope.Bounds.Until.IsZero() {
		return scope.WhoNamed(ad.NamePeer) + ", for a limited time"
	}
	return scope.WhoNamed(ad.NamePeer)
}

// NewEntryCheck returns a function that returns an error for each entry of the directory dir that an offer must leave out
// because it is restricted. It is for a directory that is not entered into the catalog.
func (ad *Adder) NewEntryCheck(ctx context.Context, dir string) (func(local string, isDir bool) error, error) {
	a := &addJob{adder: ad, path: dir, isDir: true, options: Options{Scope: ad.privateScope()}, progress: report.NewMeter(nil, report.PhaseHashing)}
	a.owner.Kind = report.OwnerOffer
	return a.newEntryCheck(ctx)
}

// NewReaderCheck is like NewEntryCheck, for a sealed pin that the people of the scope readers can open.
func (ad *Adder) NewReaderCheck(ctx context.Context, dir string, readers report.Scope) (func(local string, isDir bool) error, error) {
	a := &addJob{adder: ad, path: dir, isDir: true, options: Options{Scope: readers}, progress: report.NewMeter(nil, report.PhaseHashing)}
	a.owner.Kind = report.OwnerPin
	return a.newEntryCheck(ctx)
}

func (a *addJob) newEntryCheck(ctx context.Context) (func(local string, isDir bool) error, error) {
	needsHashes, err := a.adder.hasRestrictedShare()
	return func(local string, isDir bool) error {
		path := filepath.Join(a.path, filepath.FromSlash(local))
		if err := a.checkEntry(path); err != nil || isDir || !needsHashes {
			return err
		}
		h, err := a.hashWithRetries(ctx, path, true, func(flag int) (*os.File, error) { return osfile.OpenFile(path, flag, 0) })
		if err != nil {
			return err
		}
		return a.checkRestriction(path, h.Record.Identity, &h)
	}, cmp.Or(err, a.loadRestrictions())
}

// hasRestrictedShare reports whether the user shares anything with fewer people than everybody.
func (ad *Adder) hasRestrictedShare() (bool, error) {
	for r, err := range ad.Catalog.Shares() {
		if err != nil || (r.Own && !r.Scope.Public() && !r.Kept) {
			return true, err
		}
	}
	return false, nil
}
