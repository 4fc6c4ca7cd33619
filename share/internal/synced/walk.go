package synced

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share/internal/shares/inuse"
	"github.com/p2pshare/p2pshare/share/internal/store/placing"
	"github.com/p2pshare/p2pshare/share/internal/synced/excludes"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/messages"
	"github.com/p2pshare/p2pshare/share/internal/synced/modes"
	"github.com/p2pshare/p2pshare/share/internal/synced/problems"
	"github.com/p2pshare/p2pshare/share/internal/synced/readings"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// place is a file, link or directory that the walk visits.
type place struct {
	path  names.Path
	local string
	info  fs.FileInfo
	whole bool // everything below it is in the scope of the scan
	// unsure is true if an ignore file above it is about to change. New and edited files then wait, so that no file that the user has
	// excluded leaves this device.
	unsure bool
}

// walkDir visits those entries of a directory that are in the scope of the scan, or lead to one that is.
func (s *scan) walkDir(dir place) error {
	early := s.ahead.Take(dir.local, dir.info)
	s.disk.dirNames.Remember(early)
	s.tree.Enter(dir.local)
	in, err := disk.OpenRootIn(s.root, dir.local)
	if err != nil {
		return err
	}
	defer in.Close()
	entries, err := s.disk.dirNames.ReadNames(in, ".")
	if err != nil {
		return err
	}
	dir.unsure = dir.unsure || s.isIgnoreFileChanging(in, dir.path, ".")
	for i, name := range entries {
		local := index.JoinPath(dir.local, name)
		_, inScope := s.scope[local]
		if !dir.whole && !inScope && !s.parents[local] {
			continue
		}
		if err := s.ctx.Err(); err != nil {
			return err
		}
		at := place{local: local, whole: dir.whole || inScope, unsure: dir.unsure && !excludes.IsIgnoreFile(name)}
		at.info, err = early.Lstat(in, name)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		} else if err == nil && at.info.IsDir() && dir.whole {
			s.readAhead(dir, in, entries[i+1:])
		}
		parsed, badName := names.ParseName(name)
		at.path = s.state.FindIndexPath(dir.path, parsed)
		if other := s.state.FindLocalName(at.path); badName == nil && (s.seen.Has(at.path) || (other != name && !s.state.Here.Get(at.path).ID.IsZero() && slices.Contains(entries, other))) {
			badName = problems.ErrSameName
		}
		if badName != nil {
			at.path = "" // nothing in the index stands for it
		}
		if err = s.visitEntry(dir, at, errors.Join(badName, err)); err != nil {
			s.kept[at.path] = true
			s.reportProblem(local, err)
		}
	}
	return s.ctx.Err()
}

// lookAhead is the number of a directory's next siblings that are read while the walk is in it.
const lookAhead = 8

// readAhead begins to read those of the next entries of dir that the walk will enter, as it did the last time.
func (s *scan) readAhead(dir place, in *os.Root, next []string) {
	for _, name := range next[:min(len(next), lookAhead)] {
		local := index.JoinPath(dir.local, name)
		if !s.ahead.Accepts(local) || s.state.Here.Get(index.JoinPath(dir.path, name)).ID != index.Dir {
			continue
		}
		excluded, _ := s.rules.Excludes(local, true) // the visit reports the error
		if info, err := disk.LstatIn(in, name); err == nil && !excluded && info.IsDir() && disk.IdentityOf(info).Dev == disk.IdentityOf(dir.info).Dev {
			s.tree.Enter(local) // first, so that later changes are reported
			s.ahead.Begin(s.root, local)
		}
	}
}

// visitEntry adds a file or directory to s.found if it may have changed. If it returns an error, the entry and everything below it
// stay in the index as they are. unusable is the reason why the entry can't be synced, if one is known already.
func (s *scan) visitEntry(dir, at place, unusable error) error {
	isDir := at.info != nil && at.info.IsDir()
	isLink := at.info != nil && at.info.Mode()&fs.ModeSymlink != 0 // a junction of Windows is none
	if at.info != nil && osfile.IsLink(at.info) {
		s.links = append(s.links, at.local)
	}

	excluded, err := s.rules.Excludes(at.local, isDir)
	if isDir && s.recognizeNamedDir(dir, at) {
		excluded = true
	} else if isDir && excluded {
		s.noteExcludedDir(dir, at)
	}

	was := s.state.Here.Get(at.path)
	wanted := s.state.Get(at.path)
	switch {
	case (!isDir && s.visitDatabaseLog(at.local)) || excluded:
		s.kept[at.path] = true
		if _, named := s.scope[at.local]; named {
			s.ignorable[at.local] = true
		}
		return nil
	case at.unsure && wanted == index.Version{} && was.ID.IsZero(): // a backup has files that the index has forgotten
		s.holdsBack = true
		return problems.ErrNoRules
	case err != nil || unusable != nil:
		return errors.Join(unusable, err)
	case osfile.IsLink(at.info) && !isLink && !was.ID.IsZero():
		return problems.ErrNowALink
	case !isDir && !isLink && !osfile.IsRegular(at.info):
		return fmt.Errorf("it is %s: %w", disk.DescribeMode(at.info.Mode()), report.ErrNotShareable)
	case isDir && node.IsHome(s.makeAbsolute(at.local)):
		return problems.ErrInHome
	case was.ID.IsZero() && !messages.IsValidPath(at.path):
		return fmt.Errorf("its path is too long: %w", names.ErrBadName)
	case isLink:
		return s.visitLink(at, was)
	}
	if err := s.checkSameMount(dir, at); err != nil {
		return err
	}
	s.seen.Add(at.path)
	if s.mayHaveChanged(at, was) && !s.addToSurplus(at, was) {
		s.found = append(s.found, &foundFile{place: at})
	}
	if !isDir {
		return nil
	}
	at.whole = at.whole || was.ID != index.Dir
	return s.walkDir(at)
}

func (s *scan) mayHaveChanged(at place, was state.LocalFile) bool {
	if state.NameIfOther(at.path, at.info.Name()) != was.Name || at.info.IsDir() != (was.ID == index.Dir) || index.IsLink(was.ID) {
		return true
	}
	chmod := modes.OnDisk(at.info) != was.DiskMode
	if at.info.IsDir() {
		return chmod || disk.IdentityOf(at.info).Ino != was.Identity.Ino
	}
	now := disk.IdentityOf(at.info)
	if !s.served.verified {
		s.countRewrite(at, was.Identity)
	}
	if chmod || !placing.IsSame(was.Identity, now) || (s.scope[at.local] && now.Settable()) || s.unread.readings.Has(at.local) {
		return true
	}
	if !s.served.unshared[at.local] {
		return false
	}
	shared, ok, _ := s.syncer.Catalog.File(s.served.key, s.makeAbsolute(at.local)) // after an error, the file counts as changed
	return !ok || shared.ID != was.ID
}

// reportProblem records why the entry at a local path is not synced. An entry that may become usable without a notification
// is scanned again soon.
func (s *scan) reportProblem(local string, err error) {
	if err != readings.ErrReading {
		s.unread.problems[local] = problems.Describe(local, err)
	}
	if err == readings.ErrReading || errors.Is(err, inuse.ErrInUse) || errors.Is(err, report.ErrModified) || errors.Is(err, fs.ErrNotExist) || errors.Is(err, problems.ErrNoRules) {
		if err != readings.ErrReading { // see scheduleReadings
			s.schedule.scanPath(local, s.scope[local])
		}
		if s.predatesJoin(local) {
			s.late[local] = true
		}
	}
	if errors.Is(err, report.ErrIgnoreFile) && s.predatesJoin(local) {
		s.late[local] = true
	}
}
