package neighbors

import (
	"context"
	"iter"
	"net/netip"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	mh "github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/node/kit/chans"
)

// wantAt lists when Want multicasts its question, counted from the start of the call.
var wantAt = []time.Duration{0, 100 * time.Millisecond, 400 * time.Millisecond}

// foundMax is the maximum number of unread answers for a call of Want. It also limits how many neighbors are
// asked by unicast at once.
const foundMax = 64

// wantCall is a call of Want in progress.
type wantCall struct {
	prefixes []keyPrefix
	found    chan peer.AddrInfo // capacity foundMax
}

// Want asks the local networks for providers of keys; see Node.Want of package node.
func (l *Network) Want(ctx context.Context, keys ...mh.Multihash) iter.Seq[peer.AddrInfo] {
	return func(yield func(peer.AddrInfo) bool) {
		w := &wantCall{prefixes: truncateKeysToPrefixes(keys), found: make(chan peer.AddrInfo, foundMax)}
		if l == nil || len(w.prefixes) == 0 {
			return
		}

		l.mu.Lock()
		l.wants[w] = struct{}{}
		asked := l.snapshotNeighborRevisions()
		l.mu.Unlock()
		defer func() {
			l.mu.Lock()
			delete(l.wants, w)
			l.mu.Unlock()
		}()

		seen := map[peer.ID]bool{}
		times := 0
		next := time.NewTimer(0)
		defer next.Stop()

		for {
			change := l.NextChange()
			select {
			case <-ctx.Done():
				return
			case p := <-w.found:
				if seen[p.ID] {
					continue
				}
				seen[p.ID] = true
				if !yield(p) {
					return
				}
			case <-next.C:
				l.sendPresenceToAll(presence{Type: presenceWant, Want: w.prefixes, Ask: l.currentNonce("", time.Now())})
				times++
				if times < len(wantAt) {
					next.Reset(wantAt[times] - wantAt[times-1])
				}
				if times == 2 && len(seen) == 0 {
					l.askChangedNeighbors(w, nil) // also ask by unicast, because multicast may be blocked, or slow over Wi-Fi
				}
			case <-change:
				asked = l.askChangedNeighbors(w, asked)
			}
		}
	}
}

func truncateKeysToPrefixes(keys []mh.Multihash) []keyPrefix {
	var prefixes []keyPrefix
	for _, k := range keys[:min(len(keys), wantMax)] {
		d, err := mh.Decode(k)
		if err != nil || len(d.Digest) < len(keyPrefix{}) {
			continue
		}
		if p := keyPrefix(d.Digest); !slices.Contains(prefixes, p) {
			prefixes = append(prefixes, p)
		}
	}
	return prefixes
}

// neighborRev changes when a neighbor restarts or provides other keys than before.
type neighborRev struct{ boot, rev int64 }

// snapshotNeighborRevisions returns a neighborRev for each neighbor, to find out later which neighbors have changed.
// The caller holds l.mu.
func (l *Network) snapshotNeighborRevisions() map[peer.ID]neighborRev {
	revs := map[peer.ID]neighborRev{}
	for id, k := range l.table.byID {
		revs[id] = neighborRev{k.boot, k.Rev}
	}
	return revs
}

// askChangedNeighbors asks neighbors by unicast. The last argument is the result of the previous call: neighbors that
// have not changed since then are not asked again. The number of questions to one address is limited, because
// the address may be forged. Neighbors above the limit are asked at the next change.
func (l *Network) askChangedNeighbors(w *wantCall, asked map[peer.ID]neighborRev) map[peer.ID]neighborRev {
	var to []netip.AddrPort
	now := time.Now()

	l.mu.Lock()
	revs := l.snapshotNeighborRevisions()
	for id, r := range revs {
		if before, ok := asked[id]; ok && before == r {
			continue
		}
		from := l.table.byID[id].from
		if len(to) == foundMax || !l.limits.allowUnicastTo(from.Addr(), now) {
			delete(revs, id)
			continue
		}
		to = append(to, from)
	}
	l.mu.Unlock()

	for _, a := range to {
		question := presence{Type: presenceWant, Want: w.prefixes, Ask: l.currentNonce("", time.Now())}
		l.sendPresence(question, a, l.beacon.LinkTo(a.Addr()))
	}
	return revs
}

// deliverAnswer passes an answer to the calls of Want that asked for it.
func (l *Network) deliverAnswer(h message, now time.Time) {
	if len(h.addrs) == 0 {
		return
	}

	l.mu.Lock()
	defer l.mu.Unlock()

	k := l.table.byID[h.sender]
	for w := range l.wants {
		asked := slices.ContainsFunc(h.Want, func(p keyPrefix) bool { return slices.Contains(w.prefixes, p) })
		if !asked {
			continue
		}

		// A full channel drops the answer, because the caller of Want has enough unread ones.
		isDelivered := chans.TrySend(w.found, peer.AddrInfo{ID: h.sender, Addrs: h.addrs})
		if isDelivered && k != nil {
			k.useful = now
		}
	}
}

func (l *Network) providedKeyPrefixes(h message) []keyPrefix {
	match := l.config.Match
	if match == nil || !l.isAnnouncing() {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(h.Want), func(p keyPrefix) bool { return !match(h.sender, h.from.Addr().Unmap(), p[:]) })
}
