package words

import (
	"cmp"
	"context"
	"encoding/binary"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/patience"
	"github.com/p2pshare/p2pshare/share/report"
)

// metPeers has the peers that the user has named by their addresses. Their names count like those of neighbors.
type metPeers struct {
	mu   sync.Mutex
	byID map[peer.ID]node.Neighbor // guarded by mu
}

// ListDevices returns the neighbors, and the peers that MeetPeers has reached and that are still connected.
func (in *Interpreter) ListDevices() []node.Neighbor {
	in.met.mu.Lock()
	all := maps.Clone(in.met.byID)
	in.met.mu.Unlock()
	maps.DeleteFunc(all, func(p peer.ID, _ node.Neighbor) bool { return !in.Node.Connected(p) })
	for _, n := range in.Node.Neighbors() {
		all[n.ID] = n
	}
	return slices.SortedFunc(maps.Values(all), func(a, b node.Neighbor) int { return cmp.Compare(a.ID, b.ID) })
}

// MeetPeers implements Library.MeetPeers of package share.
func (in *Interpreter) MeetPeers(ctx context.Context, peers []peer.AddrInfo) []node.Neighbor {
	ctx, cancel := patience.WithTimeout(ctx, listMax)
	defer cancel()
	met := make([]node.Neighbor, len(peers))
	var wg sync.WaitGroup
	for i, p := range peers {
		wg.Go(func() { met[i] = in.meetPeer(ctx, p) })
	}
	wg.Wait()
	return slices.DeleteFunc(met, func(n node.Neighbor) bool { return n.ID == "" })
}

// meetPeer returns the zero value if p does not answer.
func (in *Interpreter) meetPeer(ctx context.Context, p peer.AddrInfo) node.Neighbor {
	p, err := in.Node.Learn(ctx, p)
	if err != nil {
		return node.Neighbor{}
	}
	shared, err := in.Searcher.SharesOf(ctx, p, 1)
	if err != nil {
		return node.Neighbor{}
	}
	n := node.Neighbor{ID: p.ID, Alias: shared.Alias, Addrs: p.Addrs, Rev: deriveRevision(shared), Seen: time.Now()}
	in.met.mu.Lock()
	defer in.met.mu.Unlock()
	in.met.byID[n.ID] = n
	return n
}

// deriveRevision returns a number that changes with the number of shares, and with the newest one.
func deriveRevision(shared report.Shared) int64 {
	if len(shared.First) == 0 {
		return 0
	}
	return int64(shared.Total) + int64(binary.BigEndian.Uint32(shared.First[0].ID[:]))
}

// CallDevice implements Library.CallDevice of package share.
func (in *Interpreter) CallDevice(ctx context.Context, name string, peers []peer.AddrInfo) {
	addrs := in.ProbedAddrs(name)
	in.MeetPeers(ctx, peers) // it remembers their names

	var wg sync.WaitGroup
	for _, ip := range addrs {
		wg.Go(func() { in.Node.Probe(ctx, netip.PrefixFrom(ip, ip.BitLen())) }) // after an error, the device stays unknown
	}
	wg.Wait()
}
