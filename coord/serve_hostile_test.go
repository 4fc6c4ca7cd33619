package coord

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftnode"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
)

// hostile stops a peer's Coord and returns its host, so that a test can send other messages.
func (w *world) hostile(i int) host.Host {
	w.t.Helper()
	w.peers[i].crash(w.t)
	return w.net.Host(w.peers[i].n.ID())
}

// refuseAll answers all openings with the same admission.
func refuseAll(h host.Host, a wire.Admission) {
	for _, proto := range []protocol.ID{wire.GroupProtocol, wire.RaftProtocol} {
		h.SetStreamHandler(proto, func(s network.Stream) {
			wire.Admit(s, func(wire.Opening) wire.Admission { return a })
			s.Close()
		})
	}
}

func TestOnlyVotersAreBelievedAboutRemoval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 5)
		groups := w.createGroup(3)
		w.join(3, AsStorage)
		w.eventually("the learner is in the configuration", func() bool {
			n, err := groups[0].activeNode()
			return err == nil && len(n.Servers()) == 4
		})
		removed := wire.Admission{Error: RefusedRemoved, By: w.peers[0].selfPeer(), Index: 1 << 50, Epoch: 1, Message: "you are out"}
		stranger := w.hostile(4)
		for _, h := range []host.Host{stranger, w.hostile(3)} {
			refuseAll(h, removed)
		}
		for _, p := range w.peers[:3] { // makes them contact the stranger
			wire.DialGroup(t.Context(), w.peers[4].n, peer.AddrInfo{ID: p.n.ID()}, wire.GroupProtocol, wire.Opening{Group: groups[0].ID(), Epoch: 99})
		}
		time.Sleep(time.Minute)
		for i, g := range groups {
			if err := g.groupFile().WhyInactive(); err != nil {
				t.Errorf("member %d: %v", i, err)
			}
		}
		w.pin(0, groups[0].ID(), "a")
	})
}

func TestLearnerIsRefusedInRaft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 4)
		groups := w.createGroup(3)
		learner := w.join(3, AsReader)
		w.eventually("it has caught up", func() bool { return w.hashesAgree([]*Group{groups[0], learner}) })
		o := learner.newStreamOpening()
		h := w.hostile(3)
		for _, p := range w.peers[:3] {
			_, _, err := wire.DialGroup(t.Context(), w.peers[3].n, peer.AddrInfo{ID: p.n.ID()}, wire.RaftProtocol, o)
			if !isRefusal(err, RefusedLearner) {
				t.Errorf("a learner's Raft stream: %v, want that it is refused", err)
			}
		}

		// Its messages must not make a leader step down.
		lead := w.leader(groups)
		n, err := groups[lead].activeNode()
		if err != nil {
			t.Fatal(err)
		}
		term := n.Term()
		trans := raftnode.NewStreams(w.peers[3].n.ID(), raftnode.RPCTimeout, slog.New(slog.DiscardHandler), nil) // it does not dial
		trans.SetHeartbeatHandler(nil)
		var answered atomic.Int32
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan struct{})
		defer func() {
			cancel()
			<-ended
			h.RemoveStreamHandler(wire.RaftProtocol)
			trans.Close()
		}()
		go func() {
			defer close(ended)
			for {
				select {
				case rpc := <-trans.Consumer():
					answered.Add(1)
					rpc.Respond(&raft.AppendEntriesResponse{Term: 1 << 40, LastLog: 1}, nil)
				case <-ctx.Done():
					return
				}
			}
		}()
		h.SetStreamHandler(wire.RaftProtocol, func(s network.Stream) {
			if _, _, err := wire.Admit(s, func(o wire.Opening) wire.Admission { return wire.Admission{OK: true, Epoch: 1} }); err == nil {
				trans.Serve(ctx, s)
			}
		})
		w.eventually("it is asked", func() bool { return answered.Load() > 10 })
		w.pin(0, groups[0].ID(), "a")
		for range 20 {
			if _, _, err := w.peers[lead].Client(groups[0].ID()).Members(t.Context(), ReadOptions{}); err != nil {
				t.Error(err)
			}
			time.Sleep(time.Second)
		}
		if !n.Leads() || n.Term() != term {
			t.Errorf("the leader of term %d leads: %v, in term %d", term, n.Leads(), n.Term())
		}
	})
}

func TestStrangersCannotKeepMemberBusyWithEpochs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const strangers = 10
		w := newWorld(t, 1+strangers)
		g := w.createGroup(1)[0]
		dialled := 0
		for i := 1; i <= strangers; i++ {
			h := w.hostile(i)
			h.SetStreamHandler(wire.GroupProtocol, func(s network.Stream) { dialled++; <-t.Context().Done(); s.Reset() })
			defer h.RemoveStreamHandler(wire.GroupProtocol)
		}
		start := time.Now()
		for time.Since(start) < time.Minute {
			for _, p := range w.peers[1:] {
				wire.DialGroup(t.Context(), p.n, peer.AddrInfo{ID: w.peers[0].n.ID()}, wire.GroupProtocol, wire.Opening{Group: g.ID(), Epoch: 99})
			}
			time.Sleep(time.Second)
		}
		if dialled == 0 || dialled > 3 {
			t.Errorf("%d strangers were looked at within a minute, want one each %s", dialled, greetStranger)
		}
	})
}

func TestRefusalTextIsTruncated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 2)
		h := w.hostile(1)
		refuseAll(h, wire.Admission{Error: Refusal(strings.Repeat("w", 1000)), Message: strings.Repeat("m", 100_000)})
		_, _, err := wire.DialGroup(t.Context(), w.peers[0].n, peer.AddrInfo{ID: h.ID()}, wire.GroupProtocol, wire.Opening{})
		var r *RefusedError
		if !errors.As(err, &r) || len(r.Why) > wire.WhyMax || len(r.Message) > wire.MessageMax {
			t.Errorf("refusal: %v", err)
		}
	})
}

func TestGroupNameIsValidated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1)
		for _, name := range []string{"\x1b[2J", "a\u202eb", "a\nb", strings.Repeat("ab", 32), "a/b", "", ".", ".."} {
			if err := w.peers[0].checkNewGroupName(name, GroupID{}); !errors.Is(err, ErrInvalid) {
				t.Errorf("a group may be called %q", name)
			}
		}
		if err := w.peers[0].checkNewGroupName("Büro 2", GroupID{}); err != nil {
			t.Error(err)
		}
	})
}

func TestOutdatedMemberAsksAboutNewVoter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 6)
		groups := w.createGroup(3)
		w.peers[2].crash(t) // it receives no changes from now on
		late := w.join(3, AsVoter)
		w.join(4, AsVoter)
		reader := w.join(5, AsReader)
		w.eventually("five vote", func() bool { return len(w.voters(groups[0])) == 5 })
		lead := w.leader([]*Group{groups[0], groups[1]})
		if lead < 0 {
			t.Fatal("one of the first two should lead")
		}
		for _, i := range []int{lead, 3, 4, 5} {
			w.link(2, i, false) // so that no other member can inform it
		}
		w.peers[2].start(t)
		g := w.groupOf(2)
		admitted := func(other *Group, p peer.ID) bool { return server{g}.admitRaftStream(p, other.newStreamOpening()).OK }
		w.eventually("it takes Raft's streams of one that votes", func() bool { return admitted(late, w.peers[3].n.ID()) })
		start := time.Now()
		for time.Since(start) < 10*time.Second {
			if admitted(reader, w.peers[5].n.ID()) {
				t.Fatal("it takes Raft's streams of one that does not vote")
			}
			time.Sleep(100 * time.Millisecond)
		}
		if _, known := g.stateMember(w.peers[3].selfPeer()); known {
			t.Error("it has heard of it otherwise: the test shows nothing")
		}
	})
}

func (g *Group) stateMember(p Peer) (x pinset.Member, known bool) {
	if n, err := g.activeNode(); err == nil {
		n.FSM.View(func(s *pinset.State) { x, known = s.Member(p) })
	}
	return x, known
}
