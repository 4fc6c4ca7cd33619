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

	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share/internal/store/access"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/exclusion"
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

// gate keeps restricted entries out of one version of a file or directory. It owns what it has learnt about their restrictions,
// and the refusal of the whole job. After loadRestrictions, it is safe for concurrent use.
type gate struct {
	*restrictions
	previous *catalog.Record     // the version that is replaced; its Key is 0 if there is none
	findings *exclusion.Findings // gets the private downloads that are included; may be nil

	path      string
	movedFrom string
	folder    access.Folder
	heldBack  report.Network
	isDir     bool
	isPin     bool
	isTyped   bool // see task.isTypedByUser
	isNarrow  bool // see Options.Narrow

	// lifted is the restriction of the directory itself, which the user replaces by naming it; nil: there is none.
	lifted *report.Scope
	// mayMeetRenamed is true if some restricted entry may have another name by now; see carryOverRestriction.
	mayMeetRenamed bool
	equalFiles     sync.Map // content.ID → filesByInode; see listRecordsOfFile

	mu      sync.Mutex
	refused error // guarded by mu: error if Options.Narrow forbids the job
}

func (rs *restrictions) newGate(t *task, isDir bool, previous *catalog.Record, findings *exclusion.Findings) gate {
	return gate{
		restrictions: rs,
		previous:     previous,
		findings:     findings,
		path:         t.path,
		movedFrom:    t.options.MovedFrom,
		folder:       t.describeFolder(rs.access, isDir),
		heldBack:     t.options.HeldBack,
		isDir:        isDir,
		isPin:        t.owner.Kind == report.OwnerPin,
		isTyped:      t.isTypedByUser(),
		isNarrow:     t.options.Narrow,
	}
}

// refusal returns the error with which the whole job must fail, or nil.
func (g *gate) refusal() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.refused
}

// refuseRestrictedEntry returns why as the error for the entry at path, which the caller then leaves out. With Options.Narrow,
// it also sets g.refused, so that the whole job fails. In a pin, the entry fails alone.
func (g *gate) refuseRestrictedEntry(path string, why *restrictedError) error {
	if g.isPin && path != g.path {
		return restrictedInPinError{why}
	}
	what := "it"
	if path != g.path {
		local := strings.TrimPrefix(strings.TrimPrefix(path, g.path), string(filepath.Separator))
		what = names.Escape(filepath.ToSlash(local)) + " in it"
	}
	how := " is shared with "
	if why.who == limitedTime {
		how = " is shared for "
	}

	g.mu.Lock()
	defer g.mu.Unlock()
	if g.isNarrow && g.refused == nil {
		g.refused = report.WithKey(widerError(what+how+why.who), KeyRestricted, report.Values{"path": path})
	}
	return why
}

// widerError is returned if a file would become available to more people than before, although Options.Narrow
// is set. It matches ErrRefused.
type widerError string

func (e widerError) Error() string { return string(e) }

func (e widerError) Is(target error) bool { return target == report.ErrRefused }

// describeFolder returns who can get the files of the job, and who has asked for it.
func (t *task) describeFolder(rules *access.Rules, isDir bool) access.Folder {
	o := t.options
	f := access.Folder{
		Audience:    o.Scope,
		Bounds:      report.Bounds{Area: o.Area, Until: o.Term.Until},
		IsTransfer:  !t.owner.IsZero(),
		IsRefresh:   t.updatedKey != 0,
		IsAutomatic: t.updatedKey != 0 && o.Watch,
	}
	f.Audience.Unlisted = f.Audience.Unlisted || t.editedUnlisted
	if isDir && f.IsTransfer {
		f.Audience = rules.AudienceOfDir(f.Audience)
	}
	return f
}

// isForFewerOrEnds reports whether a scope has more limits than the area that most shares have.
func isForFewerOrEnds(scope report.Scope) bool {
	return !scope.Public() || !scope.Bounds.Until.IsZero()
}

// leavesOut reports whether the job must not have the file or directory at path, which has a restriction.
func (g *gate) leavesOut(path string, r catalog.Restriction) bool {
	if path == g.path { // the user has chosen this very file, so only its people count
		return g.folder.Audience.Wider(r.Scope)
	}
	return g.folder.LeavesOut(r, g.access.IsPrivate(r.Scope))
}

// isLifted reports whether the user has replaced a restriction by naming the directory of the job.
func (g *gate) isLifted(restriction report.Scope) bool {
	return g.lifted != nil && !g.lifted.Wider(restriction) && !access.EndsLater(g.lifted.Bounds.Until, restriction)
}

// loadRestrictions reads what the job needs to judge the entries of a directory.
func (g *gate) loadRestrictions() (err error) {
	if g.isTyped {
		g.lifted, err = g.RestrictionAround(cmp.Or(g.movedFrom, g.path))
	} else if g.isPin { // it is refused as a whole if that restriction names people
		g.lifted, err = g.RestrictionOf(g.path)
	}
	if err != nil {
		return err
	}
	g.mayMeetRenamed, err = g.catalog.HasLeftOut()
	return err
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
func (g *gate) checkUnchangedFile(path string, now disk.Identity, h *catalog.HashedFile) error {
	if g.folder.IsRefresh {
		return nil
	}
	if err := g.checkRestriction(path, now, nil); err != nil {
		return err
	}
	lastsLonger := g.isDir && access.EndsLater(g.folder.Bounds.Until, *g.previous.ScopeOfCopies())
	isFromDormant := g.previous.Key == 0
	if isFromDormant || lastsLonger || g.folder.Audience.Wider(g.access.PresentScope(g.previous.Share)) {
		return g.checkRestriction(path, now, h)
	}
	return nil
}

// checkRestriction checks whether the file at path is restricted to fewer people than the share. h is the hashed file, or nil if
// the file was not hashed yet. If the file must be left out, the error is a restrictedError.
func (g *gate) checkRestriction(path string, now disk.Identity, h *catalog.HashedFile) error {
	known := false // true if a scan finds a file that the share has already
	if g.folder.IsRefresh {
		was, ok, err := g.catalog.File(g.previous.Key, path)
		if err != nil || (ok && h != nil && h.Record.ID == was.ID) {
			return err
		}
		known = ok
	}
	if h == nil { // the file was not hashed yet, so first check whether its path is restricted
		meantAt := g.findPathRestriction
		if known { // the user may have edited the file, so ignore its old restriction, and check only for a restricted download that is replacing it
			meantAt = g.findDownloadRestriction
		}
		if why, err := meantAt(path); err != nil {
			return err
		} else if why != nil {
			return g.refuseRestrictedEntry(path, why)
		}
		id, ok := g.omitted.get(path, now)
		if !ok {
			return nil
		}
		h = &catalog.HashedFile{Record: catalog.FileRecord{ID: id}}
	}
	restriction, err := g.findFileRestriction(path, now, h.Record.ID)
	if restriction == nil || err != nil {
		return err
	}
	g.omitted.put(path, now, h.Record.ID)
	return g.refuseRestrictedEntry(path, &restrictedError{g.describeAudience(restriction.Scope)})
}

// findPathRestriction returns a *restrictedError if the job must not have the file or directory at path, otherwise nil.
func (g *gate) findPathRestriction(path string) (*restrictedError, error) {
	known, err := g.restrictionOfEntry(path)
	if err == nil && known == nil && g.mayMeetRenamed {
		known, err = g.carryOverRestriction(path)
	}
	isLeftOut := known != nil && g.leavesOut(path, *known)
	if err == nil && !isLeftOut && g.wasLeftOutBeforeUpgrade(path) {
		isLeftOut = true
		known, err = g.keepLeftOut(path, report.Scope{})
	}
	if err != nil {
		return nil, err
	}
	if !isLeftOut {
		if known != nil {
			g.notePrivateDownload(path, *known)
		}
		return g.findDownloadRestriction(path)
	}
	if g.isDir {
		g.rememberLeftOut(path)
	}
	return &restrictedError{g.describeAudience(known.Scope)}, nil
}

// restrictionOfEntry returns the restriction that path has inside a shared directory, or nil.
func (g *gate) restrictionOfEntry(path string) (*catalog.Restriction, error) {
	recorded, err := g.catalog.RestrictionAt(path)
	if err != nil || (recorded == nil && !g.catalog.MayHaveLimitedShare()) {
		return nil, err
	}

	r, isShared, err := g.catalog.StrictestShareAt(path)
	if err != nil {
		return nil, err
	}
	if !isShared {
		return recorded, nil
	}

	shared := g.restrictionOfShare(r)
	if recorded == nil || g.leavesOut(path, shared) {
		return &shared, nil
	}
	if shared.Cause == catalog.CauseUser && recorded.Cause != catalog.CauseLeftOut { // the user's latest word counts
		return &shared, nil
	}
	return recorded, nil
}

// findDownloadRestriction is like findPathRestriction, but considers only downloads that are being saved at path.
func (g *gate) findDownloadRestriction(path string) (*restrictedError, error) {
	staysOut := func(scope report.Scope) bool {
		return g.leavesOut(path, catalog.Restriction{Scope: scope, Cause: catalog.CauseDownload})
	}
	if scope, comes := g.access.FindArrival(g.catalog.Spellings.Find(path), staysOut); comes {
		return &restrictedError{g.describeAudience(scope)}, nil
	}
	return nil, nil
}

// checkSubdirectory is checkEntry for a directory that the walk has found.
func (g *gate) checkSubdirectory(local string) error {
	return g.checkEntry(filepath.Join(g.path, filepath.FromSlash(local)))
}

// checkEntry checks whether the path of an entry is restricted to fewer people than the share. If the entry must be left out,
// the error is a restrictedError.
func (g *gate) checkEntry(path string) error {
	why, err := g.findPathRestriction(path)
	if why == nil || err != nil {
		return err
	}
	if g.folder.IsRefresh && hasPath(g.catalog, g.previous.Key, path) {
		return nil // a scan keeps what the share has already
	}
	return g.refuseRestrictedEntry(path, why)
}

// limitedTime describes a restriction that only has an end.
const limitedTime = "a limited time"

// NewEntryCheck returns a function that returns an error for each entry of the directory dir that an offer must leave out
// because it is restricted. It is for a directory that is not entered into the catalog.
func (ad *Adder) NewEntryCheck(ctx context.Context, dir string) (func(local string, isDir bool) error, error) {
	return ad.newEntryCheck(ctx, dir, report.OwnerOffer, ad.privateScope())
}

// NewReaderCheck is like NewEntryCheck, for a sealed pin that the people of the scope readers can open.
func (ad *Adder) NewReaderCheck(ctx context.Context, dir string, readers report.Scope) (func(local string, isDir bool) error, error) {
	return ad.newEntryCheck(ctx, dir, report.OwnerPin, readers)
}

func (ad *Adder) newEntryCheck(ctx context.Context, dir string, kind report.OwnerKind, scope report.Scope) (func(local string, isDir bool) error, error) {
	a := ad.newRun(task{path: dir, options: Options{Scope: scope}, ownership: ownership{owner: report.Owner{Kind: kind}}}, runAnew)
	a.isDir = true

	needsHashes, err := ad.hasRestrictedShare()
	err = cmp.Or(err, a.loadRules())
	a.buildParts()

	return func(local string, isDir bool) error {
		path := filepath.Join(a.path, filepath.FromSlash(local))
		if err := a.gate.checkEntry(path); err != nil || isDir || !needsHashes {
			return err
		}
		h, err := a.hasher.hashWithRetries(ctx, path, true, func(flag int) (*os.File, error) { return osfile.OpenFile(path, flag, 0) })
		if err != nil {
			return err
		}
		return a.gate.checkRestriction(path, h.Record.Identity, &h)
	}, err
}

// notePrivateDownload is called for an entry that the job includes in spite of its restriction. If the user has named a private
// directory, its entries are no surprise.
func (g *gate) notePrivateDownload(path string, r catalog.Restriction) {
	isPrivate := r.Cause == catalog.CauseDownload && g.access.IsPrivate(r.Scope)
	isNamed := path == g.path || (g.lifted != nil && g.access.IsPrivate(*g.lifted))
	if !isPrivate || isNamed {
		return
	}

	info, err := os.Stat(path)
	local := strings.TrimPrefix(strings.TrimPrefix(path, g.path), string(filepath.Separator))
	g.findings.NotePrivateDownload(filepath.ToSlash(local), err == nil && info.IsDir())
}
