package node

import (
	"net/netip"

	"github.com/p2pshare/p2pshare/node/internal/discovery/mainline"
	"github.com/p2pshare/p2pshare/node/internal/discovery/neighbors"
	"github.com/p2pshare/p2pshare/node/internal/reach/liveness"
	"github.com/p2pshare/p2pshare/node/internal/reach/punch"
	"github.com/p2pshare/p2pshare/node/internal/streams/membership"
	"github.com/p2pshare/p2pshare/node/internal/streams/transports"
)

// This file builds the parts of a Node. Each part gets the other parts and the few functions that it needs, and never the Node.

// createHost creates the libp2p host, and the parts that libp2p calls. QUIC shares sockets with the Mainline DHT.
func (n *Node) createHost(sockets *mainline.Sockets) (err error) {
	var gate *membership.Gate
	if n.InClosedNetwork() {
		gate = membership.New(n.cfg.NetworkKey, n.streams)
	}
	n.transports = transports.New(n.key, n.cfg.Proxy)
	n.addrs = newOwnAddrs(ownAddrsConfig{
		Role:             n.cfg.Role,
		Announce:         n.cfg.Announce,
		Machine:          n.cfg.Machine,
		HasBootstrap:     len(n.cfg.Bootstrap) > 0,
		IsMock:           n.cfg.Host != nil,
		HasIPFS:          n.HasIPFS,
		ObservedIP:       func() netip.Addr { return n.opener.punch.IP4() },
		SimulatedListens: n.transports.SimulatedListenAddrs,
		Log:              n.log,
	})

	n.host, err = n.newHost(gate, sockets)
	if err != nil {
		return err
	}

	n.addrs.host = n.host
	n.relays.attach(relayClientConfig{
		Host:         n.host,
		KeepsSlots:   n.cfg.usesRelays(),
		SlotsChanged: n.addrs.updateReachabilityAndAddrs,
		Log:          n.log,
	})
	n.keys = &keyChecker{host: n.host, gate: gate}
	return nil
}

// createConnectors creates the parts that make and watch connections.
func (n *Node) createConnectors() (err error) {
	n.bulk, err = transports.NewBulk(n.host, n.transports, n.streams, n.log)
	if err != nil {
		return err
	}

	n.checker = liveness.New(n.host, !n.cfg.hasRealSockets(), n.cfg.Machine, n.cfg.Proxy, n.bulk.MovesContent, n.log)
	n.losses = &lossTracker{noteUse: n.checker.NoteUse}
	n.listenForGoodbyes()

	n.dialer = &dialer{
		host:      n.host,
		key:       n.key,
		checker:   n.checker,
		dialPlain: n.cfg.dialPlain,
		findPeer:  n.findPeer,
		isOffline: n.cfg.Offline,
		log:       n.log,
	}
	n.opener = &opener{
		host:    n.host,
		life:    &n.life,
		keys:    n.keys,
		losses:  n.losses,
		punch:   punch.New(n.host, n.transports, n.listeners.webrtc, n.streams, n.bulk.MovesContent, n.log),
		noRelay: n.cfg.NoRelay,
		log:     n.log,
	}
	return nil
}

// createFinders creates the parts that find peers. They join no network yet.
func (n *Node) createFinders(sockets *mainline.Sockets) {
	n.lan = newNeighborhood(n.host.Network(), neighbors.Config{
		Port:       n.cfg.LANPort,
		Key:        n.key,
		NetworkKey: n.cfg.NetworkKey,
		Alias:      n.cfg.Alias,
		Visitor:    n.cfg.Role == RoleVisitor,
		Machine:    n.cfg.Machine,
		Log:        n.log,
	})

	n.bootstrapper = newBootstrapper(bootstrapperConfig{
		Host:        n.host,
		Key:         n.key,
		Peers:       n.cfg.Bootstrap,
		Checker:     n.checker,
		UntilMove:   n.addrs.moves.contextUntilNextMove,
		Dir:         n.home.Dir(),
		Proxy:       n.cfg.Proxy,
		DialPlain:   n.cfg.dialPlain,
		IDChanged:   n.cfg.BootstrapChanged,
		CompareKeys: n.keys.awaitKeyComparison,
		Entered:     n.addrs.signalJoined,
		KeepSlot:    n.relays.keepSlot,
		Changed:     n.addrs.change.Next,
		Log:         n.log,
	})
	n.rollCall = &rollCaller{host: n.host, keys: n.keys, bootstrapper: n.bootstrapper}

	n.ipfs = newIPFSMember(ipfsMemberConfig{
		Host:         n.host,
		Addrs:        n.addrs,
		Slots:        &n.relays.slots,
		Listening:    n.listeners.ready,
		Metrics:      n.cfg.metricsRegisterer(),
		UsesRelays:   n.cfg.usesRelays(),
		HasBootstrap: len(n.cfg.Bootstrap) > 0,
		IsSimulated:  n.cfg.Machine != nil,
		HasOwnPeers:  len(n.cfg.IPFSPeers) > 0,
	})

	n.meetings = &meetings{meetingsConfig: meetingsConfig{
		Host:       n.host,
		Key:        n.key,
		Sockets:    sockets,
		Life:       &n.life,
		Listening:  n.listeners.ready,
		Addrs:      n.addrs.chooseForCard,
		Dial:       n.Dial,
		EndDead:    n.checker.EndDead,
		IsNeighbor: n.lan.isNeighbor,
		Log:        n.log,
	}}
}
