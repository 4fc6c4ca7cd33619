package node

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/protocol/identify"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/lifecycle"
)

// exclusions remembers whether this peer has recently dialled a peer that treats it as an outsider.
type exclusions struct {
	mu       sync.Mutex
	last     error     // guarded by mu: names that peer
	at       time.Time // guarded by mu: when it was dialled
	unlisted []dialled // guarded by mu: peers whose protocols are not known yet
}

// dialled is a connection that a search may use. A peer without a key recognizes a closed network only by the other
// peer's list of protocols, which can arrive after the answer to a request.
type dialled struct {
	peer   peer.ID
	at     time.Time
	listed <-chan struct{} // closed when the list has arrived, or has failed
}

// exclusionAge is how long an exclusion is reported. It covers the search that has dialled the peer.
const exclusionAge = 15 * time.Second

// recordExclusion remembers if p, which was just dialled, hides its shares from this peer.
func (r *rollCaller) recordExclusion(ctx context.Context, p peer.ID) {
	r.keys.awaitKeyComparison(ctx, p)

	h, identifies := r.host.(interface{ IDService() identify.IDService })
	conns := r.host.Network().ConnsToPeer(p)
	if identifies && len(conns) > 0 {
		d := dialled{p, time.Now(), h.IDService().IdentifyWait(conns[0])}
		r.excluded.mu.Lock()
		r.excluded.unlisted = append(r.excluded.unlisted, d)
		r.excluded.mu.Unlock()
	}

	r.checkListedPeers()
}

// checkListedPeers compares the keys of the dialled peers whose protocols are known, and returns the others.
func (r *rollCaller) checkListedPeers() (unlisted []dialled) {
	e := &r.excluded
	e.mu.Lock()
	defer e.mu.Unlock()

	for _, d := range e.unlisted {
		isListed := lifecycle.IsClosed(d.listed)
		err := r.keys.compareKeys(d.peer)
		switch {
		case err == KeyUnwanted || r.bootstrapper.isBootstrapPeer(d.peer):
		case err != nil && !d.at.Before(e.at):
			e.last = Errorf("the device %s %w", d.peer, err)
			e.at = d.at
		case !isListed:
			unlisted = append(unlisted, d)
		}
	}

	e.unlisted = slices.Clone(unlisted)
	return unlisted
}

// AwaitExclusion returns Absent.Excluded for the peers that were dialled until now. It waits for their lists of
// protocols, so ctx needs a deadline.
func (n *Node) AwaitExclusion(ctx context.Context) error {
	if err := n.life.Err(); err != nil {
		return err
	}
	return n.rollCall.awaitExclusion(ctx)
}

func (r *rollCaller) awaitExclusion(ctx context.Context) error {
	for _, d := range r.checkListedPeers() {
		chans.Await(ctx, d.listed) // when ctx ends, the peer counts as one of an open network
	}
	r.checkListedPeers()

	r.excluded.mu.Lock()
	defer r.excluded.mu.Unlock()
	if time.Since(r.excluded.at) < exclusionAge {
		return r.excluded.last
	}
	return nil
}
