package node

import (
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/event"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"github.com/p2pshare/p2pshare/node/kit/lifecycle"
)

// ownAddrsConfig has what ownAddrs needs of its peer.
type ownAddrsConfig struct {
	Role         Role
	Announce     []ma.Multiaddr // see Config.Announce
	Machine      Machine        // nil: the real one
	HasBootstrap bool           // the peer has bootstrap peers
	IsMock       bool           // the host is Config.Host

	// HasIPFS reports whether the peer uses the public IPFS DHT.
	HasIPFS func() bool
	// ObservedIP returns the public IPv4 address at which other peers see this one, or the zero Addr.
	ObservedIP func() netip.Addr
	// SimulatedListens returns the addresses of the listeners on Machine.
	SimulatedListens func() []ma.Multiaddr

	Log *slog.Logger
}

// ownAddrs knows at which addresses this peer can be reached, and signals their changes. It owns the forwarded ports, the
// addresses that other peers have observed, and the record of the machine's moves. Its methods are safe for concurrent use.
type ownAddrs struct {
	ownAddrsConfig
	host host.Host // set when the host exists; libp2p calls complete before that

	outside externalAddrs
	ports   portForwarder
	moves   moveTracker
	chooser netaddr.LinkChooser
	lost    atomic.Bool // this peer was reachable before it lost its public address

	changed chan struct{} // capacity 1, so that signals for Changed are merged
	change  Bell          // wakes the callers of NextChange
	join    Bell          // wakes the callers of NextJoin
}

func newOwnAddrs(c ownAddrsConfig) *ownAddrs {
	o := &ownAddrs{ownAddrsConfig: c, changed: make(chan struct{}, 1)}
	o.outside.announced = c.Announce
	o.ports.init(c.ObservedIP)
	o.moves.init()
	o.chooser.Machine = c.Machine
	o.chooser.Announced = c.Announce
	return o
}

// complete corrects the addresses that libp2p knows, and adds the external ones.
func (o *ownAddrs) complete(known []ma.Multiaddr) []ma.Multiaddr {
	return o.outside.addExternalAddrs(o.correctInterfaceAddrs(known))
}

// correctInterfaceAddrs replaces the addresses that libp2p knows by those that the machine has now.
func (o *ownAddrs) correctInterfaceAddrs(known []ma.Multiaddr) []ma.Multiaddr {
	if o.Machine != nil {
		return netaddr.ReplaceInterfaceAddrs(o.Machine, known, o.SimulatedListens())
	}
	return o.moves.replaceStaleAddrs(known, func() ([]ma.Multiaddr, error) {
		return netaddr.ResolveListen(o.host.Network().ListenAddresses())
	})
}

// chooseForLink returns a few addresses, the most widely reachable first.
func (o *ownAddrs) chooseForLink() []ma.Multiaddr { return o.chooser.Choose(o.listReachable()) }

// chooseForCard returns the addresses for a meeting in the Mainline DHT.
func (o *ownAddrs) chooseForCard() []ma.Multiaddr { return o.chooser.ChooseForCard(o.listReachable()) }

// listReachable returns all addresses at which other peers can dial this one.
func (o *ownAddrs) listReachable() []ma.Multiaddr {
	all := o.host.Addrs()
	for _, a := range o.host.Network().ListenAddresses() {
		if mapped := o.ports.GetMapping(a); mapped != nil { // libp2p itself adds a new port mapping up to five seconds later
			all = append(all, mapped)
		}
	}
	return ma.Unique(o.addOtherRelayPorts(all))
}

// addOtherRelayPorts adds the addresses through the other public TCP ports of the relays in addrs. If a relay listens
// on port 4001, libp2p leaves out its other ports, although some networks only allow 443.
func (o *ownAddrs) addOtherRelayPorts(addrs []ma.Multiaddr) []ma.Multiaddr {
	all := slices.Clone(addrs)
	for relay := range groupByRelay(addrs) {
		for _, a := range o.host.Peerstore().Addrs(relay) {
			if netaddr.IsPlainTCP(a) && !netaddr.IsPrivate(a) {
				all = append(all, a.Encapsulate(netaddr.CircuitVia(relay)))
			}
		}
	}
	return all
}

// addrSettle is how long this peer's addresses must be stable before Changed gets a signal, because identify
// and AutoNAT change them in bursts.
const addrSettle = 500 * time.Millisecond

// announceChanges sends a signal to Changed when this peer's addresses have changed, because its provider records
// then contain old addresses. listSlots returns the relays at which this peer has a slot.
func (o *ownAddrs) announceChanges(ctx context.Context, listSlots func() []peer.ID) error {
	events := []any{new(event.EvtLocalAddressesUpdated), new(event.EvtAutoRelayAddrsUpdated)}
	if o.Role == RolePeer && o.HasBootstrap { // see addSlotAddrs
		events = append(events, new(event.EvtPeerIdentificationCompleted))
	}
	sub, err := o.host.EventBus().Subscribe(events)
	if err != nil {
		return fmt.Errorf("watch own addresses: %w", err)
	}
	defer sub.Close()

	settle := time.NewTimer(addrSettle)
	settle.Stop()
	public := hasPublicAddr(o.host)
	for {
		select {
		case <-ctx.Done():
			return nil
		case e := <-sub.Out():
			met, isOtherPeer := e.(event.EvtPeerIdentificationCompleted)
			if !isOtherPeer {
				settle.Reset(addrSettle)
			} else if slices.Contains(listSlots(), met.Peer) { // it may have new addresses
				o.updateReachabilityAndAddrs()
			}
		case <-settle.C:
			had := public
			public = hasPublicAddr(o.host)
			if public != had {
				o.updateReachabilityAndAddrs() // the router may have started or stopped forwarding a port
			}
			o.signalChanged()
		}
	}
}

func (o *ownAddrs) signalChanged() {
	lifecycle.Signal(o.changed)
	o.change.Ring()
}

// signalJoined is called when this peer has met DHT servers that may lack its records.
func (o *ownAddrs) signalJoined() {
	o.join.Ring()
	o.signalChanged()
}
