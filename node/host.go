package node

import (
	"cmp"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/control"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	basichost "github.com/libp2p/go-libp2p/p2p/host/basic"
	"github.com/libp2p/go-libp2p/p2p/muxer/yamux"
	"github.com/libp2p/go-libp2p/p2p/net/connmgr"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
	"github.com/libp2p/go-libp2p/p2p/security/noise"
	libp2ptls "github.com/libp2p/go-libp2p/p2p/security/tls"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node/internal/discovery/mainline"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"github.com/p2pshare/p2pshare/node/internal/streams/membership"
	"github.com/p2pshare/p2pshare/node/internal/streams/transports"
	"github.com/prometheus/client_golang/prometheus"
)

// dialTimeout limits one dial. Addresses from the DHT often belong to peers that have left, and the dial to
// such an address ends only after this time.
const dialTimeout = 5 * time.Second

// newHost creates the libp2p host without listeners, because the handlers must be set before other peers can
// connect. gate is nil in an open network.
func (n *Node) newHost(gate *membership.Gate, sockets *mainline.Sockets) (host.Host, error) {
	if n.cfg.Host != nil && n.InClosedNetwork() {
		return n.cfg.Host, errors.New("node: Config.NetworkKey can't guard the streams of Config.Host")
	}
	if n.cfg.Host != nil {
		return n.cfg.Host, nil
	}
	resources, err := n.quota.newResourceManager()
	if err != nil {
		return nil, err
	}
	if gate != nil {
		resources = gate.GuardStreams(resources)
	}
	limits := n.quota.limits
	conns, err := connmgr.NewConnManager(limits.connsLow, limits.connsHigh, connmgr.WithGracePeriod(limits.connsGrace))
	if err != nil {
		return nil, err
	}
	opts := []libp2p.Option{
		libp2p.Identity(n.key),
		libp2p.NoListenAddrs,
		libp2p.DisableRelay(), // see addCircuitTransport
		libp2p.Security(libp2ptls.ID, transports.NewTLS),
		libp2p.Security(noise.ID, noise.New),
		libp2p.Muxer(yamux.ID, transports.NewMuxer()),
		libp2p.ResourceManager(resources),
		libp2p.ConnectionManager(conns),
		libp2p.ConnectionGater(&n.gater),
		libp2p.UserAgent(cmp.Or(n.cfg.UserAgent, "p2pshare")),
		libp2p.AddrsFactory(func(known []ma.Multiaddr) []ma.Multiaddr {
			return n.relays.addSlotAddrs(n.addrs.complete(known))
		}),
		metricsOption(n.cfg.Metrics),
		// By default, libp2p stops dialling over IPv6 or UDP if nearly all such dials fail. A dial also
		// counts as failed if it was cancelled because another address has answered first. With our dial
		// order, this is true for most dials, so disable this behaviour.
		libp2p.IPv6BlackHoleSuccessCounter(nil),
		libp2p.UDPBlackHoleSuccessCounter(nil),
		libp2p.SwarmOpts(swarm.WithDialTimeout(dialTimeout), swarm.WithDialRanker(netaddr.Rank)),
	}
	opts = append(opts, n.transportOptions(sockets)...)
	if n.cfg.acceptsBrowsers() {
		opts = append(opts, libp2p.Transport(webRTCConstructor(n.listeners, n.key, n.cfg.Role)))
	}
	opts = append(opts, n.reachabilityOptions()...)
	h, err := libp2p.New(opts...)
	if err != nil {
		return nil, fmt.Errorf("start libp2p host: %w", err)
	}
	if gate != nil {
		err = gate.Attach(h)
	}
	return h, err
}

func metricsOption(r prometheus.Registerer) libp2p.Option {
	if r == nil {
		return libp2p.DisableMetrics()
	}
	return libp2p.PrometheusRegisterer(r)
}

// reachabilityOptions returns the options that make this peer reachable. A public bootstrap peer (RoleHelper) gets
// the options with which it tests the reachability of other peers.
func (n *Node) reachabilityOptions() []libp2p.Option {
	if n.cfg.Offline || n.cfg.Role == RoleVisitor {
		return nil
	}
	if n.cfg.Machine != nil && n.cfg.Role == RoleHelper {
		return []libp2p.Option{libp2p.ForceReachabilityPublic()}
	}
	if n.cfg.Machine != nil {
		return nil
	}
	if n.cfg.Role == RoleHelper {
		return []libp2p.Option{
			libp2p.ForceReachabilityPublic(),
			libp2p.EnableNATService(),
			// By default only 30 peers a minute are tested. The others would ask again every two seconds, for ever.
			libp2p.AutoNATServiceRateLimit(n.quota.limits.connsInbound, 3, time.Minute),
			libp2p.EnableAutoNATv2(),
		}
	}
	opts := []libp2p.Option{libp2p.EnableAutoNATv2()}
	if n.cfg.canMapPorts() {
		opts = append(opts, libp2p.NATManager(func(network.Network) basichost.NATManager { return &n.addrs.ports }))
	}
	return opts
}

// closingGater refuses new dials when the node closes, because libp2p panics if a direct dial selects its
// addresses after the transports were closed.
type closingGater struct {
	closing atomic.Bool
	hasLeft atomic.Bool  // the node has said goodbye, so a new connection must not suggest that it is back
	last    atomic.Int64 // when the gater was last asked about an address, in Unix nanoseconds
}

// selectMax is how long a dial may need to select its addresses after it has asked the gater about them.
const selectMax = 20 * time.Millisecond

// refuseNewDials makes the gater refuse new dials. A dial that the gater has just allowed may still be selecting its
// addresses. libp2p does not report when that is done, so refuseNewDials then waits for selectMax.
func (g *closingGater) refuseNewDials() {
	g.closing.Store(true)
	if time.Since(time.Unix(0, g.last.Load())) < selectMax {
		for range 10 { // several short pauses, because a busy machine may stall during one of them
			time.Sleep(selectMax / 10)
		}
	}
}

func (g *closingGater) InterceptPeerDial(peer.ID) bool { return !g.closing.Load() }
func (g *closingGater) InterceptAddrDial(peer.ID, ma.Multiaddr) bool {
	g.last.Store(time.Now().UnixNano())
	return !g.closing.Load()
}
func (g *closingGater) InterceptAccept(network.ConnMultiaddrs) bool { return !g.hasLeft.Load() }
func (g *closingGater) InterceptSecured(network.Direction, peer.ID, network.ConnMultiaddrs) bool {
	return true
}
func (g *closingGater) InterceptUpgraded(network.Conn) (bool, control.DisconnectReason) {
	return true, 0
}

// metricsRegisterer returns Metrics or, if that is nil, a registry that is never read.
func (c *Config) metricsRegisterer() prometheus.Registerer {
	if c.Metrics != nil {
		return c.Metrics
	}
	return prometheus.NewRegistry()
}
