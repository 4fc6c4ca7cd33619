package node

import (
	"fmt"
	"time"

	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/protocol"
	rcmgr "github.com/libp2p/go-libp2p/p2p/host/resource-manager"
	"github.com/libp2p/go-libp2p/p2p/protocol/identify"
	"github.com/libp2p/go-libp2p/x/rate"
	"github.com/p2pshare/p2pshare/node/internal/reach/capacity"
	"github.com/p2pshare/p2pshare/node/internal/reach/relay"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"github.com/p2pshare/p2pshare/node/internal/streams/serving"
)

// resourceLimits are the resources that other peers can use. They must be sufficient for an office of 50 people
// behind one address, and for a user with 200 friends. libp2p resets connections and streams above these
// resourceLimits without a message. Package serving has lower limits for streams, and queues excess streams.
type resourceLimits struct {
	// When there are connsHigh connections, the connection manager closes unused ones until connsLow remain.
	// connsLow is enough for 200 friends, 96 connections of the public IPFS network, and the connections of a
	// DHT. It does not count protected connections, such as those of devices with a place at this peer's relay.
	connsLow, connsHigh int
	connsGrace          time.Duration // a connection is not closed before this age
	// connsInbound is the maximum number of inbound connections. Each of 200 friends who download at the same
	// time needs two bulk connections, and for a moment two libp2p connections.
	connsInbound int
	// connsPerIP limits the connections from one IPv4 address, or from an IPv6 /56. 50 people behind one
	// address need up to five each, and some run a second peer for a single command.
	connsPerIP int
	// connsPerIPRate is how many more connections are allowed per second after the first 2*connsPerIP. 50
	// people behind one address may run scripts that start one download after the other without a daemon,
	// each with new connections.
	connsPerIPRate float64
	memory         int64
	plan           capacity.Plan // 0 unless this peer is a bootstrap peer
}

func limitsForRole(r Role) resourceLimits {
	if r == RoleHelper {
		return limitsForPlan(capacity.PlanForProcess())
	}
	return resourceLimits{connsLow: 400, connsHigh: 600, connsGrace: 30 * time.Second, connsInbound: 1024, connsPerIP: 512, connsPerIPRate: 50, memory: 1 << 30}
}

func limitsForPlan(p capacity.Plan) resourceLimits {
	conns := int(p)
	return resourceLimits{
		plan:           p,
		connsLow:       p.TrimTo(),
		connsHigh:      p.TrimAt(),
		connsGrace:     10 * time.Second, // enough for a search, and short so that many callers can take turns
		connsInbound:   conns,
		connsPerIP:     conns, // Plan.DivideAmongNetworks has the real limit
		connsPerIPRate: 50,
		memory:         1<<30 + 2*int64(conns)*streamMemory, // streams reserve far more than they use
	}
}

const (
	// peerStreams is the maximum number of inbound streams of one peer: serving.SeatsPerPeer for each of two
	// protocols, and the same number for all other protocols together. A peer can fill the first window of
	// each stream with data that is never read, in total 96 MiB (see the muxer in package transports).
	peerStreams = 3 * serving.SeatsPerPeer
	// streamsPerPeer limits the streams with one peer in both directions. streamMemory is what yamux reserves
	// for each stream. A peer must reach the limit for streams before the limit for memory. At the limit for memory,
	// yamux refuses a stream but still counts it as unanswered. After 256 unanswered streams, the connection opens no
	// more. peerMemory is more than twice what all streams reserve, because yamux only enlarges windows while
	// less than half of peerMemory is in use.
	streamsPerPeer = 256
	streamMemory   = 256 << 10
	peerMemory     = 5 * streamsPerPeer * streamMemory / 2
	// greetings is how many peers can be identified at the same time. It is high because 200 friends may
	// return at once after a network outage.
	greetings = 512
)

func (l resourceLimits) newResourceManager() (network.ResourceManager, error) {
	defaults := rcmgr.DefaultLimits
	libp2p.SetDefaultServiceLimits(&defaults)
	conns := rcmgr.LimitVal(2 * l.connsInbound)
	greeting := rcmgr.ResourceLimits{Streams: 2 * greetings, StreamsInbound: greetings, StreamsOutbound: greetings, Memory: 64 << 20}
	partial := rcmgr.PartialLimitConfig{
		System: rcmgr.ResourceLimits{
			Conns: conns, ConnsInbound: rcmgr.LimitVal(l.connsInbound), ConnsOutbound: conns,
			Streams: 16 * conns, StreamsInbound: 8 * conns, StreamsOutbound: 16 * conns,
			FD: conns, Memory: rcmgr.LimitVal64(l.memory),
		},
		// Connections during the handshake, and streams whose protocol is not known yet. An office of 50
		// people may start the same scheduled script at the same second.
		Transient: rcmgr.ResourceLimits{
			Conns: 512, ConnsInbound: capacity.Handshakes, ConnsOutbound: 256, FD: 512, Memory: 64 << 20,
			Streams: 2048, StreamsInbound: 1024, StreamsOutbound: 1024,
		},
		// A peer needs one or two libp2p connections. The others are bulk connections. A transfer that gets
		// no bulk connection uses a stream.
		PeerDefault: rcmgr.ResourceLimits{
			Conns: 48, ConnsInbound: 24, ConnsOutbound: 40, FD: 48,
			Streams: streamsPerPeer, StreamsInbound: peerStreams, StreamsOutbound: streamsPerPeer, Memory: peerMemory,
		},
		// libp2p's own limits depend on the machine's memory, and would reset streams that package serving
		// allows.
		ProtocolDefault: rcmgr.ResourceLimits{
			Streams: 16 * conns, StreamsInbound: 8 * conns, StreamsOutbound: 16 * conns, Memory: rcmgr.LimitVal64(l.memory),
		},
		ProtocolPeerDefault: rcmgr.ResourceLimits{
			Streams: streamsPerPeer, StreamsInbound: peerStreams, StreamsOutbound: streamsPerPeer, Memory: peerMemory,
		},
		Service:  map[string]rcmgr.ResourceLimits{identify.ServiceName: greeting},
		Protocol: map[protocol.ID]rcmgr.ResourceLimits{identify.ID: greeting, identify.IDPush: greeting},
	}
	if l.plan > 0 {
		relay.RaiseLimits(&partial, l.connsInbound)
	}
	limiter := rcmgr.NewFixedLimiter(partial.Build(defaults.AutoScale()))
	perIP := []rcmgr.ConnLimitPerSubnet{{ConnCount: l.connsPerIP, PrefixLength: 32}}
	perIP6 := []rcmgr.ConnLimitPerSubnet{
		{ConnCount: l.connsPerIP, PrefixLength: 56},
		{ConnCount: 4 * l.connsPerIP, PrefixLength: 48},
	}
	rm, err := rcmgr.NewResourceManager(limiter,
		rcmgr.WithMetricsDisabled(),
		rcmgr.WithLimitPerSubnet(perIP, perIP6),
		rcmgr.WithConnRateLimiters(l.newConnRateLimiter()))
	if err != nil {
		return nil, fmt.Errorf("set resource limits: %w", err)
	}
	return rm, nil
}

// newConnRateLimiter limits new connections for each source network. libp2p allows only 0.2 per second for an IPv4
// address, which is too little for machines that share an address behind a NAT.
func (l resourceLimits) newConnRateLimiter() *rate.Limiter {
	per := rate.Limit{RPS: l.connsPerIPRate, Burst: 2 * l.connsPerIP}
	return &rate.Limiter{
		NetworkPrefixLimits: []rate.PrefixLimit{{Prefix: netaddr.Loopback4}, {Prefix: netaddr.Loopback6}}, // no limit for connections within this machine
		SubnetRateLimiter: rate.SubnetLimiter{
			IPv4SubnetLimits: []rate.SubnetLimit{{PrefixLength: 32, Limit: per}},
			IPv6SubnetLimits: []rate.SubnetLimit{{PrefixLength: 56, Limit: per}},
			GracePeriod:      time.Minute,
		},
	}
}
