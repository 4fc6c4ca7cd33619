package synced

import (
	"cmp"
	"context"
	"maps"
	"math"
	"os"
	"path"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/disk"
	"github.com/p2pshare/p2pshare/share/internal/placing"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/watch"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// scan compares a part of the disk with what was there before.
type scan struct {
	*folder
	ctx     context.Context
	root    *os.Root
	rules   *disk.Rules
	scope   map[string]bool // the local paths to visit, with all that is below them; see watch.Tree.Take
	parents map[string]bool // their parent directories

	seen  map[names.Path]bool // exists, and is synced
	kept  map[names.Path]bool // exists, but is excluded or can't be read, so nothing at or below it is a deletion
	found []*foundFile
	gone  []goneFile // children before their parents

	rewrites  rewriteCount
	holdsBack bool // new files wait for an ignore file, so a file that is gone may only have been renamed

	skipped map[string]bool // folder.late before this scan
	joining bool            // files that the index does not want are outdated copies, and missing files are no deletions
	restore bool            // files that have become older also count as outdated copies
}

// rewriteCount recognizes a folder that was restored from a backup while this peer did not run.
type rewriteCount struct {
	untouched int // files with the recorded ctime
	rewritten int // files that were written again with the same size
}

// countFile compares a file with its record. If the record has no ctime, because the file was read right after a change,
// another inode or mtime still proves that the file was written again.
func (c *rewriteCount) countFile(was, now disk.Identity) {
	if was.Ctime == now.Ctime || was.Ctime == 0 { // earlier versions have recorded no ctime on Windows
		c.untouched++
	} else if was.Size == now.Size && !placing.IsSame(was, now.Like(was)) {
		c.rewritten++
	}
}

// looksRestored reports whether no file is untouched, and at least three were written again.
func (c rewriteCount) looksRestored() bool { return c.untouched == 0 && c.rewritten >= 3 }

// foundFile is a file or directory that is new, or may have changed.
type foundFile struct {
	place
	now      localFile // its ID is zero if it can't be read
	inherits bool      // it was moved here, and now has the mode that it had before
}

// goneFile is a file or directory that is no longer on the disk.
type goneFile struct {
	path    names.Path
	local   string
	was     localFile
	deleted bool // by the user, who has seen its current version; otherwise it is only missing here
}

// scanChanges enters the changes in f.rescan into the index, or those in the whole folder if that is due.
func (f *folder) scanChanges(ctx context.Context, root *os.Root) error {
	if !time.Now().Before(f.scanAt) {
		f.rescan["."] = false
	}
	if len(f.rescan) == 0 {
		return nil
	}
	s := f.newScan(ctx, root)
	_, whole := s.scope["."]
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
	if every := max(pollEvery, restFactor*f.scanTook); !f.tree.ReportsAll() && (whole || time.Until(f.scanAt) > every) {
		f.scanAt = time.Now().Add(every)
	} else if whole {
		f.scanAt = time.Now().Add(max(every, watch.Interval))
	}
	return nil
}

func (f *folder) newScan(ctx context.Context, root *os.Root) *scan {
	s := &scan{folder: f, ctx: ctx, root: root, scope: f.rescan, parents: map[string]bool{}, seen: map[names.Path]bool{}, kept: map[names.Path]bool{}, joining: f.getRecord().Joining}
	f.rescan = map[string]bool{}
	s.rules = f.newRules(root, func(p report.Problem) { f.unscanned[p.Path] = p })
	for local := range s.scope {
		if path.Base(local) == disk.IgnoreFile {
			s.scope[path.Dir(local)] = false
		}
		for dir := path.Dir(local); !s.parents[dir]; dir = path.Dir(dir) {
			s.parents[dir] = true
		}
	}
	s.skipped = maps.Clone(f.late)
	maps.DeleteFunc(f.late, func(local string, _ bool) bool { return isAtOrBelowAny(local, s.scope) })
	maps.DeleteFunc(f.unscanned, func(local string, _ report.Problem) bool { return isAtOrBelowAny(local, s.scope) })
	return s
}

// predatesJoin reports whether a new entry was here before this device joined.
func (s *scan) predatesJoin(local string) bool { return s.joining || isAtOrBelowAny(local, s.skipped) }

// findChanges sets s.found and s.gone. It reads no file.
func (s *scan) findChanges(whole bool) error {
	files := s.state.files
	if !s.verified {
		files = math.MaxInt32 // not known yet
	}
	s.tree.BeginScan(whole, files)
	info, err := disk.StatIn(s.root, ".")
	if err == nil {
		err = s.walkDir(place{path: ".", local: ".", info: info, whole: whole})
	}
	if err != nil {
		return err
	}
	s.restored = s.restored || !s.verified && s.rewrites.looksRestored()
	for p, was := range s.state.here {
		if s.seen[p] || was.ID.IsZero() {
			continue
		}
		if local := s.state.findLocalPath(p); isAtOrBelowAny(local, s.scope) && !isAtOrBelowAny(p, s.kept) {
			excluded, err := s.rules.Excludes(local, was.ID == index.Dir)
			s.gone = append(s.gone, goneFile{p, local, was, err == nil && !excluded && !s.joining && s.state.Get(p).ID == was.ID})
		}
	}
	slices.SortFunc(s.gone, func(a, b goneFile) int { return cmp.Compare(b.path, a.path) })
	return nil
}
