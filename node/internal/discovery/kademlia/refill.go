package kademlia

import (
	"bufio"
	"bytes"
	"context"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	dht "github.com/libp2p/go-libp2p-kad-dht"
	pb "github.com/libp2p/go-libp2p-kad-dht/pb"
	kb "github.com/libp2p/go-libp2p-kbucket"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	mh "github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/node/kit/lifecycle"
	"github.com/p2pshare/p2pshare/node/kit/patience"
	"github.com/p2pshare/p2pshare/node/kit/retry"
)

// A server that connects again may have lost its store, and has missed the keys that were added while it was away.
// Servers don't report this, so a bootstrap peer gets all its records again. Behind home routers, it is the only
// server. The records need no lookups, so their rate does not depend on the round trip time.
const (
	// refillBatch records are sent, followed by refillPause: at most 500 a second, which is 1 to 2 Mbit/s.
	refillBatch = 500
	refillPause = time.Second
	// A server must confirm the next confirmEvery records within refillWait. A limit for the whole batch would be missed by
	// all of a thousand peers that send at once, and they would all begin again with the same records.
	confirmEvery = 10
	refillWait   = time.Minute
)

// Refill sends the server p the records of all keys of KeepProviding for which it is one of the closest servers. It does
// so when p is in a routing table and this peer has an address, and again after each ResetProviding, until ctx
// ends. The channel that changed returns must be closed when a routing table or this peer's addresses change.
//
// Refill sends nothing before the first ResetProviding, because the keys of an earlier run may be private by now.
func (r *DHT) Refill(ctx context.Context, p peer.ID, changed func() <-chan struct{}) {
	if r == nil || r.sweep == nil {
		return
	}
	sentAfter := map[*dht.IpfsDHT]int64{} // for each DHT, the number of resets before p got the records
	for range retry.Attempts(ctx, retry.Plan{Min: time.Second, Max: time.Hour}, changed, r.sweep.reset.Next) {
		for _, d := range r.nonEmptyDHTs(ReachAll) {
			resets := r.sweep.resets.Load()
			if sentAfter[d] == resets || d.RoutingTable().Find(p) == "" || len(d.FilteredAddrs()) == 0 {
				continue
			}
			if err := r.sendAllRecords(ctx, d, p, resets); err != nil {
				r.Log.Debug("sending records again failed", "peer", p, "err", err)
				continue
			}
			sentAfter[d] = resets
		}
	}
}

// sendAllRecords sends the records in batches. It skips keys that are withdrawn meanwhile, and ends early if the
// number of resets changes, because Refill then begins again.
func (r *DHT) sendAllRecords(ctx context.Context, d *dht.IpfsDHT, p peer.ID, resets int64) error {
	unsent := r.sweep.refills.begin()
	defer r.sweep.refills.end(unsent)
	keys, err := r.sweep.keys.Get(ctx, "")
	if err != nil {
		return err
	}
	if table := d.RoutingTable(); table.Size() > correctorCopies {
		keys = slices.DeleteFunc(keys, func(k mh.Multihash) bool {
			return !slices.Contains(table.NearestPeers(kb.ConvertKey(string(k)), correctorCopies), p)
		})
	}
	// This order has the keys of names (SHA-256) before those of content (BLAKE3), of which there may be many more.
	slices.SortFunc(keys, func(a, b mh.Multihash) int { return bytes.Compare(a, b) })
	unsent.left.Store(int64(len(keys)))
	for batch := range slices.Chunk(keys, refillBatch) {
		if r.sweep.resets.Load() != resets {
			return nil
		}
		if err := r.sendRecords(ctx, d, p, r.sweep.refills.takeBatch(unsent, batch)); err != nil {
			return err
		}
		if err := lifecycle.Sleep(ctx, refillPause); err != nil {
			return err
		}
	}
	return nil
}

// sendRecords sends records to p, and waits until p has handled them.
func (r *DHT) sendRecords(ctx context.Context, d *dht.IpfsDHT, p peer.ID, keys []mh.Multihash) error {
	self := peer.AddrInfo{ID: d.PeerID(), Addrs: d.FilteredAddrs()}
	if len(self.Addrs) == 0 {
		return ErrNoAddress
	}
	opening, cancel := patience.WithTimeout(ctx, refillWait)
	defer cancel()
	proto := protocolWAN
	if d == r.Dual.LAN {
		proto = protocolLAN
	}
	s, err := r.Host.NewStream(network.WithNoDial(opening, "refill"), p, proto)
	if err != nil {
		return err
	}
	return sendWhileConfirmed(ctx, s, func() { s.Reset() }, self, keys)
}

// sendWhileConfirmed writes the records of self to s, for as long as the server makes progress. It calls abort, which must
// end all reads and writes of s, at the latest when it returns.
func sendWhileConfirmed(ctx context.Context, s io.ReadWriter, abort func(), self peer.AddrInfo, keys []mh.Multihash) error {
	var writing sync.WaitGroup
	defer writing.Wait()
	defer abort()
	writing.Go(func() {
		if writeRecords(s, self, keys) != nil {
			abort()
		}
	})
	in := bufio.NewReader(s)
	for range slices.Chunk(keys, confirmEvery) {
		wait, cancel := patience.WithTimeout(ctx, refillWait)
		stop := context.AfterFunc(wait, abort)
		_, err := readKadMessage(in)
		stop()
		cancel()
		if err != nil {
			return err
		}
	}
	return nil
}

// writeRecords writes a ping after every confirmEvery records. Records have no answer, but a server handles the messages of a
// stream in order.
func writeRecords(w io.Writer, self peer.AddrInfo, keys []mh.Multihash) error {
	out := bufio.NewWriter(w)
	record := pb.NewMessage(pb.Message_ADD_PROVIDER, nil, 0)
	record.ProviderPeers = pb.RawPeerInfosToPBPeers([]peer.AddrInfo{self})
	for some := range slices.Chunk(keys, confirmEvery) {
		for _, record.Key = range some {
			if err := writeKadMessage(out, record); err != nil {
				return err
			}
		}
		if err := writeKadMessage(out, pb.NewMessage(pb.Message_PING, nil, 0)); err != nil {
			return err
		}
	}
	return out.Flush()
}

// refills has the running calls of sendAllRecords. The zero value is ready.
type refills struct {
	mu      sync.Mutex
	running []*refill // guarded by mu
}

type refill struct {
	left      atomic.Int64    // number of keys that were not sent yet
	withdrawn map[string]bool // guarded by refills.mu: keys that were withdrawn since the refill began
}

func (rs *refills) begin() *refill {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	f := &refill{withdrawn: map[string]bool{}}
	rs.running = append(rs.running, f)
	return f
}

func (rs *refills) end(f *refill) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	rs.running = slices.DeleteFunc(rs.running, func(g *refill) bool { return g == f })
}

// withdrawKeys makes the running refills skip keys.
func (rs *refills) withdrawKeys(keys []mh.Multihash) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for _, f := range rs.running {
		for _, k := range keys {
			f.withdrawn[string(k)] = true
		}
	}
}

// takeBatch counts a batch of f as sent, and returns its keys without the withdrawn ones.
func (rs *refills) takeBatch(f *refill, batch []mh.Multihash) []mh.Multihash {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	f.left.Add(-int64(len(batch)))
	return slices.DeleteFunc(batch, func(k mh.Multihash) bool { return f.withdrawn[string(k)] })
}

// countUnsentKeys returns the number of keys that the slowest refill still has to send.
func (rs *refills) countUnsentKeys() (unsent int64) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for _, f := range rs.running {
		unsent = max(unsent, f.left.Load())
	}
	return unsent
}
