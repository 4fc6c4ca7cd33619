package coord

import (
	"context"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftlog"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

const (
	slowBytesPerSecond = 8000
	slowPacket         = 1400
	slowLatency        = 100 * time.Millisecond
)

// slowNet adds to the mock network what that lacks: deadlines, one queue for all streams to a slow peer, and peers
// that fail without closing their streams.
type slowNet struct {
	mu      sync.Mutex
	slow    peer.ID
	dead    peer.ID
	freeAt  time.Time // when the queue to the slow peer is empty
	sent    int       // bytes to the slow peer
	streams []*slowStream
}

func (n *slowNet) locked(do func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	do()
}

type slowOpener struct {
	wire.Opener
	net *slowNet
}

func (o slowOpener) OpenAtOnce(ctx context.Context, to peer.AddrInfo, proto protocol.ID) (network.Stream, error) {
	inner, err := o.Opener.OpenAtOnce(ctx, to, proto)
	if err != nil {
		return nil, err
	}

	answers, feed := net.Pipe()
	s := &slowStream{Stream: inner, net: o.net, answers: answers, packets: make(chan packet, 1024), ended: make(chan struct{})}
	o.net.locked(func() { o.net.streams = append(o.net.streams, s) })

	go s.deliverPackets()
	go func() {
		io.Copy(feed, inner)
		feed.Close()
	}()
	return s, nil
}

type packet struct {
	data    []byte
	arrives time.Time
}

type slowStream struct {
	network.Stream
	net     *slowNet
	answers net.Conn
	packets chan packet
	ended   chan struct{}
	endOnce sync.Once
	sent    int // guarded by net.mu
}

func (s *slowStream) Read(b []byte) (int, error)        { return s.answers.Read(b) }
func (s *slowStream) SetDeadline(t time.Time) error     { return s.SetReadDeadline(t) }
func (s *slowStream) SetReadDeadline(t time.Time) error { return s.answers.SetReadDeadline(t) }

func (s *slowStream) Write(b []byte) (int, error) {
	for data := range slices.Chunk(slices.Clone(b), slowPacket) {
		select {
		case s.packets <- packet{data, s.queueBytes(len(data))}:
		case <-s.ended:
			return 0, network.ErrReset
		}
	}
	return len(b), nil
}

func (s *slowStream) queueBytes(count int) (arrives time.Time) {
	n := s.net
	n.mu.Lock()
	defer n.mu.Unlock()
	if s.Conn().RemotePeer() != n.slow {
		return time.Now()
	}

	s.sent += count
	n.sent += count
	wait := max(time.Until(n.freeAt), 0)
	n.freeAt = time.Now().Add(wait + time.Duration(count)*time.Second/slowBytesPerSecond)
	return n.freeAt.Add(slowLatency)
}

func (s *slowStream) deliverPackets() {
	for {
		select {
		case p := <-s.packets:
			select {
			case <-time.After(time.Until(p.arrives)):
			case <-s.ended:
				return
			}
			if !s.hasDeadEnd() {
				s.Stream.Write(p.data)
			}
		case <-s.ended:
			return
		}
	}
}

func (s *slowStream) hasDeadEnd() (is bool) {
	s.net.locked(func() { is = s.net.dead == s.Conn().RemotePeer() || s.net.dead == s.Conn().LocalPeer() })
	return is
}

func (s *slowStream) Reset() error {
	s.endOnce.Do(func() { close(s.ended) })
	s.answers.Close()
	if s.hasDeadEnd() {
		return nil
	}
	return s.Stream.Reset()
}

// slowGroup is a group of three in which one member has missed many pins, and will return at 64 kbit/s.
type slowGroup struct {
	*world
	line                *slowNet
	groups              []*Group
	first, slow, second int // first leads
}

func newSlowGroup(t *testing.T, pins int, needsSnapshot bool) *slowGroup {
	g := &slowGroup{line: new(slowNet)}
	t.Cleanup(func() { // after the peers have stopped
		for _, s := range g.line.streams {
			s.Reset()
			s.Stream.Reset()
		}
	})
	g.world = newWorldOf(t, 3, func(_ int, p *testPeer) {
		p.prepare = func(c *Coord) {
			c.links.Node = slowOpener{p.n, g.line}
			if needsSnapshot {
				c.sim.snapshotThreshold = 10
				c.sim.trailingLogs = 1
				c.sim.raftlog = raftlog.Config{SegmentSize: 16 << 10}
			}
		}
	})

	g.groups = g.createGroup(3)
	g.first = g.leader(g.groups)
	g.slow = (g.first + 1) % 3
	g.second = (g.first + 2) % 3
	g.pin(g.first, g.groups[0].ID(), "old")
	g.eventually("all have the first pin", func() bool { return g.hashesAgree(g.groups) })
	time.Sleep(5 * time.Second) // the commit index is on disk

	g.peers[g.slow].crash(t)
	client := g.peers[g.first].Client(g.groups[0].ID())
	names := make([]string, pins)
	for i := range names {
		names[i] = fmt.Sprintf("%0100d", i)
	}
	forEachConcurrently(names, 32, func(name string) {
		if _, err := client.Pin(t.Context(), pinOf(name)); err != nil {
			t.Error(err)
		}
	})
	time.Sleep(15 * time.Second) // the others have taken their snapshots

	if needsSnapshot {
		g.changeLeader()             // the first one has a message with entries ready for the absent member
		time.Sleep(10 * time.Second) // its last attempt to reach that member has ended
	}
	return g
}

func (g *slowGroup) changeLeader() {
	n, err := g.groups[g.first].activeNode()
	if err == nil {
		err = n.TransferLeadership(g.t.Context())
	}
	if err != nil {
		g.t.Fatal(err)
	}

	g.first, g.second = g.second, g.first
	g.eventually("the other member leads", func() bool { return g.leader(g.groups) == g.first })
}

func (g *slowGroup) startSlowMember() {
	g.line.locked(func() { g.line.slow = g.peers[g.slow].n.ID() })
	g.peers[g.slow].start(g.t)
	g.groups[g.slow] = g.peers[g.slow].Groups()[0]
}

// awaitLongMessage returns a stream that has begun to carry a long message to the slow member.
func (g *slowGroup) awaitLongMessage() (found *slowStream) {
	g.eventually("a long message is under way", func() bool {
		g.line.locked(func() {
			if i := slices.IndexFunc(g.line.streams, func(s *slowStream) bool { return s.sent > 24<<10 }); i >= 0 {
				found = g.line.streams[i]
			}
		})
		return found != nil
	})
	return found
}

func TestMemberCatchesUpAt64Kbit(t *testing.T) {
	testset.Slow(t)
	for name, c := range map[string]struct {
		needsSnapshot, makesQuorum bool
	}{
		"entries":                        {},
		"snapshot":                       {needsSnapshot: true},
		"entries, needed for the quorum": {makesQuorum: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				g := newSlowGroup(t, 300, c.needsSnapshot)
				leader, err := g.groups[g.first].activeNode()
				if err != nil {
					t.Fatal(err)
				}
				term := leader.Term()

				began := time.Now()
				g.startSlowMember()
				g.awaitLongMessage()
				if c.makesQuorum {
					g.peers[g.second].crash(t)
				}

				slow, err := g.groups[g.slow].activeNode()
				if err != nil {
					t.Fatal(err)
				}
				g.eventually("it knows that it is catching up", func() bool {
					own, _, err := g.peers[g.slow].Client(g.groups[0].ID()).Status(t.Context())
					return err == nil && own.CatchingUp
				})

				store := g.stores.store(g.peers[g.slow].n.ID())
				countDownloads := func() int {
					store.mu.Lock()
					defer store.mu.Unlock()
					return store.attempts
				}
				downloads := countDownloads()

				var silence time.Duration
				g.eventually("the slow member has caught up", func() bool {
					silence = max(silence, slow.Age())
					return g.hashesAgree([]*Group{g.groups[g.first], g.groups[g.slow]})
				})

				took := time.Since(began)
				g.line.locked(func() { t.Logf("%d bytes in %s; longest silence %s", g.line.sent, took, silence) })
				if took > 30*time.Second {
					t.Errorf("caught up in %s, want at most 30s, in which nothing can be sent twice", took)
				}
				if silence >= 1500*time.Millisecond {
					t.Errorf("the slow member heard no heartbeat for %s, so it lost its leader", silence)
				}
				if more := countDownloads() - downloads; more > 0 {
					t.Errorf("%d downloads competed with the log", more)
				}
				if !leader.Leads() || leader.Term() != term {
					t.Errorf("the leader of term %d was deposed", term)
				}
				g.eventually("the downloads begin", func() bool { return countDownloads() > downloads })
			})
		})
	}
}

func TestLeaderThatDiesDuringASnapshotIsReplaced(t *testing.T) {
	testset.Slow(t)
	synctest.Test(t, func(t *testing.T) {
		g := newSlowGroup(t, 300, true)
		g.startSlowMember()
		g.awaitLongMessage()

		died := time.Now()
		g.line.locked(func() { g.line.dead = g.peers[g.first].n.ID() })
		living := []*Group{g.groups[g.slow], g.groups[g.second]}
		g.eventually("another member leads", func() bool { return g.leader(living) >= 0 })

		// Only the member that is up to date can win, and its first attempt may come before the slow one misses the leader.
		took := time.Since(died)
		t.Logf("replaced after %s", took)
		if took > 9*time.Second {
			t.Errorf("the leader was replaced after %s, want at most three attempts", took)
		}
		g.eventually("the slow member has caught up", func() bool { return g.hashesAgree(living) })
	})
}

func TestFormerLeaderEndsItsSnapshot(t *testing.T) {
	testset.Slow(t)
	synctest.Test(t, func(t *testing.T) {
		g := newSlowGroup(t, 300, true)
		g.startSlowMember()
		s := g.awaitLongMessage()

		g.changeLeader()
		select {
		case <-s.ended:
		case <-time.After(3 * time.Second):
			t.Error("the former leader still sends its snapshot")
		}
		g.eventually("the slow member has caught up", func() bool { return g.hashesAgree(g.groups) })
	})
}

func TestMemberThatDiesDuringASnapshotHoldsNoStream(t *testing.T) {
	testset.Slow(t)
	synctest.Test(t, func(t *testing.T) {
		g := newSlowGroup(t, 300, true)
		g.startSlowMember()
		s := g.awaitLongMessage()

		g.line.locked(func() { g.line.dead = g.peers[g.slow].n.ID() })
		select {
		case <-s.ended:
		case <-time.After(35 * time.Second):
			t.Error("the leader still holds the snapshot's stream")
		}
	})
}
