package membership

import (
	"errors"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/libp2p/go-libp2p/p2p/protocol/autonatv2"
	circuit "github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/proto"
	"github.com/libp2p/go-libp2p/p2p/protocol/identify"
	"github.com/libp2p/go-libp2p/p2p/protocol/ping"
)

// ErrOutsider is the error of a stream that only members may use.
var ErrOutsider = errors.New("the device does not belong to this closed network")

// harmlessProtocols are open to outsiders in both directions, because they reveal only the machine at the other end.
var harmlessProtocols = []protocol.ID{
	Protocol,
	ping.ID,
	identify.ID,                // see guardIdentify
	autonatv2.DialBackProtocol, // the test of reachability calls back with a temporary identity
	"/libp2p/dcutr",            // hole punching
}

// AdmitOutsiders allows streams with outsiders, in both directions, for protocols that check themselves what a peer may get.
func (g *Gate) AdmitOutsiders(protos ...protocol.ID) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, proto := range protos {
		g.admitted[proto] = true
	}
}

// AdmitsOutsiders reports whether outsiders may use a protocol.
func (g *Gate) AdmitsOutsiders(proto protocol.ID) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.admitted[proto]
}

// AllowsCaller reports whether p may use a protocol over a connection that libp2p does not know. It may wait for the handshake.
func (g *Gate) AllowsCaller(p peer.ID, proto protocol.ID) bool {
	return g.allowsStream(p, network.DirInbound, proto)
}

// allowsStream reports whether a stream with p may use a protocol. It may wait for the handshake.
func (g *Gate) allowsStream(p peer.ID, dir network.Direction, proto protocol.ID) bool {
	switch {
	case g.AdmitsOutsiders(proto), dir == network.DirOutbound && proto == circuit.ProtoIDv2Hop: // an outsider's link may name its relay
		return true
	case dir == network.DirOutbound && proto == identify.IDPush: // waiting would delay the updates for other peers
		return g.Standing(p) == Member
	}
	return g.IsMember(p)
}

// GuardStreams returns a resource manager that refuses the streams which outsiders must not have. libp2p reports the
// protocol of every stream to its resource manager before the stream is used, so no service can bypass the gate.
func (g *Gate) GuardStreams(resources network.ResourceManager) network.ResourceManager {
	return guardedResources{resources, g}
}

type guardedResources struct {
	network.ResourceManager
	gate *Gate
}

func (r guardedResources) OpenStream(p peer.ID, dir network.Direction) (network.StreamManagementScope, error) {
	scope, err := r.ResourceManager.OpenStream(p, dir)
	if err != nil {
		return nil, err
	}
	return guardedStream{scope, r.gate, p, dir}, nil
}

type guardedStream struct {
	network.StreamManagementScope
	gate *Gate
	peer peer.ID
	dir  network.Direction
}

func (s guardedStream) SetProtocol(proto protocol.ID) error {
	if !s.gate.allowsStream(s.peer, s.dir, proto) {
		return ErrOutsider
	}
	return s.StreamManagementScope.SetProtocol(proto)
}
