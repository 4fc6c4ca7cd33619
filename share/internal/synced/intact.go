package synced

import (
	"maps"
	"path"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/placing"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
)

// Other bytes with the same time may be damage; see placing/doubt.go. Only the device that sees a file change knows whether its time has
// stayed, because disks round times, and git's files get other ones. So it says that in the version, and the others keep what they have.
// The system reports no write for damage. So a change with such a report is an edit, for example that of a tag editor.

func (sn *scanner) noteWrite(local string) {
	if sn.written == nil {
		sn.written = map[string]bool{}
	}
	sn.written[local] = true
}

// forgetEnteredWrites keeps only the reports about the files that a later scan enters.
func (s *scan) forgetEnteredWrites() {
	maps.DeleteFunc(s.written, func(local string, _ bool) bool { return !s.isLeftForLater(s.state.ParseLocalPath(local)) })
}

// isEditedByProgram reports whether a program has written to a file since its record was made. The system also reports a write when
// an update sets the time of a file, so the report proves nothing for such a file.
func (s *scan) isEditedByProgram(local string, was state.LocalFile) bool {
	isWritten := s.written[local] || s.tree.IsWritten(local) // also since this scan began
	return isWritten && was.Touched == 0
}

// findDoubtfulChanges sets foundFile.intact and keptTimeInEdit. It follows findSuccessors.
func (s *scan) findDoubtfulChanges() {
	s.findDamagedSuccessors()
	for _, e := range s.found {
		was := s.state.Here.Get(e.path)
		e.noteIfTimeStayed(was, s.isEditedByProgram(e.local, was))
	}
	for _, g := range s.gone {
		if g.next != nil {
			g.next.noteIfTimeStayed(g.was, s.isMovedAndEdited(g))
		}
	}
}

// isMovedAndEdited reports whether a program has written to a file under its old or new name. Making a copy is no edit, because the
// original may be damaged.
func (s *scan) isMovedAndEdited(g goneFile) bool {
	if s.isEditedByProgram(g.local, g.was) {
		return true
	}
	if !s.isEditedByProgram(g.next.local, g.was) {
		return false
	}
	same, certain := s.isSameFile(g.was.Identity, g.next.place)
	return same && certain
}

func (e *foundFile) noteIfTimeStayed(was state.LocalFile, isEdit bool) {
	hasOtherBytes := index.IsFile(was.ID) && index.IsFile(e.now.ID) && e.now.ID != was.ID
	switch {
	case !hasOtherBytes || was.Identity.Mtime != e.now.Identity.Mtime:
	case isEdit:
		e.keptTimeInEdit = true
	case placing.HasTimeStayed(was.Identity, e.now.Identity):
		e.intact = was.ID
	}
}

// findDamagedSuccessors sets goneFile.next of the files that a move has left with neither their inode nor their content.
func (s *scan) findDamagedSuccessors() {
	if len(s.gone) == 0 {
		return
	}
	vanished := map[content.ID]bool{}
	arrived := map[content.ID]bool{}
	for _, g := range s.gone {
		vanished[g.was.ID] = true
	}
	newcomers := placing.Newcomers{}
	found := map[*placing.Target]*foundFile{}
	for _, e := range s.found {
		arrived[e.now.ID] = true
		if index.IsFile(e.now.ID) && !vanished[e.now.ID] && s.state.Here.Get(e.path).ID.IsZero() {
			t := &placing.Target{Local: e.local, Entry: names.Entry{Size: e.now.Identity.Size}, Attrs: disk.AttrsOf(e.path, e.info, e.now.Identity)}
			newcomers.Add(t)
			found[t] = e
		}
	}
	for i, g := range s.gone {
		isLost := g.deleted && index.IsFile(g.was.ID) && !arrived[g.was.ID]
		if !isLost || g.next != nil {
			continue
		}
		if e := found[newcomers.FindMoved(g.local, g.was.Identity)]; e != nil && placing.HasTimeStayed(g.was.Identity, e.now.Identity) {
			s.gone[i].next = e
		}
	}
}

// mayPassForUnchanged reports whether a file has got a new time that another disk may round to the former one.
func mayPassForUnchanged(was, now disk.Identity) bool {
	return now.Mtime != was.Mtime && time.Duration(now.Mtime-was.Mtime).Abs() < 2*placing.RoundingMax // this disk may round too
}

// readWitness returns what the version v of p says about the time of the content that it follows here.
func readWitness(p names.Path, v index.Version, here content.ID) placing.Witness {
	isDatedByWork := v.Staged != 0 || (index.IsInGitDir(p) && path.Base(string(p)) == "packed-refs") // earlier releases do not say so
	switch {
	case !v.Intact.IsZero() && v.Intact == here:
		return placing.TimeStayed
	case v.Redated || isDatedByWork:
		return placing.TimeChanged
	}
	return placing.TimeUnknown
}

// keepIfMovedWithDamage is called before the deleted file at p is set aside.
func (u *update) keepIfMovedWithDamage(p names.Path, s *placing.Source) {
	deletion := u.state.Get(p)
	for next := range followRenames(u.state.Get, p) {
		p = next
	}
	v := u.state.Get(p)
	if !index.IsFile(v.ID) || deletion.Next == "" {
		return
	}
	next := u.newTarget(p, u.state.FindLocalPath(p), v, s.ID)
	if deletion.Intact == s.ID {
		next.Witness = placing.TimeStayed
	}
	u.KeepIfLastIntact(s, next)
}
