package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/synced/history"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
	"github.com/p2pshare/p2pshare/share/names"
)

// recorder writes a history with a clock of its own.
type recorder struct {
	*history.Log
	t     *testing.T
	state *state.Folder
}

func newRecorder(t *testing.T) *recorder {
	r := &recorder{&history.Log{Path: filepath.Join(t.TempDir(), "history"), SetAside: func(why error) { t.Error(why) }}, t, state.New()}
	r.state.TracksChanges = true
	return r
}

func atSecond(n int) time.Time { return time.Unix(1.8e9+int64(n), 0) }

// enter records that a device has given a path a content, or has deleted it with 0.
func (r *recorder) enter(second int, by string, p names.Path, id byte) {
	r.state.Enter(p, index.Version{ID: content.ID{id}, By: by})
	must(r.t, r.Record(r.state, r.state.SettleChanges(), "ann", atSecond(second)))
}

// checkSteps compares the steps, both in memory and in the file, with their numbers, devices, and added, changed and deleted files.
func (r *recorder) checkSteps(want string) {
	r.t.Helper()
	for _, l := range []*history.Log{r.Log, {Path: r.Path, SetAside: r.SetAside}} {
		h, err := l.List(".")
		var got []string
		for _, s := range h.Steps {
			got = append(got, fmt.Sprintf("%d %s +%d~%d-%d", s.Number, s.By, s.Added, s.Changed, s.Deleted))
		}
		if err != nil || strings.Join(got, ", ") != want {
			r.t.Errorf("the steps are %q (%v), want %q", got, err, want)
		}
	}
}

func TestHistoryFormsSteps(t *testing.T) {
	r := newRecorder(t)
	r.enter(0, "ann", "a", 1)
	r.enter(10, "bob", "b", 1)
	r.enter(50, "ann", "c", 1)
	r.enter(55, "ann", "c", 0) // would cancel out
	r.enter(200, "ann", "a", 2)
	r.enter(210, "ann", "a", 3)
	r.checkSteps("4 ann +0~1-0, 3 ann +0~0-1, 1 ann +2~0-0, 2 bob +1~0-0")

	must(t, r.Expire(atSecond(3700), time.Hour))
	r.checkSteps("4 ann +0~1-0")
	must(t, r.Expire(atSecond(9000), time.Hour))
	text, err := os.ReadFile(r.Path)
	must(t, err)
	must(t, os.WriteFile(r.Path, append(text, `{"step":5,"path":"`+strings.Repeat("cut off", 99)...), 0o600))
	r.enter(9000, "ann", "a", 0)
	r.checkSteps("5 ann +0~0-1")
}

func TestPastSurvivesWrongClocksAndBackups(t *testing.T) {
	r := newRecorder(t)
	r.enter(9000, "ann", "a", 1) // the clock is ahead
	r.enter(100, "ann", "a", 2)
	r.state.Put("a", index.Version{ID: content.ID{1}}) // a backup is restored
	r.state.SettleChanges()
	r.enter(300, "bob", "a", 3)
	if past, err := r.AtTime(atSecond(200), "."); err != nil || past["a"].ID != (content.ID{2}) {
		t.Errorf("AtTime = %v, %v; want the second content", past, err)
	}
}

func TestStateSaysThatTheOldVersionsWereDeleted(t *testing.T) {
	t.Parallel()
	ann, bob := startPair(t, filler)
	ann.change(filler, tree{"1": "edited"}, ann, bob)
	bob.stop()
	bob.remove(".p2pshare-old")
	bob.start()
	bob.awaitStatus("the note", func(s share.Synced) bool { return !s.OldRemoved.IsZero() })
	if s, err := bob.Lib.AnswerSync(t.Context(), bob.dir, share.SyncDismiss, share.SyncOptions{}); err != nil || !s.OldRemoved.IsZero() {
		t.Errorf("after the answer dismiss: %+v, %v; want no note", s, err)
	}
}

func TestStepsOfOneFileHaveRisingNumbers(t *testing.T) {
	t.Parallel()
	ann, bob := startPair(t, filler)
	edit := func(from, to *device, local, text string) {
		from.write(tree{local: text})
		to.awaitText(local, text)
		await(t, func() string { return describeUnrest([]*device{ann, bob}) })
	}
	edit(ann, bob, "1", "ann begins a step")
	edit(bob, ann, "2", "by bob")
	edit(ann, bob, "2", "by ann")
	if steps := ann.listSteps("2"); steps[0].By == steps[1].By || steps[0].Number < steps[1].Number {
		t.Errorf("the steps are %+v, want ann's last one to have the highest number", steps)
	}
}
