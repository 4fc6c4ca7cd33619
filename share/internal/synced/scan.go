package synced

import (
	"cmp"
	"context"
	"io/fs"
	"maps"
	"math"
	"os"
	"path"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/disk"
	"github.com/p2pshare/p2pshare/share/internal/synced/excludes"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/inuse"
	"github.com/p2pshare/p2pshare/share/internal/synced/pathtree"
	"github.com/p2pshare/p2pshare/share/internal/synced/problems"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// scan compares a part of the disk with what was there before.
type scan struct {
	*folder
	ctx     context.Context
	root    *os.Root
	rules   *disk.Rules
	reader  *inuse.Reader
	mounts  disk.InnerMounts
	ahead   disk.ReadAhead
	scope   map[string]bool // the local paths to visit, with all that is below them; see watch.Tree.Take
	parents map[string]bool // their parent directories

	seen    *pathtree.Marks     // exists, and is synced
	kept    map[names.Path]bool // exists, but is excluded or can't be read, so nothing at or below it is a deletion
	found   []*foundFile
	gone    []goneFile // children before their parents
	surplus []surplusFile
	stale   []string // the files that only the catalog had before this scan, if that was not verified

	rootInfo  fs.FileInfo
	wasHeld   map[string]bool // the paths of the scope that had a problem before
	ignorable map[string]bool // the paths of the scope that are excluded
	read      readByScan
	rewrites  state.RewriteCount
	holdsBack bool // new files wait for an ignore file, so a file that is gone may only have been renamed

	skipped map[string]bool // folder.late before this scan
	joining bool            // missing files are no deletions, and other files than those of the index are no edits

	otherCopy bool // see isOtherCopy
}

// foundFile is a file or directory that is new, or may have changed.
type foundFile struct {
	place
	now       state.LocalFile // its ID is zero if it can't be read
	unread    error           // why it was not read
	inherited state.LocalFile // if it was moved here: its record at the old path, for the modes
}

// goneFile is a file or directory that is no longer on the disk.
type goneFile struct {
	path    names.Path
	local   string
	was     state.LocalFile
	next    *foundFile // the same file under another name; may be nil
	deleted bool       // by the user, who has seen its current version; otherwise it is only missing here
}

// scanChanges enters the changes in f.rescan into the index, or those in the whole folder if that is due.
func (f *folder) scanChanges(ctx context.Context, root *os.Root) error {
	if !time.Now().Before(f.scanAt) || f.answering != "" {
		f.rescan["."] = false
	}
	f.retryUnreadable()
	f.scheduleReadings()
	if len(f.rescan) == 0 {
		return f.startReader(ctx, root)
	}
	s := f.newScan(ctx, root)
	_, whole := s.scope["."]
	if whole {
		f.dirNames = disk.NameCache{}
	}
	start := time.Now()
	err := s.findChanges(whole)
	f.scanTook = time.Since(start)
	if err == nil {
		err = s.enterChanges(whole)
	}
	if err != nil {
		maps.Copy(f.rescan, s.scope)
		maps.Copy(f.late, s.skipped)
		return err
	}
	f.withLock(func() { f.ignorable = s.ignorable })
	f.scheduleWholeScan(whole)
	if f.journalGone = f.journalGone && !f.inFolder.Current; f.journalGone && time.Since(f.inFolder.Failed) < state.JournalRest {
		f.scanAt = time.Now().Add(max(retryMin, restFactor*f.scanTook))
	}
	return nil
}

// wholeScansKept is the number of whole scans of which the fastest decides the pause. One scan may stall, as when a disk spins up.
const wholeScansKept = 3

// scheduleWholeScan sets the time of the next whole scan, after a scan that may have been one.
func (f *folder) scheduleWholeScan(whole bool) {
	if whole {
		f.wholeScans = append(f.wholeScans[max(0, len(f.wholeScans)+1-wholeScansKept):], f.scanTook)
	}
	every := pollEvery
	if len(f.wholeScans) > 1 {
		every = max(every, restFactor*slices.Min(f.wholeScans))
	}
	if f.polledEvery = 0; !f.tree.ReportsAll() {
		if f.polledEvery = every; whole || time.Until(f.scanAt) > every {
			f.scanAt = time.Now().Add(every)
		}
	} else if whole {
		f.scanAt = time.Now().Add(max(every, chooseQuietScanPause(slices.Min(f.wholeScans))))
	}
}

// rereadMax is the longest pause between two attempts to read a file.
const rereadMax = 15 * time.Second

// retryUnreadable schedules a scan of the entries that could not be read, with growing pauses. The system does not report the end
// of a lock, or of a disk's fault.
func (f *folder) retryUnreadable() {
	if time.Now().Before(f.rereadAt) {
		return
	}
	f.rereadAt, f.rereadPause = time.Time{}, min(max(2*f.rereadPause, retryMin), rereadMax)
	for local, p := range f.unscanned {
		if problems.MayBecomeReadable(p) {
			addToScope(f.rescan, local)
			f.rereadAt = time.Now().Add(max(f.rereadPause, restFactor*f.scanTook))
		}
	}
	if f.rereadAt.IsZero() {
		f.rereadPause = 0
	}
}

func (f *folder) newScan(ctx context.Context, root *os.Root) *scan {
	s := &scan{folder: f, ctx: ctx, root: root, reader: f.newReader(root), scope: f.rescan, parents: map[string]bool{}, seen: f.state.Here.NewMarks(),
		kept: map[names.Path]bool{}, ignorable: map[string]bool{}, joining: f.getRecord().Joining && !f.compared}
	f.rescan = map[string]bool{}
	if info, err := disk.StatIn(root, "."); err == nil && f.system.HasModes() && f.isOtherDir(info) { // only a whole scan can tell what it is
		addToScope(s.scope, ".")
	}
	for p := range f.vanished.asked { // they may be back under other names
		addToScope(s.scope, f.state.FindLocalPath(p))
	}
	s.rules = f.newRules(root, func(p report.Problem) { f.unscanned[p.Path] = p })
	for local := range s.scope {
		if excludes.IsIgnoreFile(local) {
			s.scope[path.Dir(local)] = false
		}
		for dir := path.Dir(local); !s.parents[dir]; dir = path.Dir(dir) {
			s.parents[dir] = true
		}
	}
	s.skipped = maps.Clone(f.late)
	maps.DeleteFunc(f.late, func(local string, _ bool) bool { return index.IsAtOrBelowAny(local, s.scope) })
	s.wasHeld = map[string]bool{}
	maps.DeleteFunc(f.unscanned, func(local string, _ report.Problem) bool {
		s.wasHeld[local] = index.IsAtOrBelowAny(local, s.scope)
		return s.wasHeld[local]
	})
	return s
}

// addToScope adds a path to the scope of a scan, and keeps whether a program has written to it.
func addToScope(scope map[string]bool, local string) {
	if _, has := scope[local]; !has {
		scope[local] = false
	}
}

// predatesJoin reports whether a new entry was here before this device joined.
func (s *scan) predatesJoin(local string) bool {
	return s.joining || s.otherCopy || index.IsAtOrBelowAny(local, s.skipped)
}

// findChanges sets s.found and s.gone. It reads no file.
func (s *scan) findChanges(whole bool) error {
	files := s.state.Files
	if !s.verified {
		files = math.MaxInt32 // not known yet
		s.stale, s.unshared = s.state.CompareWithCatalog(s.syncer.Catalog, s.key, s.dir)
	}
	s.tree.BeginScan(whole, files)
	info, err := disk.StatIn(s.root, ".")
	if s.rootInfo = info; err == nil {
		s.otherCopy = whole && s.isOtherCopy()
		s.joining = s.joining || s.otherCopy && !s.getRecord().Asked // an open question stays for the missing files
		err = s.walkDir(place{path: ".", local: ".", info: info, whole: whole})
		s.ahead.Wait()
	}
	if err != nil {
		return err
	}
	s.noteRestoredBackup()
	for p, was := range s.state.ListInScope(s.scope) {
		if s.seen.Has(p) || was.ID.IsZero() {
			continue
		}
		if local := s.state.FindLocalPath(p); !index.IsAtOrBelowAny(p, s.kept) {
			excluded, err := s.rules.Excludes(local, was.ID == index.Dir)
			s.gone = append(s.gone, goneFile{path: p, local: local, was: was, deleted: err == nil && !excluded && !s.state.WasExcluded(p) && !s.joining && s.state.Get(p).ID == was.ID})
		}
	}
	slices.SortFunc(s.gone, func(a, b goneFile) int { return cmp.Compare(b.path, a.path) })
	if len(s.gone) > 0 {
		s.moveSurplusToFound()
	}
	return nil
}
