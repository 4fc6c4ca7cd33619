package synced

import (
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/messages"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
	"github.com/p2pshare/p2pshare/share/report"
)

func TestJoiningDeviceIsBusyWhileTheFirstIndexArrives(t *testing.T) {
	for _, answers := range []bool{false, true} {
		l := newTestLoop(t, "")
		l.exchange.devices["ann"] = &device{tried: true, answers: answers}
		f := l.board
		l.reportUpdateResult(errNoAnswer)
		if (f.status.State == report.FollowUpdating) != answers {
			t.Errorf("the other device has answered the greeting: %t, and the folder is %s", answers, f.status.State)
		}
	}
}

func TestOnlyStreamsForAnEarlierStateAreRestarted(t *testing.T) {
	l := newTestLoop(t, "")
	ended := ""
	l.exchange.devices["ann"] = &device{asksFor: state.New(), hangUp: func() { ended += "ann" }}
	l.exchange.devices["bob"] = &device{asksFor: l.store.state, hangUp: func() { ended += "bob" }}
	l.exchange.restartPulls()
	if ended != "ann" {
		t.Errorf("the streams of %q have ended, want only that of ann", ended)
	}
}

func TestDeviceThatWasJustAddedIsJoining(t *testing.T) {
	soon := time.Now().Add(time.Hour)
	past := time.Now().Add(-time.Hour)
	for _, tt := range []struct {
		name   string
		device *device
		err    error
		want   bool
	}{
		{"just added", &device{isAdded: true, listedAt: soon}, messages.ErrUnknown, true},
		{"added long ago", &device{isAdded: true, listedAt: past}, messages.ErrUnknown, false},
		{"has had the folder", &device{isAdded: true, listedAt: soon, pulledAt: past}, messages.ErrUnknown, false},
		{"a member before the start", &device{listedAt: soon}, messages.ErrUnknown, false},
		{"another refusal", &device{isAdded: true, listedAt: soon}, messages.ErrOutdated, false},
	} {
		if got := tt.device.isJoining(tt.err); got != tt.want {
			t.Errorf("%s: isJoining = %t, want %t", tt.name, got, tt.want)
		}
	}
}

func TestDeviceConfirmsNothingBeforeItHasCountedMissingFiles(t *testing.T) {
	b := newTestLoop(t, "").board
	b.settle()
	if !b.tellProgress().Behind {
		t.Error("the device is not behind in the middle of an update")
	}

	b.showOutcome(outcome{settled: true, problems: new(report.Problems)})
	b.settle()
	if b.tellProgress().Behind {
		t.Error("the device is behind in an update without news")
	}
}

func TestConfirmationFollowsTheAnswersOfADevice(t *testing.T) {
	x := newTestLoop(t, "").exchange
	bob := &device{}
	x.devices["bob"] = bob
	for _, step := range []struct {
		name            string
		own, known      index.Known
		behind, isFirst bool
		wantUnconfirmed bool
	}{
		{name: "only its index has our change", own: index.Known{1: 1}, known: index.Known{1: 1}, behind: true, isFirst: true, wantUnconfirmed: true},
		{name: "its disk has the change", own: index.Known{1: 1}, known: index.Known{1: 1}},
		{name: "it is busy, and brings a change", own: index.Known{1: 1}, known: index.Known{1: 1, 2: 5}, behind: true},
		{name: "it has restarted", own: index.Known{1: 1, 2: 5}, known: index.Known{1: 1, 2: 5}, behind: true, isFirst: true},
		{name: "it was restored", own: index.Known{1: 1, 2: 5}, known: index.Known{2: 5}, isFirst: true, wantUnconfirmed: true},
	} {
		if step.isFirst {
			x.forgetLostChanges(bob, step.known)
		}
		answer := messages.Message{Summary: messages.Summary{Behind: step.behind}, IndexNews: index.News{Known: step.known}}
		x.noteConfirmation(bob, answer, step.own)
		step.own.AddAll(step.known)
		if got := x.isUnconfirmed(step.own); got != step.wantUnconfirmed {
			t.Errorf("%s: unconfirmed = %t, want %t", step.name, got, step.wantUnconfirmed)
		}
	}
}
