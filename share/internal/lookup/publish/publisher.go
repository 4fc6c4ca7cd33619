// Package publish makes the shares of this peer known. It signs their manifests, announces the keys by which
// they are found in the DHTs, and withdraws both when a share ends. Package node announces the keys again
// before their records expire. This regular announcement is called the sweep.
//
// It does not decide what is shared. Package add does, and calls Publisher.Publish, Republish and Retire.
// Begin with these, in sign.go. revise.go publishes a version of a directory in which few files have changed.
// Publisher.Run (pause.go, announce.go, repeat.go) keeps the shares announced.
// keys.go has the keys of a share, sweep.go their regular announcement, and renew.go signs manifests again.
// withdrawal.go withdraws names. ipfs.go selects the keys that are announced in the public IPFS DHT.
// answer.go answers lookups for the shares of one network.
package publish

import (
	"iter"
	"log/slog"
	"math"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/internal/store/access"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/listing"
	"github.com/p2pshare/p2pshare/share/internal/transfer/manifest"
)

type Config struct {
	Node     *node.Node
	Catalog  *catalog.Catalog
	Listings *listing.Dir
	// Remove removes a replaced share from the catalog.
	Remove func(catalog.Key) error
	// ReplicaKeys yields the keys of the replicas that this peer stores for groups. It ends at the first error.
	ReplicaKeys func() iter.Seq2[multihash.Multihash, error]
	// Terms decides which shares are served, and so which are announced.
	Terms *access.Terms
	Asker func(peer.ID, node.Via) access.Asker
	Log   *slog.Logger
}

// Publisher signs, announces and withdraws the shares of this peer. Its methods are safe for concurrent use.
type Publisher struct {
	Config
	// signing has a lock for each name. The lock is held from reading the name's last sequence number until
	// the next number is recorded, so that the numbers always increase.
	signing    *nameTurns
	highestSeq sync.Map     // name digest → int64; see findHighestSeq
	revision   atomic.Int64 // see Publisher.Revision

	announcedPins sync.Map // by catalog.Key; see noteAnnouncedPin

	later            shareQueue    // shares that Run must announce; at most laterMax
	toProvide        shareQueue    // shares whose keys Run must pass to package node for regular announcement
	announcing       chan struct{} // one token for each Announce that waits for the network; capacity announceParallel
	wordLimitReached chan struct{} // gets a value when there are more words than may be announced regularly; capacity 1
	withdrawn        chan struct{} // gets a value when names were withdrawn; capacity 1
	roundDue         chan struct{} // gets a value at the interval refreshEvery; capacity 1
	inIPFS           atomic.Bool   // the public IPFS DHT is used for shares; see UseIPFS
	wordCount        atomic.Int64  // number of words that are announced regularly, approximately
	pairCount        atomic.Int64  // number of pairs of words that are announced regularly, approximately
}

// New returns a Publisher. Until Run is called, it only announces the shares that are passed to Announce. From now on,
// the catalog records the withdrawals of names.
func New(c Config) *Publisher {
	pb := &Publisher{Config: c, signing: newNameLocks(),
		later: newShareQueue(laterMax), toProvide: newShareQueue(math.MaxInt),
		announcing: make(chan struct{}, announceParallel), wordLimitReached: make(chan struct{}, 1), withdrawn: make(chan struct{}, 1),
		roundDue: make(chan struct{}, 1)}
	pb.inIPFS.Store(c.Node.HasIPFS() && !pb.IsPaused())
	c.Catalog.Withdraw = pb.decideWithdrawal
	c.Catalog.AsAnnounced = pb.asAnnounced
	return pb
}

// Manifests and records expire by the wall clock, but timers ignore it: they stop while a machine sleeps, and
// a small computer without a battery-backed clock learns the time minutes after its start.

const (
	// clockLook is how often the clock is checked.
	clockLook = time.Minute
	// clockSet is the smallest jump of the wall clock that counts as a change of the clock.
	clockSet = time.Hour
)

// repeatSchedule determines when a repeated task is due again. The interval is refreshEvery.
type repeatSchedule struct {
	last  time.Time
	ahead time.Duration // how much further the wall clock has advanced than the monotonic clock since the last round; set by each check
}

// startRoundIfDue reports whether the next round is due, and if so, records now as its start. clockChanged is true if the wall
// clock was changed, or the machine has slept, since the last call.
func (r *repeatSchedule) startRoundIfDue(now time.Time) (due, clockChanged bool) {
	due, clockChanged = r.checkDueAfter(now.Sub(r.last), now.Round(0).Sub(r.last.Round(0)))
	if due {
		*r = repeatSchedule{last: now}
	}
	return due, clockChanged
}

// checkDueAfter reports whether the repeated task is due again, and whether the wall clock was changed. Both arguments are the
// time since the task last ran.
func (r *repeatSchedule) checkDueAfter(byTimers, byWallClock time.Duration) (due, clockChanged bool) {
	ahead := byWallClock - byTimers
	clockChanged = (ahead - r.ahead).Abs() >= clockSet
	r.ahead = ahead
	return max(byTimers, byWallClock) >= refreshEvery, clockChanged
}

// isAcceptedSeq reports whether other peers accept a sequence number (seq) of this peer. They refuse a number
// that this peer made while its clock was ahead. If the clock shows a time before this program was built, it
// is wrong, and isAcceptedSeq always returns true. This happens on small computers that have just started.
func isAcceptedSeq(seq int64, now time.Time) bool {
	return seq <= now.Add(manifest.ClockSkew).UnixMilli() || now.Before(buildTime())
}

var buildTime = sync.OnceValue(func() (at time.Time) {
	if build, ok := debug.ReadBuildInfo(); ok {
		for _, s := range build.Settings {
			if s.Key == "vcs.time" {
				at, _ = time.Parse(time.RFC3339, s.Value)
			}
		}
	}
	return at
})

// nameTurns has a lock for each name.
type nameTurns struct {
	mu    sync.Mutex
	freed *sync.Cond        // signalled when names were unlocked
	taken map[[32]byte]bool // guarded by mu: digests of the locked names
}

func newNameLocks() *nameTurns {
	t := &nameTurns{taken: map[[32]byte]bool{}}
	t.freed = sync.NewCond(&t.mu)
	return t
}

// lockNames waits until none of the names with these digests is locked, and locks them until the returned function
// is called.
func (t *nameTurns) lockNames(digests ...[32]byte) (end func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for slices.ContainsFunc(digests, func(d [32]byte) bool { return t.taken[d] }) {
		t.freed.Wait()
	}
	for _, d := range digests {
		t.taken[d] = true
	}
	return func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		for _, d := range digests {
			delete(t.taken, d)
		}
		t.freed.Broadcast()
	}
}
