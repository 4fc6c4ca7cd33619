package claims

import (
	"context"
	"errors"
	"fmt"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/errno"
	"github.com/p2pshare/p2pshare/share/report"
)

// An event is something that happens to a device, so many seconds after the command began.
type event struct {
	second float64
	err    error // nil: it accepts a connection
}

var (
	errDelivers = errors.New("it delivers data")
	errInherits = errors.New("it has an old connection")
	errSilent   = context.DeadlineExceeded
	errHangsUp  = io.EOF
)

func dialError(addr string, cause error) error {
	return &swarm.DialError{DialErrors: []swarm.TransportError{{Address: ma.StringCast(addr), Cause: cause}}}
}

func TestDecide(t *testing.T) {
	patient := Terms{Patience: 5 * time.Minute}
	impatient := Terms{}
	holder := Terms{Patience: Forever, IsWantedAnyway: true}

	closedPort := dialError("/ip4/192.0.2.1/tcp/1", errno.ConnRefused)
	lie := &report.CorruptError{Reason: "wrong data"}

	for _, c := range []struct {
		name     string
		terms    Terms
		events   []event
		progress float64 // when another source last delivered
		want     string  // at the time of the last event
		awaited  bool
	}{
		{"untried", patient, nil, 0, "dial", false},
		{"connected", patient, []event{{0, nil}}, 0, "dial", true},

		{"gone", impatient, []event{{1, closedPort}}, 0, "give up", false},
		{"gone, while the command still runs", patient, []event{{1, closedPort}}, 0, "wait until 5s", false},
		{"gone for a while", patient, []event{{1, closedPort}, {11, errSilent}}, 0, "wait until 21s", false},
		{"gone for long", patient, []event{{1, closedPort}, {1000, errSilent}}, 0, "wait until 17m40s", false},
		{"gone, while others deliver", patient, []event{{1, closedPort}, {2, closedPort}}, 2, "wait until 7s", false},
		{"unreached holder", holder, []event{{1, closedPort}}, 1, "wait until 1.5s", false},
		{"only a relay leads to it", patient, []event{{0, nil}, {1, node.ErrRelayOnly}}, 0, "wait until 5s", false},

		{"silent on an old connection", patient, []event{{0, errInherits}, {4, errSilent}, {4, errInherits}, {8, errSilent}}, 0, "wait until 12s", false},
		{"hangs up an old connection", impatient, []event{{0, errInherits}, {1, errHangsUp}}, 0, "dial", true},
		{"hangs up an old connection, and is gone", patient, []event{{0, errInherits}, {1, errHangsUp}, {1, closedPort}}, 0, "wait until 5s", false},
		{"resets streams on an old connection", patient, []event{{0, errInherits}, {1, errHangsUp}, {1, errInherits}, {1, errHangsUp}}, 0, "wait until 2s", true},
		{"delivers on an old connection", patient, []event{{0, errInherits}, {1, errDelivers}, {4, errSilent}}, 1, "dial", true},

		{"lost before any answer", patient, []event{{0, nil}, {4, errSilent}}, 0, "dial", true},
		{"lost, and then off", patient, []event{{0, nil}, {4, errSilent}, {5, closedPort}}, 0, "wait until 6s", true},
		{"lost for a while", patient, []event{{0, nil}, {4, errSilent}, {164, errSilent}}, 0, "wait until 2m54s", true},
		{"lost for too long", patient, []event{{0, nil}, {4, errSilent}, {304, errSilent}}, 0, "give up", false},
		{"lost, while others delivered", patient, []event{{0, nil}, {4, errSilent}, {324, errSilent}}, 100, "wait until 5m44s", true},
		{"lost its direct way", patient, []event{{0, nil}, {1, errDelivers}, {4, node.ErrRelayOnly}}, 1, "dial", true},
		{"lost in the background", Terms{Patience: Forever}, []event{{0, nil}, {4, errSilent}, {86400, errSilent}}, 0, "wait until 24h5m0s", true},

		{"accepts and hangs up for too long", patient, []event{{0, nil}, {1, errHangsUp}, {2, errHangsUp}, {300, nil}, {301, errHangsUp}}, 0, "give up", false},
		{"delivers in between", patient, []event{{0, nil}, {1, errSilent}, {300, nil}, {300, errDelivers}, {301, errSilent}}, 300, "dial", true},
		{"stays connected in between", patient, []event{{0, nil}, {1, errSilent}, {10, nil}, {900, errSilent}}, 0, "dial", true},

		{"silent, without patience", impatient, []event{{0, nil}, {4, errSilent}}, 0, "give up", false},
		{"closing, without patience", impatient, []event{{0, nil}, {1, errHangsUp}, {1, closedPort}}, 0, "wait until 2s", true},
		{"closed, without patience", impatient, []event{{0, nil}, {1, errHangsUp}, {1, closedPort}, {2, closedPort}}, 2, "give up", false},

		{"refuses", patient, []event{{0, nil}, {1, report.ErrRefused}}, 0, "give up", false},
		{"answers with an error", patient, []event{{0, nil}, {1, Mark(io.EOF, ErrRefusal)}}, 0, "give up", false},
		{"lies, and connects again", holder, []event{{0, nil}, {1, lie}, {2, nil}, {3, errHangsUp}}, 0, "give up", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				at := func(second float64) time.Time { return began.Add(time.Duration(second * float64(time.Second))) }
				table := NewTable(nil)
				for _, e := range c.events {
					time.Sleep(time.Until(at(e.second)))
					e.record(table, "ann")
				}
				table.progressAt = at(c.progress)

				if got := describeStep(table.NextStep("ann", c.terms), began); got != c.want {
					t.Errorf("next step = %s, want %s", got, c.want)
				}
				if got := table.IsAwaited("ann", c.terms); got != c.awaited {
					t.Errorf("IsAwaited = %t, want %t", got, c.awaited)
				}
			})
		})
	}
}

func (e event) record(table *Table, id peer.ID) {
	switch e.err {
	case nil:
		table.RecordConnect(id)
	case errInherits:
		table.recordConnOpenedAt(id, table.began.Add(-time.Second))
	case errDelivers:
		table.RecordDelivery(id)
	default:
		table.RecordFailure(id, e.err)
	}
}

func describeStep(s Step, began time.Time) string {
	switch {
	case s.Action == Wait:
		return fmt.Sprint("wait until ", s.Until.Sub(began))
	case s.Action == GiveUp && s.Reason != nil:
		return "give up"
	case s.Action == Dial:
		return "dial"
	}
	return fmt.Sprint(s)
}

func TestChangeOfNetworkEndsThePauseAndRenewsThePatience(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		moved := make(chan struct{})
		table := NewTable(func() <-chan struct{} { return moved })
		terms := Terms{Patience: 5 * time.Minute}
		table.RecordConnect("ann")
		table.RecordFailure("ann", errSilent)
		time.Sleep(299 * time.Second)
		table.RecordFailure("ann", errSilent)

		began := time.Now()
		time.AfterFunc(2*time.Second, func() { close(moved) })
		if err := table.AwaitTurn(t.Context(), "ann", terms, nil); err != nil || time.Since(began) != 2*time.Second {
			t.Errorf("AwaitTurn = %v after %s, want nil after 2 s", err, time.Since(began))
		}

		table.RecordFailure("ann", errSilent)
		if !table.IsAwaited("ann", terms) {
			t.Error("the device is given up after one dial on the new network")
		}
	})
}

// A device that has stopped before the command began is not awaited, however many connections to it still seem open.
func TestDeadConnectionsAreNoSignOfLife(t *testing.T) {
	const id = "ann"
	table := NewTable(nil)
	const open = 3 // one that has ended stays in the list for a moment
	for range open {
		table.recordConnCount(id, open)
		table.recordConnOpenedAt(id, table.began.Add(-time.Second))
		table.RecordFailure(id, errors.New("connection reset"))
		if state := table.Row(id).State; state != Untried {
			t.Fatalf("after the end of one of %d connections, its state is %v, want another dial", open, state)
		}
	}
}

// Ann has stopped sharing, has come back, and then loses her cable.
func TestGoodbyeIsForgottenAfterAReturn(t *testing.T) {
	now := time.Now()
	gone := Row{}.afterConnect(now).afterFailure(node.ErrGoodbye, now)
	if got := describeTrouble(gone); got != "has stopped sharing" {
		t.Errorf("after her goodbye, Ann %s", got)
	}
	if got := describeTrouble(gone.afterAnswer(now)); got != "does not respond" {
		t.Errorf("after her return, Ann %s", got)
	}
}
