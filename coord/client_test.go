package coord

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/node"
)

// TestHangingMemberDelaysClientsByASecond makes a client first ask a member that accepts streams and never
// answers, like a stopped process.
func TestHangingMemberDelaysClientsByASecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3)
		g := w.createGroup(1)[0]
		if err := w.peers[0].Client(g.ID()).Grant(t.Context(), w.peers[2].n.ID(), RoleReader); err != nil {
			t.Fatal(err)
		}
		hung := w.peers[1].n
		hung.Handle(wire.GroupProtocol, node.HandlerConfig{}, func(ctx context.Context, _ network.Stream) error {
			<-ctx.Done()
			return nil
		})
		client := w.peers[2].Client(g.ID(), peer.AddrInfo{ID: hung.ID()}, peer.AddrInfo{ID: w.peers[0].n.ID()})
		for _, atMost := range []time.Duration{2 * time.Second, 100 * time.Millisecond} {
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
			began := time.Now()
			_, _, err := client.Resolve(ctx, "x", ReadOptions{})
			cancel()
			if took := time.Since(began); !errors.Is(err, ErrNotFound) || took > atMost {
				t.Errorf("Resolve = %v after %v, want %v within %v", err, took, ErrNotFound, atMost)
			}
		}
	})
}

// TestNewMemberIsAnsweredImmediately reads from a new member's own state, which must already contain that
// member.
func TestNewMemberIsAnsweredImmediately(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 2)
		g := w.createGroup(1)[0]
		w.join(1, AsReader)
		list, fresh, err := w.peers[1].Client(g.ID()).Members(t.Context(), ReadOptions{Stale: true})
		if err != nil || len(list) != 2 || !fresh.Stale {
			t.Errorf("Members of who has just joined = %v, %+v, %v; want both, of its own state", list, fresh, err)
		}
	})
}

// TestOutdatedMemberDeniesNobody uses a member that is missing in its own state. Then clients have to ask
// other members.
func TestOutdatedMemberDeniesNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newWorld(t, 1).createGroup(1)[0]
		who := requestOrigin{peer: stranger}
		if err := (server{g}).checkMayRead(pinset.New(), who); !errors.Is(err, ErrStopped) {
			t.Errorf("a member that is behind answers %v, want %v", err, ErrStopped)
		}
		n, err := g.activeNode()
		if err != nil {
			t.Fatal(err)
		}
		n.FSM.View(func(s *pinset.State) { err = server{g}.checkMayRead(s, who) })
		if !wire.IsAnswer(err) {
			t.Errorf("a member that is up to date answers %v, want that it is denied", err)
		}
	})
}
