// Package node is one peer on the network. It manages the identity, connects to other peers, and finds the
// providers of keys. It does not know files, manifests or pins: keys are multihashes, and the packages above
// define what streams carry.
//
// A peer is a libp2p host. It prefers TCP with TLS to QUIC. It is a member of two Kademlia DHTs:
// /p2pshare/kad/1.0.0 for bootstrap peers and publicly reachable peers, and /p2pshare/lan/kad/1.0.0 for peers on
// private or loopback addresses. It enters the DHTs through bootstrap peers, and reconnects when it has lost them.
//
// The usual sequence:
//
//	n, err := node.New(ctx, node.Config{Dir: dir, Bootstrap: peers})
//	n.Handle(proto, node.HandlerConfig{}, handler) // before Run, so that no request is missed
//	err = n.Listen()                               // optional: reports a port that is in use
//	go n.Run(ctx)                                  // enters the network
//	for p := range n.FindProviders(ctx, key) { … }
//	n.Close()                                      // ends Run, and waits for it
//
// To share or download files, call share.Start instead.
//
// OpenHome locks the data directory. The packages above write files there with WriteFile, so that a crash
// leaves either the old or the new file.
//
// Start reading at New and Run. parts.go builds the parts of a Node, host.go configures the libp2p host, bootstrap.go
// dials the bootstrap peers, opener.go decides which connection content uses, loss.go says why one has ended, and
// closed.go has closed networks. Parts that can be read separately are below internal, on the floors reach, discovery,
// streams and self. The tools in kit are for all four top-level packages.
package node

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"log/slog"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node/internal/discovery/kademlia"
	"github.com/p2pshare/p2pshare/node/internal/discovery/mainline"
	"github.com/p2pshare/p2pshare/node/internal/reach/liveness"
	"github.com/p2pshare/p2pshare/node/internal/self/home"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"github.com/p2pshare/p2pshare/node/internal/streams/serving"
	"github.com/p2pshare/p2pshare/node/internal/streams/transports"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"
)

// Role selects the services that a peer runs.
type Role int

const (
	// RolePeer is a permanent peer. It serves other peers, keeps its provider records fresh, and is a DHT
	// server if it is reachable. This is the zero value.
	RolePeer Role = iota
	// RoleVisitor is a peer that runs for a single command. It is a DHT client that announces nothing and
	// stores no records. It starts fastest.
	RoleVisitor
	// RoleHelper is a public bootstrap peer: a DHT server that also offers a limited relay and reachability
	// tests. It has higher connection limits.
	RoleHelper
)

// The zero Config is for a temporary peer on random ports, without bootstrap peers.
type Config struct {
	// Dir is the data directory. New creates and locks it. It contains the identity, the listen port and the
	// DHT's records. Empty: nothing is stored, and the identity only lasts as long as the Node.
	Dir string

	Role Role

	// Listen lists the listen addresses. Port 0 selects a random port. Nil: all interfaces, over IPv4 and
	// IPv6, TCP and QUIC, on the port stored in Dir.
	Listen []ma.Multiaddr

	// Announce lists addresses that this peer can't find out itself, such as the address of a manually
	// forwarded port. They are announced before all others.
	Announce []ma.Multiaddr

	// Offline disables all connections: only the identity and the data directory are available.
	Offline bool

	// Bootstrap lists the peers through which this peer enters the DHTs. dnsaddr multiaddrs are resolved at
	// each dial. A peer without an ID must have dnsaddr addresses, or one address as for Learn. Its ID is
	// looked up repeatedly until there is an answer.
	Bootstrap []peer.AddrInfo

	// BootstrapChanged, if not nil, is called when a bootstrap peer answers with an unexpected ID; see BootstrapChanges.
	BootstrapChanged func(BootstrapChange)

	// NetworkKey, unless it is zero, makes this peer a member of a closed network. Only peers with the same key can then
	// see it on the local network, and use its DHTs, its relay and its protocols; see AdmitOutsiders. It excludes IPFS
	// and Host.
	NetworkKey NetworkKey

	// Proxy carries all connections that this peer opens to the internet. These then use neither QUIC nor hole
	// punching. Nil: there is none; see ProxyFromEnv.
	Proxy *Proxy

	// IPFS makes this peer a client of the public IPFS DHT. There it finds relays, and peers that use other
	// bootstrap peers. The servers of that DHT belong to strangers. They see this peer's address, that it
	// runs p2pshare, and hashes of the names and IDs that it shares or searches for.
	IPFS bool

	// IPFSPeers lists the peers through which this peer enters the public IPFS DHT. Nil: a built-in
	// list. If one has a private address, the DHT is considered a private network, in which
	// private addresses are allowed.
	IPFSPeers []peer.AddrInfo

	// Mainline makes this peer a client of BitTorrent's Mainline DHT, where it meets known devices and the users of its
	// codes. The nodes there belong to strangers, and see its address. It has no effect with NoDHT, NetworkKey or Proxy, or
	// in a private IPFS network unless MainlineNodes is set.
	Mainline bool

	// MainlineNodes lists the nodes through which this peer enters the Mainline DHT, as HOST:PORT. Nil: a built-in list.
	MainlineNodes []string

	// NoDHT disables all DHTs, including the public IPFS DHT.
	NoDHT bool

	// NoMulticast disables what needs multicast: finding peers on the local network (lan.go), and port
	// forwarding by the router. Both are also disabled if Host or Offline is set.
	NoMulticast bool

	// Router decides whether a RolePeer asks the router of its home network to forward its ports.
	Router RouterPolicy

	// LANPort is the UDP port of the local network's multicast groups. Peers only see each other if they use
	// the same port. 0: 42042.
	LANPort int

	// NoBrowsers prevents web pages from connecting to this peer. Otherwise they can use the UDP port of QUIC.
	NoBrowsers bool

	// NoRelay prevents content from using a relay, in both directions. Relays still help to open direct
	// connections.
	NoRelay bool

	// Relay limits what a RoleHelper forwards for other peers.
	Relay RelayConfig

	// Alias is this peer's name on the local network, shown to users. It is shortened to 64 bytes.
	Alias string

	// Values has a validator for each namespace of DHT values. The namespace is the first component of a key,
	// for example "p2pshare" in /p2pshare/…. Nil: no values are stored or accepted.
	Values map[string]ValueValidator

	// UserAgent is sent to other peers by libp2p's identify protocol. Empty: "p2pshare".
	UserAgent string

	// Metrics is where libp2p registers its metrics. Nil: libp2p collects none.
	Metrics prometheus.Registerer

	// Host is an existing libp2p host, for tests on a mock network. Its peerstore must contain its Ed25519
	// private key. Listen is then ignored, and Role does not change the host. Close closes it.
	Host host.Host

	// Machine is a simulated computer for tests. Nil: the real one.
	Machine Machine

	// Log receives messages for operators. Nil: none.
	Log *slog.Logger
}

// Node is one peer. Its methods are safe for concurrent use.
type Node struct {
	cfg  Config
	log  *slog.Logger
	life Lifetime
	home *home.Home // nil if Config.Dir is empty
	key  crypto.PrivKey

	// The host, and the parts that it is built from; see createHost.
	host       host.Host
	gater      closingGater
	quota      quota
	transports *transports.Set
	listeners  *listeners
	streams    *serving.Handlers
	addrs      *ownAddrs
	relays     relayClient
	keys       *keyChecker

	// The parts that make and watch connections; see createConnectors.
	bulk    *transports.Bulk
	checker *liveness.Checker
	losses  *lossTracker
	dialer  *dialer
	opener  *opener

	// The parts that find peers; see createFinders.
	lan          *neighborhood
	bootstrapper *bootstrapper
	rollCall     *rollCaller
	ipfs         *ipfsMember
	meetings     *meetings
	dht          *kademlia.DHT // set by createDHTs; nil if Config.NoDHT or Config.Offline is set
}

// New opens the data directory and creates the libp2p host. It opens no listener and dials no peer, because
// Run does that. ctx is only used until New returns.
//
// It returns ErrHomeLocked if another process has Dir open, and an error with the path of the identity file
// if that file can't be used.
func New(ctx context.Context, cfg Config) (_ *Node, err error) {
	n := &Node{
		cfg:       cfg,
		log:       cmp.Or(cfg.Log, slog.New(slog.DiscardHandler)),
		listeners: newListeners(),
	}
	defer func() {
		if err != nil {
			n.Close()
		}
	}()

	n.streams = serving.New(n.log)
	n.quota.limits = limitsForRole(cfg.Role)

	if n.InClosedNetwork() && cfg.IPFS {
		return nil, ErrClosedNetwork
	}

	if cfg.Dir != "" {
		n.home, err = home.Open(cfg.Dir)
		if err == nil {
			err = n.home.RaiseFormat()
		}
		if err != nil {
			return nil, err
		}
		loadPortFile(n.home) // so a peer that does not listen finds the same damage as a daemon
	}
	n.key, err = loadOrCreateKey(cfg.Host, n.home)
	if err != nil {
		return nil, err
	}

	sockets := new(mainline.Sockets)
	if err := n.createHost(sockets); err != nil {
		return nil, err
	}
	if err := n.createConnectors(); err != nil {
		return nil, err
	}
	n.createFinders(sockets)

	if cfg.Host == nil {
		if err := n.addCircuitTransport(); err != nil {
			return nil, err
		}
	}
	switch {
	case cfg.Offline || cfg.Host != nil:
	case cfg.Role == RoleHelper:
		n.startRelay()
	case cfg.Machine == nil:
		if err := n.opener.punch.Serve(); err != nil {
			return nil, err
		}
	}

	if !cfg.NoDHT && !cfg.Offline {
		if err = n.createDHTs(ctx); err != nil {
			return nil, err
		}
	}
	if cfg.Mainline {
		n.UseMainline()
	}
	if n.cfg.usesIPFS() {
		if err = n.ipfs.joinAtStart(n.ipfsClientConfig()); err != nil {
			return nil, err
		}
	}
	return n, nil
}

// loadOrCreateKey returns the peer's private key: the key of the host h if there is one, and otherwise the key in the
// data directory. A peer without a data directory gets a new key.
func loadOrCreateKey(h host.Host, in *home.Home) (crypto.PrivKey, error) {
	if h != nil {
		key := h.Peerstore().PrivKey(h.ID())
		if key == nil || key.Type() != crypto.Ed25519 {
			return nil, errors.New("node: Config.Host has no Ed25519 key in its peerstore")
		}
		return key, nil
	}

	if in != nil {
		return home.LoadIdentity(in.Dir())
	}

	key, _, err := crypto.GenerateEd25519Key(rand.Reader)
	return key, err
}

// Listen opens the listeners. It returns ErrListen if a listen address can't be opened. Run calls it if
// necessary, so call it only to get the error early. Requests are not answered before Run.
func (n *Node) Listen() error {
	if err := n.life.Err(); err != nil {
		return err
	}
	if n.cfg.Offline || n.cfg.Host != nil {
		return nil
	}

	return n.listeners.openOnce(func() error {
		err := errors.Join(n.listenOnMachine(), n.addrs.setInitialReachability())
		n.listeners.listenForBrowsers(n.host, n.cfg.Role, n.log)
		return err
	})
}

// Run opens the listeners, enters the network, and stays in it until ctx ends or Close is called. It then
// waits for all stream handlers and returns nil. It returns ErrListen if a listen address can't be opened.
// Call it once.
func (n *Node) Run(ctx context.Context) (err error) {
	ctx, end, err := n.life.Run(ctx)
	if err != nil {
		return err
	}
	defer end(&err)
	defer n.listeners.endWait()

	if err := n.Listen(); err != nil {
		return err
	}
	n.bulk.Listen()

	closeUnidentified, err := n.checker.WatchUnidentified()
	if err != nil {
		return err
	}
	recordCallers, err := n.lan.callers.watchIdentify(n.host)
	if err != nil {
		return err
	}

	if n.cfg.usesLAN() {
		n.lan.open()
	}
	n.listeners.markReady()

	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return closeUnidentified(ctx) })
	g.Go(func() error { return recordCallers(ctx) })
	g.Go(func() error { return n.bulk.Run(ctx) })
	if l := n.lan.network(); l != nil {
		g.Go(func() error { return l.Run(ctx) })
	}

	if n.cfg.canMapPorts() {
		g.Go(func() error {
			if !n.AsksRouter() && chans.Await(ctx, n.ipfs.joined) != nil {
				return nil
			}
			return n.addrs.ports.run(ctx, n.host.Network(), n.Moved, n.log)
		})
	}

	if n.dht != nil {
		g.Go(func() error { return n.dht.Run(ctx) })
		g.Go(func() error { return n.meetings.run(ctx) })
	}
	g.Go(func() error { return n.ipfs.run(ctx) })

	if !n.cfg.Offline {
		n.bootstrapper.keepBootstrapPeersConnected(ctx, g)
		g.Go(func() error { return n.addrs.announceChanges(ctx, n.relays.slots.list) })
		if n.cfg.Role == RoleHelper {
			g.Go(func() error {
				return n.addrs.outside.collectObservedAddrs(ctx, n.host, n.IsOutsider, n.addrs.pushAddrs)
			})
		} else {
			g.Go(func() error { return n.checker.CloseIdle(ctx, n.mustKeepIdleConn) })
		}
		g.Go(func() error { return n.recoverFromNetworkChanges(ctx) })
		g.Go(func() error { return n.checker.WatchTwins(ctx) })
	}

	g.Go(func() error {
		<-ctx.Done()
		n.streams.Drain()
		return nil
	})

	err = g.Wait()
	if errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}

// Changed returns a channel that gets a signal when announcements should be repeated, because this peer has
// entered a network or its addresses have changed. Unread signals are merged. Only one goroutine may read the
// channel; other goroutines use NextChange.
func (n *Node) Changed() <-chan struct{} { return n.addrs.changed }

// NextChange returns a channel that is closed at the next signal of Changed. Unlike the channel of Changed,
// it can be read by any number of goroutines.
func (n *Node) NextChange() <-chan struct{} { return n.addrs.change.Next() }

// Listening returns a channel that is closed when the listeners are open. It is also closed if Run fails or
// Close is called.
func (n *Node) Listening() <-chan struct{} { return n.listeners.ready }

// Close ends Run and all calls in progress, and waits for them. Then it releases the host, the DHTs' stores
// and the lock of the data directory. Afterwards, methods that return an error return ErrClosed. It may be
// called twice.
func (n *Node) Close() error {
	return n.life.Close(func() error {
		n.gater.refuseNewDials()
		n.listeners.endWait()
		n.streams.Drain()
		n.quota.closeRelay()

		var errs []error
		if n.ipfs != nil {
			errs = append(errs, n.ipfs.close())
		}
		if n.dht != nil {
			errs = append(errs, n.dht.Close())
		}

		if n.host != nil {
			errs = append(errs, n.host.Close())
		}
		if n.dht != nil {
			errs = append(errs, n.dht.CloseStore())
		}
		return errors.Join(append(errs, n.home.Close())...)
	})
}

// ID returns this peer's identity, which contains its Ed25519 public key.
func (n *Node) ID() peer.ID { return n.host.ID() }

// Key returns this peer's private key. Use it to sign envelopes.
func (n *Node) Key() crypto.PrivKey { return n.key }

// Dir returns the data directory, or an empty string for a temporary peer.
func (n *Node) Dir() string { return n.cfg.Dir }

// Alias returns the name that this peer gives itself.
func (n *Node) Alias() string { return *n.lan.alias.Load() }

// SetAlias replaces Config.Alias, and announces the new name to the neighbors.
func (n *Node) SetAlias(alias string) { n.lan.setAlias(alias) }

func (n *Node) Role() Role { return n.cfg.Role }

// Addrs returns the addresses at which other peers can dial this one, without the /p2p part. They include
// forwarded ports, addresses that other peers have observed, and relays. Loopback addresses are only included
// if there are no others.
func (n *Node) Addrs() []ma.Multiaddr { return netaddr.PreferNonLoopback(n.host.Addrs()) }

func (n *Node) AddrInfo() peer.AddrInfo { return peer.AddrInfo{ID: n.ID(), Addrs: n.Addrs()} }
