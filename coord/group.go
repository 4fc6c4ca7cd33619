package coord

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/coord/internal/members/lead"
	"github.com/p2pshare/p2pshare/coord/internal/pins/replica"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftnode"
	"github.com/p2pshare/p2pshare/coord/internal/state/record"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
)

// quorumWait is how long a group can be without a leader before its members report that there is no quorum.
// It allows for an election that needs a second attempt.
const quorumWait = 4 * time.Second

var (
	errStarting  = fmt.Errorf("%w: it is starting", ErrStopped)
	errEnded     = fmt.Errorf("%w: it has stopped", ErrStopped)
	errDiskHangs = fmt.Errorf("%w: it waits for its disk", ErrStopped)
)

// Group is this peer's membership of one group. It has these states:
//
//	┌─────────┐ log is damaged: wiped                  ┌───────────┐
//	│ working │ ─────────────────────────────────────→ │ rejoining │
//	└─────────┘                                        └───────────┘
//	 │   ↑   │ state differs ┌─────────────┐            ↑         │
//	 │   │   └─────────────→ │ quarantined │ ───────────┘         │
//	 │   │                   └─────────────┘ vote removed: wiped  │
//	 │   └────────────────────────────────────────────────────────┘
//	 ↓ removed                                         vote removed
//	┌─────────┐
//	│ removed │  permanently: join again with a new token
//	└─────────┘
//
// A rejoining member has deleted its log, and waits until the leader has removed its vote. Raft runs in the
// states working and quarantined. A quarantined member does not answer requests.
//
// When a new epoch begins (epoch_recover.go), the member restarts. The epoch's only voter continues in the
// state working, and the other members in rejoining. Members that are not in the epoch are removed. If two
// recoveries began the same epoch, the member stops: see ErrSplit.
//
// In addition, a member stops if its files are damaged, or if the group lacks changes that the member has
// (group_diverged.go): see Err.
//
// The methods may be called concurrently.
type Group struct {
	c             *Coord
	id            GroupID
	dir           string
	log           *slog.Logger
	pulse         chans.Bell         // rings for the regular checks; see triggerPeriodicChecks
	restarts      chan struct{}      // capacity 1; signals that group.json has changed, so the member has to restart
	offlineTasks  chan *offlineTask  // tasks for which Raft has to be stopped; Run receives them in all states
	greetQueue    chan peer.ID       // peers in another epoch that should be contacted
	unknownVoters chan peer.ID       // capacity 1; a peer that opened a Raft stream, but is not a voter as far as this member knows
	abrupt        atomic.Bool        // set by tests that simulate a crash, so that leadership is not handed over
	stopped       context.Context    // cancelled by endRun
	endRun        context.CancelFunc // ends Run permanently
	ended         chan struct{}      // closed when Run has ended

	diskFull   diskFullState
	leader     *lead.Leader
	replicator atomic.Pointer[replica.Replicator] // maintains this member's replicas; nil while the member is stopped

	writing sync.Mutex // held by updateGroupFile while it writes group.json

	life node.Lifetime // lifetime of Run

	mu         sync.Mutex
	file       record.File    // guarded by mu; the content of group.json
	raft       *raftnode.Node // guarded by mu; nil while Raft is stopped
	stopReason error          // guarded by mu: why Raft is stopped
	// leaderless is how long this member has known no leader. It grows with each pulse, so that it does not include
	// time in which this machine stalled.
	leaderless   time.Duration   // guarded by mu
	removalClaim *record.Removal // guarded by mu: another member's claim that this one was removed
	// confirmedVoter is a voter according to another voter, but not yet in this member's own state.
	confirmedVoter pinset.Peer // guarded by mu
	confirmedAt    uint64      // guarded by mu: the index of the state at that time
	damage         error       // guarded by mu: why the member has stopped; see Err
	// leaderlessAt is when members of the previous epoch last reported that they have no leader: see
	// mayRevealNewEpoch.
	leaderlessAt map[peer.ID]time.Time     // guarded by mu
	refusals     map[peer.ID]loggedRefusal // guarded by mu
}

func newGroup(c *Coord, dir string, f record.File) *Group {
	g := &Group{c: c, id: f.ID, dir: dir, log: c.log.With("group", f.Name),
		restarts: make(chan struct{}, 1), offlineTasks: make(chan *offlineTask), greetQueue: make(chan peer.ID, greetQueueMax), unknownVoters: make(chan peer.ID, 1),
		ended: make(chan struct{}), file: f, stopReason: errStarting}
	g.stopped, g.endRun = context.WithCancel(context.Background())
	g.leader = lead.New(lead.Config{Group: g.id, Self: c.selfPeer(), Dir: dir, Scrub: c.scrubPeriod(), Wall: func() time.Time { return c.wall() }, Member: leadMember{g}, Log: g.log})
	return g
}

func (g *Group) ID() GroupID { return g.id }

// Name returns the group's local name.
func (g *Group) Name() string { return g.groupFile().Name }

// Epoch returns the member's present epoch. It increases with each recovery.
func (g *Group) Epoch() uint64 { return g.groupFile().Epoch }

// groupFile returns the content of group.json. Do not modify its slices.
func (g *Group) groupFile() record.File {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.file
}

// updateGroupFile changes group.json, on disk and in memory.
func (g *Group) updateGroupFile(fn func(*record.File)) error {
	g.writing.Lock()
	defer g.writing.Unlock()
	if errors.Is(g.stopError(), ErrHalted) { // the file may not have been read yet
		if err := g.rereadGroupFile(); err != nil {
			return fmt.Errorf("%w: %w", ErrHalted, err)
		}
	}

	was := g.groupFile()
	f := was
	fn(&f)
	if reflect.DeepEqual(f, was) {
		return nil
	}
	if err := f.Write(g.dir); err != nil {
		return err
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.file = f
	return nil
}

// activeNode returns the member's Raft node if it can answer requests, otherwise ErrStopped.
func (g *Group) activeNode() (*raftnode.Node, error) {
	n, err := g.raftNode()
	if err == nil && n.FSM.Err() != nil {
		return nil, fmt.Errorf("%w: %w", ErrStopped, n.FSM.Err())
	}
	return n, err
}

// viewState calls a function with this member's state, unless the member can't answer requests.
func (g *Group) viewState(view func(*pinset.State)) {
	if n, err := g.activeNode(); err == nil {
		n.FSM.View(view)
	}
}

// findMember returns the entry of a peer in this member's state; see viewState.
func (g *Group) findMember(p pinset.Peer) (m pinset.Member, member bool) {
	g.viewState(func(s *pinset.State) { m, member = s.Member(p) })
	return m, member
}

// findTombstone returns the record of a peer's removal in this member's state; see viewState.
func (g *Group) findTombstone(p peer.ID) (t pinset.Tombstone, removed bool) {
	g.viewState(func(s *pinset.State) { t, removed = s.Tombstone(pinset.Peer(p.String())) })
	return t, removed
}

func (g *Group) raftNode() (*raftnode.Node, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.raft == nil {
		return nil, g.stopReason
	}
	return g.raft, nil
}

func (g *Group) setRaft(n *raftnode.Node, why error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.raft = n
	g.stopReason = why
	g.confirmedVoter = ""
	g.leaderless = 0 // from now on, the group has quorumWait to elect a leader before noLeaderError returns ErrNoQuorum
}

func (g *Group) newStreamOpening() wire.Opening {
	f := g.groupFile()
	return wire.Opening{Group: g.id, Epoch: f.Epoch, Record: f.EpochDigest()}
}

func (g *Group) memberAddrInfo(p peer.ID) peer.AddrInfo {
	info := peer.AddrInfo{ID: p}
	name := pinset.Peer(p.String())
	add := func(addrs []string) {
		for _, a := range addrs {
			if m, err := ma.NewMultiaddr(a); err == nil && !slices.ContainsFunc(info.Addrs, m.Equal) {
				info.Addrs = append(info.Addrs, m)
			}
		}
	}
	member, _ := g.findMember(name)
	add(member.Addrs)
	f := g.groupFile()
	for _, k := range slices.Concat(f.Members, f.Former) {
		if k.Peer == name {
			add(k.Addrs)
		}
	}
	return info
}

// Err returns why this member has stopped, or nil if it has not. ErrDamaged and ErrUnreadable are permanent.
// After ErrHalted, the member usually continues automatically, except if the error wraps ErrDiverged. Other
// groups and shares are not affected. After Close, Err returns ErrClosed.
func (g *Group) Err() error {
	if err := g.c.life.Err(); err != nil {
		return err
	}
	return g.stopError()
}

// stopError is like Err, but does not return ErrClosed after Close.
func (g *Group) stopError() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.damage
}

func (g *Group) setStopError(err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.damage = err
}

// noLeaderError returns ErrNoLeader while an election may be in progress, and ErrNoQuorum after a longer
// time.
func (g *Group) noLeaderError() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.leaderless > quorumWait {
		return ErrNoQuorum
	}
	return ErrNoLeader
}

func (g *Group) askMember(ctx context.Context, p pinset.Peer, r wire.Request) (wire.Answer, error) {
	id, err := peer.Decode(string(p))
	if err != nil {
		return wire.Answer{}, err
	}
	return g.c.links.Ask(ctx, g.memberAddrInfo(id), g.newStreamOpening(), r)
}
