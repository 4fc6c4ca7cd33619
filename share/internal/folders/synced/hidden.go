package synced

import (
	"maps"
	"os"
	"slices"

	"github.com/p2pshare/p2pshare/share/internal/folders/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/folders/synced/state"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// The index keeps the entries that were synced before a rule excluded them. Screens describe only what this device syncs, so they
// leave these out of the counts, the conflicts, the double renames and the lost files. Other devices can't download them from
// this one.

// hideExcluded applies the rules to the paths that screens would list.
func (l *loop) hideExcluded(root *os.Root) {
	s := l.store.state
	listed := s.Copies()
	for p := range s.GivenUp() {
		listed = append(listed, p)
	}
	for _, r := range l.store.getRecord().RenamedTwice {
		listed = append(listed, r.To[:]...)
	}
	rules := l.disk.newRules(root, func(report.Problem) {})
	hidden := map[names.Path]bool{}
	for _, p := range listed {
		excluded, _ := rules.Excludes(s.FindLocalPath(p), s.Get(p).ID == index.Dir) // the scan reports the error
		if excluded {
			hidden[p] = true
		}
	}
	l.board.hidePaths(hidden)
}

// updateHidden hides the files that a rule excludes by now, and brings back those whose rule has ended.
func (s *scan) updateHidden() error {
	var excluded, included []names.Path
	for p, was := range s.state.ListInScope(s.scope) {
		switch hides := s.mustHide(p, was); {
		case hides == s.state.IsHidden(p):
		case hides:
			excluded = append(excluded, p)
		default:
			included = append(included, p)
		}
	}
	if err := s.hideEntries(excluded); err != nil {
		return err
	}
	mayHaveEndedMeanwhile := !s.compared && !s.joining // no journal says what was hidden; a joining device reclaims later
	if len(included) > 0 || mayHaveEndedMeanwhile {
		s.unhideFiles(included)
	}
	return nil
}

// mustHide reports whether the entry at p is excluded. One that the walk has seen is not.
func (s *scan) mustHide(p names.Path, was state.LocalFile) bool {
	if s.seen.Has(p) || was.ID.IsZero() || p == state.FolderEntry {
		return false
	}
	excluded, err := s.rules.Excludes(s.state.FindLocalPath(p), was.ID == index.Dir) // the walk reports the error
	return excluded || (err != nil && s.state.IsHidden(p))
}

// hideEntries ends the uploads of excluded entries. If no other device has ever joined, the index forgets them, so that not even
// their names are sent.
func (s *scan) hideEntries(excluded []names.Path) error {
	var files []string
	for _, p := range excluded {
		if index.IsFile(s.state.Here.Get(p).ID) {
			files = append(files, s.state.FindLocalPath(p))
		}
	}
	if len(files) > 0 {
		defer s.holdings.recheckUploads()
	}
	if err := s.served.unshareFiles(files); err != nil {
		return err
	}
	s.store.changeState(func() {
		wasAlwaysAlone := len(s.store.record.Members) == 1
		for _, p := range excluded {
			if wasAlwaysAlone {
				s.state.SetLocalFile(p, state.LocalFile{})
				s.state.Put(p, index.Version{})
			} else if index.IsFile(s.state.Here.Get(p).ID) {
				s.state.SetHidden(p, true)
			}
		}
	})
	return nil
}

// unhideFiles syncs the files again. In the same step it reclaims those that were given up, or an update would remove them.
func (s *scan) unhideFiles(included []names.Path) {
	s.store.changeState(func() {
		for _, p := range included {
			s.state.SetHidden(p, false)
		}
		givenUp := maps.Collect(s.state.GivenUp())
		maps.DeleteFunc(givenUp, func(p names.Path, _ index.Version) bool { return s.hasVanished(p) })
		s.store.reclaimGivenUp(maps.All(givenUp))
	})
	s.holdings.uploadRules.expire()
	s.schedule.applyNow()
}

// hasVanished reports whether the walk has looked in vain for a file that has a record.
func (s *scan) hasVanished(p names.Path) bool {
	wasSought := index.IsFile(s.state.Here.Get(p).ID) && index.IsAtOrBelowAny(s.state.FindLocalPath(p), s.scope)
	return wasSought && !s.seen.Has(p) && !index.IsAtOrBelowAny(p, s.kept)
}

// hidePaths replaces the hidden paths. Only the loop calls it.
func (b *board) hidePaths(hidden map[names.Path]bool) {
	if !maps.Equal(b.hidden, hidden) {
		b.store.withLock(func() { b.hidden = hidden })
		b.listLost()
	}
}

// isHidden reports whether screens leave p out. The caller holds mu.
func (b *board) isHidden(p names.Path) bool { return b.hidden[p] }

// SelectShown returns those of the conflicts that screens show. It also reads the ignore files, because the folder may not run.
func (h Handle) SelectShown(conflicts []report.SyncConflict) []report.SyncConflict {
	root, err := os.OpenRoot(h.Dir)
	if err != nil {
		return conflicts // no rule is known
	}
	defer root.Close()
	var hidden map[names.Path]bool
	h.f.store.withLock(func() { hidden = h.f.board.hidden })
	rules := h.f.store.peekRules(root, h.Syncer.System.On(root))
	return slices.DeleteFunc(conflicts, func(c report.SyncConflict) bool {
		isShownCopy := func(v report.SyncVersion) bool {
			excluded, _ := rules.Excludes(string(v.Path), false) // the scan reports the error
			return v.Path != c.Path && !excluded && !hidden[v.Path]
		}
		return !slices.ContainsFunc(c.Versions, isShownCopy)
	})
}
