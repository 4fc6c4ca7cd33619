package synced

import (
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
)

// The devices tell each other their addresses, so that they also meet in networks without multicast and DHT.

// contact is what the data directory stores about another device.
type contact struct {
	Addrs []string  `json:"addrs,omitempty"`
	Seen  time.Time `json:"seen,omitzero"`
	Can   []string  `json:"can,omitempty"` // see abilities
}

func (c contact) toAddrInfo(p peer.ID) peer.AddrInfo {
	return peer.AddrInfo{ID: p, Addrs: parseAddrs(c.Addrs)}
}

// listAddrsToSend returns the addresses of this device, and those of the connected ones that the device to may use.
func (f *folder) listAddrsToSend(to peer.ID) map[string][]string {
	n := f.syncer.Node
	own := slices.DeleteFunc(append(n.LinkAddrs(), n.Addrs()...), func(a ma.Multiaddr) bool {
		_, err := a.ValueForProtocol(ma.P_CIRCUIT)
		return err == nil // the other device would ignore an address through a relay, which only takes up room
	})
	all := map[string][]string{n.ID().String(): formatAddrs(own)}
	for _, p := range f.listOnline() {
		if addrs := n.AddrsFor(to, p.ID); p.ID != to && len(addrs) > 0 {
			all[p.ID.String()] = formatAddrs(addrs)
		}
	}
	return all
}

// storeAddrs records the addresses that a member has sent.
func (f *folder) storeAddrs(from peer.ID, all map[string][]string) {
	accepted := map[string][]string{}
	for id, addrs := range all {
		accepted[id] = formatAddrs(f.syncer.Node.AcceptAddrs(from, parseAddrs(addrs)))
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	for p, d := range f.devices {
		if addrs := accepted[p.String()]; len(addrs) > 0 && (p == from || !d.online) && !slices.Equal(addrs, d.Addrs) {
			d.Addrs = addrs
			f.saveRecord()
			if !d.online {
				d.appeared.Ring()
			}
		}
	}
}

func parseAddrs(texts []string) (addrs []ma.Multiaddr) {
	for _, text := range texts[:min(len(texts), addrsMax)] {
		if a, err := ma.NewMultiaddr(text); err == nil {
			addrs = append(addrs, a)
		}
	}
	return addrs
}

func formatAddrs(addrs []ma.Multiaddr) (texts []string) {
	for _, a := range addrs {
		if len(texts) < addrsMax && !slices.Contains(texts, a.String()) {
			texts = append(texts, a.String())
		}
	}
	slices.Sort(texts)
	return texts
}
