package nodetest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	kb "github.com/libp2p/go-libp2p-kbucket"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	mocknet "github.com/libp2p/go-libp2p/p2p/net/mock"
	mh "github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// farHost simulates a distant host that is not told immediately when a peer has left, because no packet comes
// back.
type farHost struct {
	host.Host
	left *sync.Map // by peer.ID
}

// youngest is the number of peers, at the end of the list, that have just joined.
const youngest = 5

// searchMax is the maximum duration of a search for a name.
const searchMax = 5 * time.Second

// dialMax is the duration of a dial to a peer that does not answer.
const dialMax = 5 * time.Second

// awaitDial returns an error after dialMax if p has left. libp2p's mock network would still connect to p.
func (h farHost) awaitDial(ctx context.Context, p peer.ID) error {
	if _, left := h.left.Load(p); !left {
		return nil
	}
	select {
	case <-time.After(dialMax):
		return errors.New("no answer")
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (h farHost) Connect(ctx context.Context, p peer.AddrInfo) error {
	if err := h.awaitDial(ctx, p.ID); err != nil {
		return err
	}
	return h.Host.Connect(ctx, p)
}

func (h farHost) NewStream(ctx context.Context, p peer.ID, protocols ...protocol.ID) (network.Stream, error) {
	if err := h.awaitDial(ctx, p); err != nil {
		return nil, err
	}
	return h.Host.NewStream(ctx, p, protocols...)
}

// crowd is a network whose peers join and leave. The first one is the bootstrap peer of the others.
type crowd struct {
	t     *testing.T
	net   mocknet.Mocknet
	boot  []peer.AddrInfo
	peers []*node.Node
	seen  int
	left  sync.Map // by peer.ID
	runs  sync.WaitGroup
}

// come adds a peer in a network of its own.
func (c *crowd) come() {
	h := newHost(c.t, c.net, fmt.Sprintf("%d.%d.0.1", 44+c.seen/250, c.seen%250+1))
	c.seen++
	config := node.Config{Host: farHost{h, &c.left}, NoMulticast: true, Bootstrap: c.boot}
	if c.boot == nil {
		config.Role = node.RoleHelper
		c.boot = []peer.AddrInfo{{ID: h.ID(), Addrs: h.Addrs()}}
	}
	n := newNode(c.t, config)
	for _, other := range c.peers {
		if _, err := c.net.LinkPeers(h.ID(), other.ID()); err != nil {
			c.t.Fatal(err)
		}
	}
	c.peers = append(c.peers, n)
	c.runs.Go(func() { n.Run(context.Background()) })
}

// leave removes a peer other than the bootstrap peer.
func (c *crowd) leave(i int) {
	n := c.peers[i]
	c.peers = slices.Delete(c.peers, i, i+1)
	c.left.Store(n.ID(), true)
	if err := n.Close(); err != nil {
		c.t.Error(err)
	}
}

// The twelve peers closest to a key leave at once. A dial to one of them takes as long as the search may take, so
// the lookup must ask the other peers at the same time.
func TestNameIsFoundAfterItsClosestPeersHaveLeft(t *testing.T) {
	testset.Simulation(t, "takes much processor time")
	synctest.Test(t, func(t *testing.T) {
		const size, gone = 30, 12
		c := &crowd{t: t, net: mocknet.New()}
		defer c.runs.Wait()
		defer func() {
			for _, n := range c.peers {
				n.Close()
			}
		}()
		for range size {
			c.come()
			time.Sleep(200 * time.Millisecond)
		}
		time.Sleep(time.Minute)
		k, err := mh.Sum([]byte("name"), mh.SHA2_256, -1)
		if err != nil {
			t.Fatal(err)
		}
		peers := map[peer.ID]*node.Node{}
		for _, n := range c.peers[1:] {
			peers[n.ID()] = n
		}
		closest := kb.SortClosestPeers(slices.Collect(maps.Keys(peers)), kb.ConvertKey(string(k)))
		sharer, asker := peers[closest[len(closest)-2]], peers[closest[len(closest)-1]] // 20 other peers store the record
		if sent, err := sharer.Provide(t.Context(), k, node.ReachAll); err != nil || sent == 0 {
			t.Fatalf("Provide = %d, %v", sent, err)
		}
		for _, p := range closest[:gone] {
			c.leave(slices.Index(c.peers, peers[p]))
		}
		if !finds(t, asker, k, sharer.ID()) {
			t.Error("the key is not found")
		}
	})
}

// finds reports whether a search of asker finds that sharer announces the key k.
func finds(t *testing.T, asker *node.Node, k mh.Multihash, sharer peer.ID) bool {
	ctx, cancel := context.WithTimeout(t.Context(), searchMax)
	defer cancel()
	for p := range asker.FindProviders(ctx, k) {
		if p.ID == sharer {
			return true
		}
	}
	return false
}

// A third of 45 peers leave at once, and most of the others are replaced one by one within five minutes. With
// TESTS=soak, a third of 150 peers is replaced. All peers must still find what the remaining ones announced
// before.
func TestNamesAreFoundDuringChurn(t *testing.T) {
	testset.Simulation(t, "simulates 45 peers")
	if testing.Short() {
		t.Skip("45 peers")
	}
	size := 45
	gone := 15
	replaced := 18
	if testset.Soak() {
		size = 150
		gone = 0
		replaced = 50
	}
	synctest.Test(t, func(t *testing.T) {
		rng := rand.New(rand.NewPCG(5, uint64(size)))
		c := &crowd{t: t, net: mocknet.New()}
		defer c.runs.Wait()
		for range size {
			c.come()
			time.Sleep(200 * time.Millisecond)
		}
		defer func() {
			for _, n := range c.peers {
				n.Close()
			}
		}()
		time.Sleep(time.Minute)
		sharers := c.peers[1 : 1+size/5]
		keys := map[string]peer.ID{}
		for i := range 200 {
			k, err := mh.Sum([]byte{byte(i)}, mh.SHA2_256, -1)
			if err != nil {
				t.Fatal(err)
			}
			s := sharers[i%len(sharers)]
			if sent, err := s.Provide(t.Context(), k, node.ReachAll); err != nil || sent == 0 {
				t.Fatalf("Provide = %d, %v", sent, err)
			}
			if err := s.KeepProviding(k); err != nil { // repeats the announcement when many peers are new
				t.Fatal(err)
			}
			keys[string(k)] = s.ID()
		}
		// anyone returns the index of a random peer that shares nothing. It excludes peers that have just
		// joined, because kad-dht's sweep takes some seconds to start and can't be closed before that on a
		// fake clock.
		anyone := func() int { return 1 + len(sharers) + rng.IntN(len(c.peers)-1-len(sharers)-youngest) }
		for range gone {
			c.leave(anyone())
		}
		for range replaced {
			c.leave(anyone())
			c.come()
			time.Sleep(5 * time.Minute / time.Duration(replaced))
		}
		missed := 0
		for k, sharer := range keys {
			if !finds(t, c.peers[anyone()], mh.Multihash(k), sharer) {
				missed++
			}
		}
		time.Sleep(time.Minute) // see anyone
		if missed > 0 {
			t.Errorf("%d of %d keys are not found", missed, len(keys))
		}
	})
}
