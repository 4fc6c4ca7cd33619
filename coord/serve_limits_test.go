package coord

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/node"
)

func TestJoiningStrangersAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const strangers = 5
		w := newWorld(t, 1+strangers)
		g := w.createGroup(1)[0]
		to := peer.AddrInfo{ID: w.peers[0].n.ID()}
		join := wire.Opening{Group: g.ID(), Epoch: 1, Join: true}
		var streams []network.Stream
		refused := 0
		for _, p := range w.peers[1:] {
			for range wire.GroupPerPeer {
				s, _, err := wire.DialGroup(t.Context(), p.n, to, wire.GroupProtocol, join)
				switch {
				case err == nil:
					streams = append(streams, s)
				case isRefusal(err, RefusedStopped):
					refused++
				default:
					t.Fatal(err)
				}
			}
		}
		if len(streams) != wire.JoinersMax || refused != strangers*wire.GroupPerPeer-wire.JoinersMax {
			t.Errorf("%d streams of joiners were let in, want %d; %d were refused", len(streams), wire.JoinersMax, refused)
		}
		if _, err := streams[0].Write([]byte(strings.Repeat("x", wire.JoinMax+1))); err != nil {
			t.Fatal(err)
		}
		if _, err := streams[0].Read(make([]byte, 1)); err == nil {
			t.Error("a line that is too long was answered")
		}
		s, _, err := wire.DialGroup(t.Context(), w.peers[1].n, to, wire.GroupProtocol, join)
		if err != nil {
			t.Errorf("opening once another one has ended: %v", err)
		} else {
			streams = append(streams, s)
		}
		time.Sleep(wire.JoinerWait + time.Second) // they send nothing, so they are disconnected
		for i, s := range streams {
			if _, err := s.Read(make([]byte, 1)); err == nil {
				t.Fatalf("stream %d has not ended", i)
			}
		}
		w.join(1, AsReader)
	})
}

func TestSilentStrangersDoNotBlockMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const strangers = 70 // each may open 16 streams
		w := newWorld(t, 2+strangers)
		g := w.createGroup(1)[0]
		member := w.join(1, AsReader)
		var streams []network.Stream
		for _, p := range w.peers[2:] {
			for range wire.GroupPerPeer {
				s, err := p.n.Open(t.Context(), w.peers[0].n.ID(), wire.GroupProtocol, node.OpenOptions{})
				if err != nil {
					t.Fatal(err)
				}
				s.Write([]byte("{")) // nothing follows
				streams = append(streams, s)
			}
		}
		synctest.Wait()
		if n := len(w.peers[0].strangerOpenings); n != wire.OpeningsMax {
			t.Errorf("%d openings of strangers are under way, want %d", n, wire.OpeningsMax)
		}
		s, _, err := wire.DialGroup(t.Context(), w.peers[1].n, peer.AddrInfo{ID: w.peers[0].n.ID()}, wire.GroupProtocol, member.newStreamOpening())
		if err != nil {
			t.Fatalf("a member's stream while %d strangers open theirs: %v", len(streams), err)
		}
		s.Reset()
		for _, s := range streams { // the mock network has no deadlines
			s.Reset()
		}
		w.eventually("there is room again", func() bool { return len(w.peers[0].strangerOpenings) == 0 })
		w.pin(0, g.ID(), "a")
	})
}
