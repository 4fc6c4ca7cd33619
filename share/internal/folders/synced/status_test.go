package synced

import (
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/folders/synced/messages"
	"github.com/p2pshare/p2pshare/share/internal/folders/synced/state"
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
