package node

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/internal/discovery/mainline"
	"github.com/p2pshare/p2pshare/node/kit/lifecycle"
)

func TestOnlyAbsentKnownDevicesGetAppointments(t *testing.T) {
	ann, bob := connectedHosts(t)
	m := &meetings{meetingsConfig: meetingsConfig{Host: ann, IsNeighbor: func(p peer.ID) bool { return p == "neighbor" }}}
	m.addList(func(context.Context) []peer.ID { return []peer.ID{ann.ID(), bob.ID(), "neighbor", "absent"} })

	due := m.listAppointments(t.Context())
	isForOther := func(a appointment) bool { return a.with != "absent" }
	if len(due) == 0 || slices.ContainsFunc(due, isForOther) {
		t.Errorf("appointments = %#v, want some, and only for the absent device", due)
	}
}

func TestFailedMeetingExplainsDialsUntilOneSucceeds(t *testing.T) {
	var m meetings
	news := m.missed.Next()
	m.recordFailure(mainline.Failure{Other: mainline.Card{AddrInfo: peer.AddrInfo{ID: "bob"}}, IsStrictHere: true})
	if !lifecycle.IsClosed(news) {
		t.Error("the failure wakes no waiting caller")
	}

	err := m.explainDial("bob", ErrNoAnswer)
	if route, ok := errors.AsType[*NoRouteError](err); !ok || !route.IsStrictHere || !errors.Is(err, ErrNoAnswer) {
		t.Errorf("error = %v, want a strict network here, with the error of the dial", err)
	}

	m.explainDial("bob", nil)
	if err := m.explainDial("bob", ErrNoAnswer); err != ErrNoAnswer {
		t.Errorf("error after a successful dial = %v, want only that of the dial", err)
	}
}
