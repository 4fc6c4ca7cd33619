package synced

import (
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
)

// The devices tell each other their addresses, so that they also meet in networks without multicast and DHT.

// listAddrsToSend returns the addresses of this device, and those of the connected ones that the device to may use.
func (x *exchange) listAddrsToSend(to peer.ID) map[string][]string {
	n := x.syncer.Node
	own := slices.DeleteFunc(append(n.LinkAddrs(), n.Addrs()...), func(a ma.Multiaddr) bool {
		_, err := a.ValueForProtocol(ma.P_CIRCUIT)
		return err == nil // the other device would ignore an address through a relay, which only takes up room
	})
	all := map[string][]string{n.ID().String(): state.FormatAddrs(own)}
	for _, p := range x.listOnline() {
		if addrs := n.AddrsFor(to, p.ID); p.ID != to && len(addrs) > 0 {
			all[p.ID.String()] = state.FormatAddrs(addrs)
		}
	}
	return all
}

// storeAddrs records the addresses that a member has sent.
func (x *exchange) storeAddrs(from peer.ID, all map[string][]string) {
	accepted := map[string][]string{}
	for id, addrs := range all {
		accepted[id] = state.FormatAddrs(x.syncer.Node.AcceptAddrs(from, state.ParseAddrs(addrs)))
	}
	x.store.mu.Lock()
	defer x.store.mu.Unlock()
	for p, d := range x.devices {
		if addrs := accepted[p.String()]; len(addrs) > 0 && (p == from || !d.online) && !slices.Equal(addrs, d.Addrs) {
			d.Addrs = addrs
			x.saveDevices()
			if !d.online {
				d.appeared.Ring()
			}
		}
	}
}
