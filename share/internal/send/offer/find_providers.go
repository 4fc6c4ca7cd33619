package offer

import (
	"context"
	"iter"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/node/kit/patience"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/internal/transfer/providers"
)

// untestedMax is how many providers of a number are dialled again and again, even if they are silent. Further ones must first accept
// a connection, so that earlier senders with that number can't use up askedMax or askParallel.
const untestedMax = askParallel / 2

// findProvidersOutsideIPFS searches for the key of a number, which the servers of the public IPFS DHT must not see.
func (f *codeSearch) findProvidersOutsideIPFS(ctx context.Context, key multihash.Multihash) iter.Seq[peer.AddrInfo] {
	const closest = 20 // servers that store a record
	n := f.desk.cfg.Node
	if n.HasIPFS() {
		return n.FindProvidersWithin(ctx, key, closest, nil)
	}
	return n.FindProviders(ctx, key)
}

// askProviders starts asking the providers of the code's number, for as long as ctx lasts.
func (f *codeSearch) askProviders(ctx context.Context, find providers.Find) {
	result := providers.Ask(ctx, providers.Search{Node: f.desk.cfg.Node, Find: find, Key: f.code.Key(), Ask: func(p peer.AddrInfo) bool {
		if f.mustTest(p.ID) && !f.acceptsConnection(ctx, p) {
			return false
		}
		f.startAskingPeers(ctx, slices.Values([]peer.AddrInfo{p}), false)
		return true
	}})

	f.mu.Lock()
	defer f.mu.Unlock()
	f.unasked = result.Unasked
}

// mustTest reports whether p must accept a connection before it is asked.
func (f *codeSearch) mustTest(p peer.ID) bool {
	f.mu.Lock()
	defer f.mu.Unlock()

	if f.seen[p] || f.desk.cfg.Blocked(p) { // startAskingPeers skips it
		return false
	}
	f.untested++
	return f.untested > untestedMax
}

func (f *codeSearch) acceptsConnection(ctx context.Context, p peer.AddrInfo) bool {
	dialling, cancel := patience.WithTimeout(ctx, fetch.DialMax)
	defer cancel()
	err := f.desk.cfg.Node.Connect(dialling, p)
	if err == nil {
		return true
	}

	f.mu.Lock()
	hasRoom := len(f.dialErrs) < askedMax
	f.mu.Unlock()
	if hasRoom {
		f.recordDial(ctx, p.ID, err)
	}
	return false
}
