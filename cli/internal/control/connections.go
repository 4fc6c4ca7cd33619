package control

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/node"
)

// Conn is one line of GET /peers: a connection to another peer.
type Conn struct {
	Peer    peer.ID   `json:"peer"`
	Addr    string    `json:"addr"`    // address of the other peer
	Via     node.Via  `json:"via"`     // kind of connection
	Inbound bool      `json:"inbound"` // true: the other peer has opened the connection
	Agent   string    `json:"agent"`   // name and version of the other peer's program; untrusted text: escape it before showing
	Streams int       `json:"streams"` // number of open streams in the connection
	Opened  time.Time `json:"opened"`  // time at which the connection was opened

	Mismatch string `json:"mismatch,omitempty"` // why the other peer is not in the same network, for example "has another network key"
	Relay    bool   `json:"relay,omitempty"`    // true: the other peer is a bootstrap peer, or another relay
}

// connectionServer connects this peer to the configured peers and to the public IPFS network, and lists its connections.
// It owns the time at which the peer has joined.
type connectionServer struct {
	node  *node.Node
	peers []peer.AddrInfo // see Config.Peers

	joined atomic.Pointer[time.Time] // when this peer started, or joined the public IPFS network later
}

func newConnectionServer(cfg Config, started time.Time) *connectionServer {
	s := &connectionServer{node: cfg.Node, peers: cfg.Peers}
	s.joined.Store(&started)
	return s
}

func (s *connectionServer) routes() []api.Route {
	return []api.Route{
		api.On("GET", pathPeers, api.Lists(s.listPeers)).Listing("peers", ""),
	}
}

func (s *connectionServer) listPeers(r *http.Request) (lines []*Conn, _ error) {
	if api.QueryFlag(r, "wait") {
		s.dialPeersAndAwaitDHT(r.Context())
	}
	for _, c := range s.node.Conns() {
		lines = append(lines, &Conn{Peer: c.Peer, Addr: c.Addr.String(), Via: c.Via, Inbound: c.Inbound,
			Agent: c.UserAgent, Streams: c.Streams, Opened: c.Opened.UTC(), Mismatch: string(c.Mismatch), Relay: c.IsRelay})
	}
	return lines, nil
}

// waitMax limits how long dialPeersAndAwaitDHT waits.
const waitMax = 5 * time.Second

// dialPeersAndAwaitDHT waits until this peer is connected to the configured peers and to the DHT, as far as possible.
// It is for peers that have just started.
func (s *connectionServer) dialPeersAndAwaitDHT(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, waitMax)
	defer cancel()
	var wg sync.WaitGroup
	wg.Go(func() { s.dialPeers(ctx, s.peers) })
	s.node.WaitDHT(ctx)
	wg.Wait()
}

// dialPeers connects to peers, and waits at most for waitMax.
func (s *connectionServer) dialPeers(ctx context.Context, peers []peer.AddrInfo) {
	ctx, cancel := context.WithTimeout(ctx, waitMax)
	defer cancel()
	var wg sync.WaitGroup
	for _, p := range peers {
		wg.Go(func() { s.node.Connect(ctx, p) }) // the callers see by the connections whether it was successful
	}
	wg.Wait()
}

// joinIPFS calls use, which makes the node a client of the public IPFS network.
func (s *connectionServer) joinIPFS(ctx context.Context, use func(context.Context) error) error {
	if !s.node.HasIPFS() {
		s.joined.Store(new(time.Now()))
	}
	err := use(ctx)
	if errors.Is(err, node.ErrNoDHT) {
		return errNoDHT
	}
	return err
}

// connectTime is how long a peer may need to find the servers of a DHT, and a relay.
const connectTime = time.Minute

// isConnecting reports whether this peer has joined less than connectTime ago.
func (s *connectionServer) isConnecting() bool { return time.Since(*s.joined.Load()) < connectTime }
