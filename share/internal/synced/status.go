package synced

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// Reasons why a folder waits.
var (
	errNotRunning  = report.WithKey(errors.New("no daemon is running"), "sync.not_running", nil)
	errNoAnswer    = report.WithKey(errors.New("no other device has answered yet"), "sync.no_answer", nil)
	errRemovedHere = report.WithKey(refusal("this device was removed; it needs a new code to join again"), "sync.removed", nil)
)

const (
	// copiesShown is the maximum length of report.Synced.CopyPaths.
	copiesShown = 20
	// progressEvery is how often the progress of an update is reported.
	progressEvery = 500 * time.Millisecond
)

// newMeter returns a meter that shows the progress of a step.
func (f *folder) newMeter() *report.Meter {
	var shown time.Time
	return report.NewMeter(func(p report.Progress) {
		if p.Total > 0 && time.Since(shown) >= progressEvery {
			shown = time.Now()
			f.showProgress(p.Done, p.Total)
		}
	}, report.PhaseHashing)
}

func (f *folder) showProgress(done, total int64) {
	f.withLock(func() {
		f.status.State, f.status.Err, f.status.Done, f.status.Total = report.FollowUpdating, nil, done, total
	})
	f.syncer.changed.Ring()
}

// reportUpdateResult shows the result of an update, and tells the other devices when this one has caught up.
func (f *folder) reportUpdateResult(err error) {
	var problems report.Problems
	for _, p := range f.unscanned {
		problems.Add(p)
	}
	for _, p := range f.unapplied.First {
		if _, listed := f.unscanned[p.Path]; !listed {
			problems.Add(p)
		}
	}
	defer f.syncer.changed.Ring()
	f.mu.Lock()
	defer f.mu.Unlock()
	s := &f.status
	s.Missing, s.Done, s.Total = f.missing, 0, 0
	s.Problems, s.ProblemCount = problems.First, problems.Count+f.unapplied.Count-int64(len(f.unapplied.First))
	due := !f.applyAt.IsZero() && !time.Now().Before(f.applyAt)
	f.settled = err == nil && !due
	switch _, asks := errors.AsType[question](err); {
	case asks && f.answer == "":
		s.State, s.Err = report.FollowAsking, err
	case asks || err == nil && due || err == errInterrupted || err == errNoAnswer && f.mayDeviceAnswerSoon():
		s.State, s.Err = report.FollowUpdating, nil
	case err != nil:
		s.State, s.Err = report.FollowWaiting, err
	case f.missing > 0:
		s.State, s.Err = report.FollowWaiting, f.explainMissing()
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
}

// measureProgress returns the present progress. The caller holds mu.
func (f *folder) measureProgress() progress {
	now := progress{missing: f.status.Missing, behind: !f.settled || f.status.Missing > 0}
	if f.state != nil {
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
		if d.online || !d.tried {
			return true
		}
	}
	return false
}

// explainMissing returns the reason why some changes are not on the disk yet. The caller holds mu.
func (f *folder) explainMissing() error {
	var offline []string
	for p, d := range f.devices {
		if !d.online {
			offline = append(offline, f.nameDevice(p))
		}
	}
	slices.Sort(offline)
	count, devices := report.Count(int(f.missing), "file"), strings.Join(offline, ", ")
	if len(offline) > 0 && f.unapplied.Count == 0 {
		return report.WithKey(fmt.Errorf("%s must come from %s", count, devices), "sync.waits_for", report.Values{"n": f.missing, "devices": devices})
	}
	return report.WithKey(fmt.Errorf("%s can't be updated yet", count), "sync.not_updated", report.Values{"n": f.missing})
}

// nameDevice returns the name of a member for the user. The caller holds mu.
func (f *folder) nameDevice(p peer.ID) string {
	return cmp.Or(string(f.syncer.Book.Petname(p)), names.Escape(f.members.byPeer[p].Name), names.ShortPeer(p))
}

// describeFolder returns the folder as the user sees it.
func (f *folder) describeFolder() report.Synced {
	invitations := f.syncer.Offers.Invitations(f.id)
	f.mu.Lock()
	defer f.mu.Unlock()
	s := f.status
	s.Dir, s.Name, s.Exclude, s.AlsoSyncedBy = f.dir, f.record.Name, f.record.Exclude, f.record.AlsoSyncedBy
	s.Files, s.Size, s.Devices, s.Problems = f.record.Files, f.record.Size, []report.SyncedDevice{}, append([]report.Problem{}, s.Problems...)
	s.StignoreRules = f.record.countStignoreRules()
	if f.state != nil {
		copies := f.state.Copies()
		s.Files, s.Size, s.Copies, s.CopyPaths = f.state.files, f.state.size, int64(len(copies)), copies[:min(len(copies), copiesShown)]
	}
	if len(invitations) > 0 {
		s.Code, s.Expires = invitations[0].Code, invitations[0].Expires
	}
	removed := !f.members.includesDevice(f.syncer.Node.ID())
	for p, d := range f.devices {
		shown := report.SyncedDevice{Peer: p, Name: f.nameDevice(p), Seen: d.Seen, Online: d.online}
		shown.Current = d.online && !d.behind && f.state != nil && d.known.Covers(f.state.Known)
		if d.refusal != nil {
			shown.Problem, removed = d.refusal.Error(), removed || d.refusal == errRemoved
		}
		s.Devices = append(s.Devices, shown)
	}
	slices.SortFunc(s.Devices, func(a, b report.SyncedDevice) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Peer, b.Peer))
	})
	switch {
	case s.State == report.FollowAsking:
	case removed:
		s.State, s.Err, s.Code, s.Expires = report.FollowWaiting, errRemovedHere, "", time.Time{}
	case s.State == report.FollowCurrent && (len(f.inbox) > 0 || !f.settled):
		s.State = report.FollowUpdating
	}
	if s.Err != nil {
		s.Problem = names.Escape(report.ShortError(s.Err))
	}
	return s
}

// findOtherSyncProgram returns the name of another program that syncs dir, or "". Each of the two would see the other's
// work as changes by the user.
func findOtherSyncProgram(dir string) string {
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if name := filepath.Base(dir); name == "OneDrive" || strings.HasPrefix(name, "OneDrive -") || strings.HasPrefix(name, "OneDrive-") {
			return "OneDrive"
		}
		for marker, program := range map[string]string{".stfolder": "Syncthing", ".dropbox.cache": "Dropbox"} {
			if _, err := os.Lstat(filepath.Join(dir, marker)); err == nil {
				return program
			}
		}
	}
	return ""
}
