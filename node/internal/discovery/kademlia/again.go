package kademlia

import (
	"context"
	"slices"
	"time"

	dht "github.com/libp2p/go-libp2p-kad-dht"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/kit/lifecycle"
)

// A record is found if it is stored by the peers closest to its key. A peer that has just joined does not know
// all of them yet, and later they change when many peers join or leave. So announcements are repeated when a
// quarter of the members of the routing tables has changed.
const (
	changedPart = 4
	// againFirst is the first interval between two checks of the members; each wait is shortened at random. The
	// interval doubles with each repetition up to againMost, which limits the traffic in a network that always
	// changes. It halves after a check that finds few changes.
	againFirst = 2 * time.Minute
	againMost  = time.Hour
	// againPerKey limits the average rate of repetitions: a peer with 1,000 keys may repeat them every two minutes,
	// and one with 10,000 every twenty.
	againPerKey = againFirst / 1000
)

// reannounceAfterChurn repeats announcements when many members of the routing tables have changed, until ctx ends.
func (r *DHT) reannounceAfterChurn(ctx context.Context) error {
	var known map[peer.ID]bool      // the members at the last repetition; nil before the first one
	owed, last := false, time.Now() // a repetition waits for againPerKey; the time of the last one
	for wait := againFirst; lifecycle.Sleep(ctx, lifecycle.Jitter(wait)) == nil; {
		if members := r.tablePeers(); r.canAnnounce() && hasManyChanges(known, members) {
			if known == nil {
				r.Entered()
			}
			known = members
			owed = true
			wait = min(2*wait, againMost)
		} else {
			wait = max(wait/2, againFirst)
		}
		if !owed || r.sweep == nil {
			continue
		}
		keys, err := r.sweep.keys.Size(ctx)
		if err == nil && time.Since(last) >= time.Duration(keys)*againPerKey {
			owed = false
			last = time.Now()
			err = r.sweep.announceAll(ctx)
		}
		if err != nil && ctx.Err() == nil {
			r.Log.Warn("repeating announcements failed", "err", err)
		}
	}
	return nil
}

// canAnnounce reports whether this peer has an address to announce in a DHT that has other members.
func (r *DHT) canAnnounce() bool {
	return slices.ContainsFunc(r.nonEmptyDHTs(ReachAll), func(d *dht.IpfsDHT) bool { return len(d.FilteredAddrs()) > 0 })
}

// hasManyChanges reports whether many of the members are new, or many of the known ones have left.
func hasManyChanges(known, members map[peer.ID]bool) bool {
	stayed := 0
	for p := range members {
		if known[p] {
			stayed++
		}
	}
	most := max(len(known), len(members))
	return len(members) > 0 && (most-stayed)*changedPart >= most
}
