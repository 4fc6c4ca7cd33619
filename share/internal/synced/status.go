package synced

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/internal/synced/messages"
	"github.com/p2pshare/p2pshare/share/internal/synced/problems"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
	"github.com/p2pshare/p2pshare/share/internal/watch"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// Reasons why a folder waits.
var (
	errNotRunning  = report.WithKey(errors.New("no daemon is running"), "sync.not_running", nil)
	errNoAnswer    = report.WithKey(errors.New("no other device has answered yet"), "sync.no_answer", nil)
	errRemovedHere = report.WithKey(refusal("this device was removed; it needs a new code to join again"), "sync.removed", nil)
)

// pathsShown is the maximum length of the lists of paths in report.Synced.
const pathsShown = 20

// activity is what the status needs to know between two updates. It is guarded by folder.mu.
type activity struct {
	watched   *watch.Tree         // nil while the folder does not run
	ignorable map[string]bool     // local paths whose notifications are no changes of the user
	working   bool                // an update runs, or files are read or downloaded; not only a deletion waits
	reads     bool                // files are read beside the loop, so this device does not know yet what it has
	goneRules map[names.Path]bool // ignore files that the user has deleted, but that scan.holdsBack keeps in the index
	lostAt    int64               // the time of the newest version that was given up
}

// showBusy ends the state "up to date" until the result of this update is known.
func (f *folder) showBusy() {
	defer f.syncer.changed.Ring()
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.status.State == report.FollowCurrent {
		f.status.State, f.working = report.FollowUpdating, true
	}
}

// noteOwnWrite records that an update has changed an entry, so that the notification does not count as a change of the user.
func (f *folder) noteOwnWrite(local string) {
	f.withLock(func() {
		if f.ignorable != nil {
			f.ignorable[local] = true
		}
	})
}

// hasUnscannedChanges reports whether the system has reported changes of the user that no scan has looked at.
func (f *folder) hasUnscannedChanges() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.watched != nil && f.watched.HasChanged(func(local string) bool { return !f.ignorable[local] })
}

// collectProblems returns all files that are not synced, and those of them that hold back a change of the user.
func (f *folder) collectProblems() (all, held *report.Problems) {
	all, held = new(report.Problems), new(report.Problems)
	for _, p := range f.unscanned {
		if all.Add(p); problems.HoldsBackChange(p) {
			held.Add(p)
		}
	}
	for _, p := range f.unapplied.First {
		if _, listed := f.unscanned[p.Path]; !listed {
			all.Add(p)
		}
	}
	all.Count += f.unapplied.Count - int64(len(f.unapplied.First))
	if len(f.downloads.jobs) == 0 {
		for _, local := range f.succeeded {
			all.Add(problems.Describe(local, problems.ErrSuccessor))
		}
	}
	return all, held
}

// reportUpdateResult decides the state of the folder, and tells the other devices about it. The folder is up to date only if
// none of the cases here applies.
func (f *folder) reportUpdateResult(err error) {
	listed, held := f.collectProblems()
	due, asked := f.isApplyDue(), f.vanished.findQuestion(int64(f.fromBackup))
	working := due || f.isWorking()
	if !working {
		f.meters.reset()
	}
	if isQuestion(err) {
		asked = err
	}
	defer f.syncer.changed.Ring()
	f.mu.Lock()
	defer f.mu.Unlock()
	s := &f.status
	s.Missing, s.Held, s.Problems, s.ProblemCount = f.missing, held.Count, listed.First, listed.Count
	s.ScanEvery = int64(f.polledEvery / time.Second)
	f.settled, f.working, f.reads = err == nil && !due && len(f.downloads.jobs) == 0, false, !f.readings.IsEmpty()
	switch {
	case asked != nil && f.answer == "":
		s.State, s.Err = report.FollowAsking, asked
	case asked != nil || err == nil && working || err == errInterrupted || err == errNoAnswer && f.mayDeviceAnswerSoon():
		s.State, s.Err, f.working = report.FollowUpdating, nil, true
	case err != nil:
		s.State, s.Err = report.FollowWaiting, err
	case held.Count > 0:
		s.State, s.Err = report.FollowWaiting, problems.ExplainWait("sync.held", "sent", held.Count, held.First[0])
	case f.missing > 0:
		s.State, s.Err = report.FollowWaiting, f.explainMissing()
	case f.delayed:
		s.State, s.Err = report.FollowUpdating, nil
	default:
		s.State, s.Err = report.FollowCurrent, nil
	}
	f.announceProgress()
}

// progress is what the other devices can learn about this one.
type progress struct {
	stamps  uint64 // number of known stamps
	missing int64
	behind  bool // the disk may lack something that the index has
	waits   bool // changes of the user can't be sent
	asks    bool
	partial bool
}

// measureProgress returns the present progress. The caller holds mu.
func (f *folder) measureProgress() progress {
	now := progress{missing: f.status.Missing, behind: !f.settled || f.status.Missing > 0,
		waits: f.status.Held > 0, asks: f.status.State == report.FollowAsking}
	if f.state != nil {
		now.partial = f.state.HasChoices()
		for _, number := range f.state.Known {
			now.stamps += number
		}
	}
	return now
}

// announceProgress tells the other devices to ask for news, if there are any. The caller holds mu.
func (f *folder) announceProgress() {
	if now := f.measureProgress(); now != f.announced {
		f.announced = now
		f.news.Ring()
	}
}

// mayDeviceAnswerSoon reports whether a device may answer soon. The caller holds mu.
func (f *folder) mayDeviceAnswerSoon() bool {
	for _, d := range f.devices {
		if d.online || d.answers || !d.tried {
			return true
		}
	}
	return false
}

// explainMissing returns the reason why some changes are not on the disk yet. The caller holds mu.
func (f *folder) explainMissing() error {
	if f.unapplied.Count > 0 {
		return problems.ExplainWait("sync.not_saved", "saved", f.unapplied.Count, f.unapplied.First[0])
	}
	var offline []string
	for p, d := range f.devices {
		if !d.online {
			offline = append(offline, f.nameDevice(p))
		}
	}
	slices.Sort(offline)
	count, devices := report.Count(int(f.missing), "file"), strings.Join(offline, ", ")
	file, text := names.Escape(string(f.firstUnavailable)), count+" can't be updated yet"
	switch {
	case file == "":
	case len(offline) == 0:
		text += ": no device can send " + file + " now"
	default:
		if text = fmt.Sprintf("%s must come from %s, such as %s", count, devices, file); f.missing == 1 {
			text = fmt.Sprintf("%s must come from %s: %s", count, devices, file)
		}
		return report.WithKey(problems.WaitReason{Text: text}, "sync.waits_for", report.Values{"n": f.missing, "devices": devices, "file": file})
	}
	return report.WithKey(problems.WaitReason{Text: text}, "sync.not_updated", report.Values{"n": f.missing})
}

// nameDevice returns the name of a member for the user. The caller holds mu.
func (f *folder) nameDevice(p peer.ID) string {
	return cmp.Or(string(f.syncer.Book.Petname(p)), names.Escape(f.members.ByPeer[p].Name), names.ShortPeer(p))
}

// describeFolder returns the folder as the user sees it.
func (f *folder) describeFolder() report.Synced {
	invitations, setAside := f.syncer.Offers.Invitations(f.id), f.listSetAside()
	kept, keptPaths := f.kept.list(f.dir, pathsShown)
	f.mu.Lock()
	defer f.mu.Unlock()
	s := f.status
	s.Kept, s.KeptPaths, s.SetAside = kept, keptPaths, setAside
	s.Done, s.Total = f.meters.sum()
	s.Dir, s.Name, s.Exclude, s.AlsoSyncedBy = f.dir, f.record.Name, f.record.Exclude, f.record.AlsoSyncedBy
	s.Files, s.Size, s.Devices, s.Problems = f.record.Files, f.record.Size, []report.SyncedDevice{}, append([]report.Problem{}, s.Problems...)
	s.StignoreRules, s.Elsewhere, s.ElsewhereSize = f.record.CountStignoreRules(), f.record.AwayFiles, f.record.AwaySize
	if f.state != nil {
		s.Elsewhere, s.ElsewhereSize = f.state.AwayFiles, f.state.AwaySize
		s.Partial = s.Elsewhere > 0 || f.state.ChoiceOf(".") != state.Wanted
		copies := f.state.Copies()
		s.Files, s.Size, s.Copies, s.CopyPaths = f.state.Files, f.state.Size, int64(len(copies)), copies[:min(len(copies), pathsShown)]
	}
	if len(invitations) > 0 {
		s.Code, s.Expires = invitations[0].Code, invitations[0].Expires
	}
	removed := !f.members.IncludesDevice(f.syncer.Node.ID())
	for p, d := range f.devices {
		shown := report.SyncedDevice{Peer: p, Name: f.nameDevice(p), Seen: d.Seen, Online: d.online, Paused: d.paused && !d.online, Partial: d.Partial, MayExclude: d.excludes}
		shown.Current = d.online && !d.behind && f.state != nil && d.known.Covers(f.state.Known)
		shown.Waits, shown.Asks = d.online && d.waits, d.online && d.asks
		if d.answers && f.record.Joining && !f.heard { // its index is arriving, and this device has nothing to offer yet
			shown.Online, shown.Current = true, true
		}
		if d.refusal != nil {
			shown.Problem, removed = d.refusal.Error(), removed || d.refusal == messages.ErrRemoved
		}
		s.Devices = append(s.Devices, shown)
	}
	slices.SortFunc(s.Devices, func(a, b report.SyncedDevice) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Peer, b.Peer))
	})
	switch {
	case f.record.IsPaused(time.Now()):
		s.State, s.Err, s.Paused, s.PausedUntil = report.FollowWaiting, errPaused, true, f.record.PausedUntil
	case s.State == report.FollowAsking:
	case removed:
		s.State, s.Err, s.Code, s.Expires = report.FollowWaiting, errRemovedHere, "", time.Time{}
	case s.State == report.FollowCurrent && f.awaitsNews():
		s.State = report.FollowUpdating
	}
	f.explainRefusals(&s)
	if reason, ok := errors.AsType[problems.WaitReason](s.Err); ok {
		s.Problem = reason.Text // it is escaped already, and its end has the remedy
	} else if s.Err != nil {
		s.Problem = names.Escape(report.ShortError(s.Err))
	}
	return s
}

// describeWithUnscanned is like describeFolder, but also counts the changes that the user has made a moment ago.
func (f *folder) describeWithUnscanned() report.Synced {
	changed, s := f.hasUnscannedChanges(), f.describeFolder()
	if changed && s.State == report.FollowCurrent {
		s.State = report.FollowUpdating
	}
	return s
}

// IsWorking reports whether the folder at dir is in the state FollowUpdating for another reason than the delay of deletions,
// which may last as long as the user works.
func (s *Syncer) IsWorking(dir string) bool {
	f, err := s.findByDir(dir)
	if err != nil {
		return false
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.working || f.awaitsNews() || f.answer != ""
}

// awaitsNews reports whether changes of other devices are about to arrive, or to be applied. The caller holds mu.
func (f *folder) awaitsNews() bool {
	for _, d := range f.devices {
		if d.expected {
			return true
		}
	}
	return len(f.inbox) > 0 || !f.settled
}
