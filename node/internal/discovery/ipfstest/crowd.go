package ipfstest

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	randv2 "math/rand/v2"
	"testing"
	"time"

	dht "github.com/libp2p/go-libp2p-kad-dht"
	kb "github.com/libp2p/go-libp2p-kbucket"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/event"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/peerstore"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/libp2p/go-libp2p/p2p/host/eventbus"
	"github.com/libp2p/go-libp2p/p2p/host/peerstore/pstoremem"
	mocknet "github.com/libp2p/go-libp2p/p2p/net/mock"
	ma "github.com/multiformats/go-multiaddr"
)

const (
	// A round trip to each server takes between rttMin and rttMax.
	rttMin = 50 * time.Millisecond
	rttMax = 300 * time.Millisecond
	// dialTrips is how many round trips a new connection takes: TCP, TLS and the choice of a muxer.
	dialTrips = 3
	// dialMax is how long a dial to an unreachable server takes, as in package node.
	dialMax = 5 * time.Second
	// Of 30 servers, 10 can't be reached, and 2 give wrong answers.
	goneOf30, wrongOf30 = 10, 2
	bucketSize          = 20

	kadProtocol protocol.ID = "/ipfs/kad/1.0.0"
)

// Crowd is a simulated IPFS network in virtual time. Its servers run kad-dht on libp2p's mock network. They have complete
// routing tables from the beginning, which also contain the unreachable servers.
type Crowd struct {
	t       testing.TB
	net     mocknet.Mocknet
	rng     *randv2.Rand
	servers []peer.ID
	addrs   peerstore.Peerstore
	gone    map[peer.ID]bool
	tables  []*dht.IpfsDHT // nil for an unreachable server
	clients []peer.ID
}

// NewCrowd starts a simulated network with this number of servers. Call it in synctest.Test, and Close before the test
// ends.
func NewCrowd(t testing.TB, count int, seed uint64) *Crowd {
	t.Helper()
	book, err := pstoremem.NewPeerstore()
	if err != nil {
		t.Fatal(err)
	}
	c := &Crowd{t: t, net: mocknet.New(), rng: randv2.New(randv2.NewPCG(seed, 0)), addrs: book, gone: map[peer.ID]bool{}}
	for i := range count {
		key, _, err := crypto.GenerateEd25519Key(rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		id, err := peer.IDFromPrivateKey(key)
		if err != nil {
			t.Fatal(err)
		}
		book.AddPrivKey(id, key)
		book.AddPubKey(id, key.GetPublic())
		book.AddAddr(id, ma.StringCast(fmt.Sprintf("/ip4/%d.%d.0.1/tcp/4001", 44+i/250, i%250)), peerstore.PermanentAddrTTL)
		c.servers = append(c.servers, id)
		c.gone[id] = i%30 < goneOf30
		if c.gone[id] {
			c.tables = append(c.tables, nil)
			continue
		}
		h, err := c.net.AddPeerWithPeerstore(id, book)
		if err != nil {
			t.Fatal(err)
		}
		d, err := dht.New(h, dht.ProtocolPrefix("/ipfs"), dht.Mode(dht.ModeServer), dht.DisableAutoRefresh())
		if err != nil {
			t.Fatal(err)
		}
		c.tables = append(c.tables, d)
		if i%30 >= 30-wrongOf30 {
			h.SetStreamHandler(kadProtocol, []network.StreamHandler{answerNothing, answerNonsense}[i%wrongOf30])
		}
	}
	c.fillRoutingTables()
	return c
}

// answerNothing reads requests, and never answers.
func answerNothing(s network.Stream) {
	defer s.Reset()
	io.Copy(io.Discard, s)
}

func answerNonsense(s network.Stream) {
	defer s.Reset()
	s.Read(make([]byte, 1))
	s.Write([]byte("\x05wrong"))
	io.Copy(io.Discard, s)
}

// fillRoutingTables gives each server up to bucketSize random peers at each distance.
func (c *Crowd) fillRoutingTables() {
	places := make([]kb.ID, len(c.servers))
	for i, p := range c.servers {
		places[i] = kb.ConvertPeerID(p)
	}
	for i, d := range c.tables {
		if d == nil {
			continue
		}
		var known [256]int
		for _, j := range c.rng.Perm(len(places)) {
			if j == i {
				continue
			}
			at := kb.CommonPrefixLen(places[i], places[j])
			known[at]++
			if known[at] <= bucketSize {
				d.RoutingTable().TryAddPeer(c.servers[j], false, false)
			}
		}
	}
}

// Entries returns reachable servers as bootstrap peers.
func (c *Crowd) Entries() (entries []peer.AddrInfo) {
	for i := 0; len(entries) < 5; i++ {
		if !c.gone[c.servers[i]] {
			entries = append(entries, c.addrs.PeerInfo(c.servers[i]))
		}
	}
	return entries
}

// Join returns the host of a new client. It learns after the time reachable that others can dial it, as if it needed
// that time to get the address of a relay. The caller closes the host.
func (c *Crowd) Join(reachable time.Duration) host.Host {
	c.t.Helper()
	key, _, err := crypto.GenerateEd25519Key(rand.Reader)
	if err != nil {
		c.t.Fatal(err)
	}
	h, err := c.net.AddPeer(key, ma.StringCast(fmt.Sprintf("/ip4/90.%d.%d.1/tcp/4001", len(c.clients)/250, len(c.clients)%250)))
	if err != nil {
		c.t.Fatal(err)
	}
	for _, p := range append(c.clients, c.servers...) {
		if c.gone[p] {
			continue
		}
		l, err := c.net.LinkPeers(h.ID(), p)
		if err != nil {
			c.t.Fatal(err)
		}
		rtt := rttMin + time.Duration(c.rng.Int64N(int64(rttMax-rttMin)))
		l.SetOptions(mocknet.LinkOptions{Latency: rtt / 2})
	}
	c.clients = append(c.clients, h.ID())
	reach, err := h.EventBus().Emitter(new(event.EvtLocalReachabilityChanged), eventbus.Stateful)
	if err != nil {
		c.t.Fatal(err)
	}
	time.AfterFunc(reachable, func() {
		reach.Emit(event.EvtLocalReachabilityChanged{Reachability: network.ReachabilityPublic})
		reach.Close()
	})
	return farHost{h, farNetwork{h.Network(), c}}
}

// Close stops all servers.
func (c *Crowd) Close() {
	for _, d := range c.tables {
		if d != nil {
			d.Close()
		}
	}
	c.net.Close()
}

// farHost is a host whose dials take as long as over the internet. On libp2p's mock network they take no time.
type farHost struct {
	host.Host
	net farNetwork
}

func (h farHost) Network() network.Network { return h.net }

func (h farHost) Connect(ctx context.Context, p peer.AddrInfo) error {
	if err := h.net.awaitDial(ctx, p.ID); err != nil {
		return err
	}
	return h.Host.Connect(ctx, p)
}

func (h farHost) NewStream(ctx context.Context, p peer.ID, protocols ...protocol.ID) (network.Stream, error) {
	if err := h.net.awaitDial(ctx, p); err != nil {
		return nil, err
	}
	return h.Host.NewStream(ctx, p, protocols...)
}

type farNetwork struct {
	network.Network
	crowd *Crowd
}

func (n farNetwork) DialPeer(ctx context.Context, p peer.ID) (network.Conn, error) {
	if err := n.awaitDial(ctx, p); err != nil {
		return nil, err
	}
	return n.Network.DialPeer(ctx, p)
}

// awaitDial waits as long as a dial to p takes. It returns an error if p can't be reached.
func (n farNetwork) awaitDial(ctx context.Context, p peer.ID) error {
	if n.Connectedness(p) == network.Connected {
		return nil
	}
	wait := dialMax
	if !n.crowd.gone[p] {
		for _, l := range n.crowd.net.LinksBetweenPeers(n.LocalPeer(), p) {
			wait = 2 * dialTrips * l.Options().Latency
		}
	}
	select {
	case <-time.After(wait):
	case <-ctx.Done():
		return ctx.Err()
	}
	if wait == dialMax {
		return errors.New("no answer")
	}
	return nil
}
