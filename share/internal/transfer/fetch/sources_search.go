package fetch

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/patience"
	"github.com/p2pshare/p2pshare/node/retry"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/report"
)

const (
	// LANSearchMax is how long to wait for answers from the local network.
	LANSearchMax = time.Second
	// SearchAgain is the delay before a search without a result is repeated. If the bootstrap peer has
	// restarted, other peers reconnect and announce their content within this time.
	SearchAgain = time.Second
	// listeningMax is the number of content IDs for which one download asks the local network. It can be
	// small because the files of a directory usually come from the peers that have the directory.
	listeningMax = 16
	// contentSearchMax is the time limit for one search for providers.
	contentSearchMax = 10 * time.Second
	// researchInterval is the maximum delay between repeated DHT searches without a result. researchedMax is
	// the number of content IDs for which searches are repeated. It can be small because the files of a
	// directory usually come from the same peers.
	researchInterval = 30 * time.Second
	researchedMax    = 16
)

// SeekMoreSources starts a search for more sources of id. It returns false if nothing is left to try.
func (ss *SourceSet) SeekMoreSources(ctx context.Context, id content.ID) (started bool) {
	if ss.askHoldersDirectly(ctx) || ss.dialSparePeers(ctx) || ss.tryFallbackPeers(ctx) || ss.redialPeersThatHungUp(ctx) {
		return true
	}
	ss.mu.Lock()
	done := ss.searched[id]
	ss.mu.Unlock()
	if ss.private {
		return false
	}
	if done {
		return ss.searchOnceMore(ctx, id)
	}
	ss.SearchLAN(ctx, id)
	ss.SearchDHT(ctx, id)
	return true
}

// SearchLAN asks the local network for id until ctx ends and adds the neighbors that have it. The download waits
// at most LANSearchMax for their answers.
func (ss *SourceSet) SearchLAN(ctx context.Context, id content.ID) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	if ss.closed || ss.private || ss.listening[id] || len(ss.listening) >= listeningMax || !ss.engine.node.HasLAN() {
		return
	}
	ss.listening[id] = true
	ss.othersFrom = time.Now().Add(lanHead)
	ss.startAddingSources(func(done func()) {
		patience.AfterFunc(LANSearchMax, done)
		for p := range ss.engine.node.Want(ctx, id.Multihash()) {
			ss.startDialingPeer(ctx, p, true)
		}
	})
}

// SearchDHT asks the DHTs for providers of id and dials them. Only the first call for an id has an effect. A
// search without a result is repeated, because the routing table or the provider records may not be complete
// yet. The download waits for the first two searches.
func (ss *SourceSet) SearchDHT(ctx context.Context, id content.ID) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	if ss.closed || ss.private || ss.searched[id] {
		return
	}
	ss.searched[id] = true
	again := len(ss.searched) <= researchedMax && ss.engine.node.HasDHT()
	ss.startAddingSources(func(done func()) {
		for attempt := range retry.Attempts(ctx, retry.Plan{Min: SearchAgain, Max: researchInterval}) {
			asked, named := ss.findAndDialProviders(ctx, id)
			if named || !again {
				return
			}
			if _, limited := SearchDeadline(ctx); !asked || attempt.Number == 2 || limited { // with a deadline, searchOnceMore repeats it
				done()
			}
		}
	})
}

func (ss *SourceSet) findAndDialProviders(ctx context.Context, id content.ID) (askedDHT, found bool) {
	limit := contentSearchMax
	if ss.FetchedBytes() == 0 {
		limit = fitToSearchDeadline(ctx, limit, LANSearchMax)
	}
	search, cancel := patience.WithTimeout(ctx, limit)
	defer cancel()
	if !ss.engine.node.WaitDHT(search) {
		return false, false
	}
	for p := range ss.engine.node.FindProviders(search, id.Multihash()) {
		found = true
		ss.trail.Found(p, report.FoundDHT)
		ss.TryPeer(ctx, p) // dials may outlast the search, so they use ctx
	}
	return true, found
}

// A hint is a peer that a source reports as another source. It comes from an untrusted peer, which could send
// the same hint to many downloading peers to flood a machine with dials. Therefore each download dials only
// few hints, and no machine twice.

const (
	// A source can report other sources (hints). hintsMax is how many of these peers one download dials.
	// HintsOfOneMax is how many of them may come from one source.
	hintsMax      = 32
	HintsOfOneMax = 8
	// hintHostsMax is how many IP addresses are dialled for one peer that a source has reported. This is
	// enough for IPv4 and IPv6.
	hintHostsMax = 2
)

// dropImplausibleAddrs removes the addresses that are not plausible for the source that reported them. That
// source must still be connected, because otherwise all addresses count as implausible.
func (ss *SourceSet) dropImplausibleAddrs(peers []peer.AddrInfo, by *Remote) {
	for i, p := range peers {
		peers[i].Addrs = ss.engine.node.AcceptAddrs(by.id, p.Addrs)
	}
}

// dialReportedPeers dials the peers that a source reported, after dropImplausibleAddrs has checked them.
func (ss *SourceSet) dialReportedPeers(ctx context.Context, peers []peer.AddrInfo, by *Remote) {
	for _, p := range peers {
		p.Addrs = ss.admitReportedPeer(by.id, p)
		if len(p.Addrs) > 0 {
			ss.TryPeer(ctx, p)
		}
	}
}

// admitReportedPeer is called when a source has reported p as another source. It returns the addresses at which p may
// be dialled, or nil if p should not be dialled.
func (ss *SourceSet) admitReportedPeer(by peer.ID, p peer.AddrInfo) []ma.Multiaddr {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	if ss.seen[p.ID] {
		return nil
	}
	addrs := ss.hints.admitAddrs(by, p.ID, p.Addrs)
	if len(addrs) > 0 {
		ss.hinted[p.ID] = true
	}
	return addrs
}

// hintCounter counts the peers that a download has dialled because a source reported them. The zero value is ready
// to use.
type hintCounter struct {
	count int
	by    map[peer.ID]int          // number of peers that each source has reported
	at    map[netip.Prefix]peer.ID // which peer was reported at each IPv4 address or IPv6 network
}

// admitAddrs counts a peer p that a source has reported. It returns the addresses of p that may be dialled, or
// nil if a limit is reached or another peer was reported at the same addresses.
func (c *hintCounter) admitAddrs(by peer.ID, p peer.ID, addrs []ma.Multiaddr) (admitted []ma.Multiaddr) {
	if c.count == hintsMax || c.by[by] == HintsOfOneMax {
		return nil
	}
	var hosts []netip.Prefix
	for _, a := range addrs {
		host, ok := hostIPPrefix(a)
		if !ok {
			continue
		}
		if who, taken := c.at[host]; taken && who != p && !host.Addr().IsLoopback() {
			continue // another peer was reported at this address, which is normal only on loopback
		}
		if !slices.Contains(hosts, host) {
			if len(hosts) == hintHostsMax {
				continue
			}
			hosts = append(hosts, host)
		}
		admitted = append(admitted, a)
	}
	if len(admitted) == 0 {
		return nil
	}
	if c.by == nil {
		c.by = map[peer.ID]int{}
		c.at = map[netip.Prefix]peer.ID{}
	}
	c.count++
	c.by[by]++
	for _, host := range hosts {
		c.at[host] = p
	}
	return admitted
}

// hostIPPrefix returns an IP prefix that identifies a machine: an IPv4 address, or an IPv6 /64 network, because a
// machine can use any address in its /64 network.
func hostIPPrefix(a ma.Multiaddr) (netip.Prefix, bool) {
	ip, ok := node.IPOf(a)
	if !ok {
		return netip.Prefix{}, false
	}
	bits := ip.BitLen()
	if ip.Is6() && !ip.IsLoopback() {
		bits = 64
	}
	host, err := ip.WithZone("").Prefix(bits)
	return host, err == nil
}
