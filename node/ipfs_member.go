package node

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/p2p/host/autorelay"
	"github.com/p2pshare/p2pshare/node/internal/discovery/ipfs"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/prometheus/client_golang/prometheus"
)

// ipfsMemberConfig has what an ipfsMember needs of its peer.
type ipfsMemberConfig struct {
	Host      host.Host
	Addrs     *ownAddrs
	Slots     *relaySlots     // records whether relays have room
	Listening <-chan struct{} // closed when the listeners are open
	Metrics   prometheus.Registerer

	UsesRelays   bool // see Config.usesRelays
	HasBootstrap bool // the peer has bootstrap peers, which are also relays
	IsSimulated  bool // the peer runs on Config.Machine
	HasOwnPeers  bool // Config.IPFSPeers replaces the real public network
}

// ipfsMember is this peer in the public IPFS network, which it may join at the start, later, or never. It owns the client of
// that DHT, and the search for relays there. Its methods are safe for concurrent use, except joinAtStart and close.
type ipfsMember struct {
	ipfsMemberConfig

	current  atomic.Pointer[ipfs.Client] // see client
	joined   chan struct{}               // closed when current is set
	searches relaySearches

	joining   sync.Mutex           // held by joinLater
	autoRelay *autorelay.AutoRelay // nil while this peer looks for no relays; set by joinAtStart, or under joining
}

func newIPFSMember(c ipfsMemberConfig) *ipfsMember {
	return &ipfsMember{ipfsMemberConfig: c, joined: make(chan struct{})}
}

// client returns nil until this peer has joined. That value finds and announces nothing.
func (m *ipfsMember) client() *ipfs.Client { return m.current.Load() }

// joinAtStart joins before the peer runs. The client keeps announcing the keys of earlier runs.
func (m *ipfsMember) joinAtStart(c ipfs.Config) error {
	client, err := m.createClient(c)
	if err != nil {
		return err
	}

	m.setClient(client)
	return m.startAutoRelay()
}

// joinLater joins unless this peer has joined already. It forgets the keys of earlier runs, because the caller of UseIPFS only
// wants to announce new ones.
func (m *ipfsMember) joinLater(ctx context.Context, c ipfs.Config) error {
	m.joining.Lock()
	defer m.joining.Unlock()
	if m.client() != nil {
		return nil
	}

	client, err := m.createClient(c)
	if err != nil {
		return err
	}
	if err := client.ResetProviding(ctx, nil); err != nil {
		return errors.Join(err, client.Close())
	}

	m.setClient(client)
	defer m.Addrs.signalChanged()
	return errors.Join(m.startAutoRelay(), m.Addrs.setInitialReachability())
}

// createClient returns a client that enters the DHT when it is run.
func (m *ipfsMember) createClient(c ipfs.Config) (*ipfs.Client, error) {
	if m.IsSimulated && !m.HasOwnPeers {
		return nil, errors.New("a simulated machine can't enter the public IPFS network")
	}
	return ipfs.New(c)
}

func (m *ipfsMember) setClient(client *ipfs.Client) {
	m.current.Store(client)
	close(m.joined)
}

// run waits until this peer has joined, and then stays in the DHT until ctx ends.
func (m *ipfsMember) run(ctx context.Context) error {
	if chans.Await(ctx, m.joined) != nil {
		return nil
	}
	return m.client().Run(ctx)
}

// close ends the search for relays, and then releases the client. Call it when run and joinLater have returned.
func (m *ipfsMember) close() error {
	var errs []error
	if m.autoRelay != nil {
		errs = append(errs, m.autoRelay.Close())
	}
	if client := m.client(); client != nil {
		errs = append(errs, client.Close())
	}
	return errors.Join(errs...)
}
