package node

import (
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
)

// A full bootstrap peer closes the connections of devices without a place, so that new callers get in. Such a device would only
// push out the next one if it dialled again at once. So it rests, until the pause is over or it needs the DHT.
const (
	restFirst = 2 * time.Minute
	restMax   = 30 * time.Minute
)

// restingDials has the bootstrap peers that are not dialled now because they are full. The zero value is ready, and its methods
// are safe for concurrent use.
type restingDials struct {
	mu    sync.Mutex
	peers map[peer.ID]restingDial // guarded by mu
}

type restingDial struct {
	peer peer.AddrInfo
	end  context.CancelFunc
}

// nextRest returns the longest pause after another refusal. last is 0 at the first one.
func nextRest(last time.Duration) time.Duration { return min(max(2*last, restFirst), restMax) }

// rest waits for half of most to all of it. It ends early when this machine moves to another network, and with endRests.
func (b *bootstrapper) rest(ctx context.Context, p peer.AddrInfo, most time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, most/2+rand.N(most/2))
	defer cancel()
	defer context.AfterFunc(b.UntilMove(), cancel)()

	b.resting.add(restingDial{p, cancel})
	defer b.resting.remove(p.ID)
	<-ctx.Done()
}

// endRests dials the full bootstrap peers now, and waits for the results.
func (b *bootstrapper) endRests(ctx context.Context) {
	var dials sync.WaitGroup
	for _, r := range b.resting.list() {
		dials.Go(func() {
			defer r.end()
			b.dialPeer(ctx, r.peer) // the dial that follows the rest records a failure
		})
	}
	dials.Wait()
}

func (r *restingDials) add(d restingDial) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.peers == nil {
		r.peers = map[peer.ID]restingDial{}
	}
	r.peers[d.peer.ID] = d
}

func (r *restingDials) remove(p peer.ID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.peers, p)
}

func (r *restingDials) list() []restingDial {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Collect(maps.Values(r.peers))
}
