// Package raftnode runs hashicorp/raft for this peer as a member of one group. It maintains the group's
// state, commits commands, and provides linearizable reads. coord/internal/state/pinset defines the commands, and
// coord/internal/state/raftlog stores the persistent data. Package coord handles requests, permissions, and the
// choice of voters.
//
// Typical use:
//
//	n, err := raftnode.Open(raftnode.Config{Group: id, Dir: dir, Carrier: carrier, …})
//	group.Go(func() error { return n.Run(ctx) })     // returns the error that stopped it
//	result, err := n.Apply(ctx, frame)               // on the leader: returns after the commit
//	err = n.ReadIndex(ctx)                           // on the leader: makes the next read linearizable
//	n.FSM.View(func(s *pinset.State) { … })
//	n.Close(true)
//
// Begin reading with Open. hashicorp/raft v1.8.0 guarantees less than Raft's dissertation in four cases, which
// are corrected here: how a leader checks that it still leads (acks.go), which entries it reports as
// committed (capCommitIndex), how entries after a snapshot are repeated (mayHaveFirstEntry), and for whom a member
// votes (candidateCarrier). log.go lets a leader send entries while its own disk still writes them.
// pace.go lets a member catch up over a slow connection.
package raftnode

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftlog"
)

// RPCTimeout is how long a member may take to answer a request that has arrived. So it is also the time until a network
// failure that drops packets is noticed.
const RPCTimeout = 3 * time.Second

// Other time limits. Those of elections are in election.go.
const (
	enqueueTimeout  = time.Second           // time without a response after which Raft's main loop is considered blocked by the disk
	changeTimeout   = 5 * time.Second       // time limit for changing Raft's list of members
	handOverTimeout = 2 * time.Second       // time limit for transferring leadership before a stop
	shutdownTimeout = 3 * time.Second       // time limit for ending Raft's goroutines, one of which may hang in a write
	muteTime        = 2 * raftlog.SlowAgain // how long Carrier.Mute lasts; it is renewed while the write hangs
)

// These values control when Raft takes a snapshot and how much of the log it keeps. A member that was offline
// gets the missing entries if the log still has them, otherwise the whole state. A million pins take 135 MB,
// and an entry 300 bytes. After a restart, entries since the last snapshot are applied again, which takes
// about 30 µs each. A short snapshotInterval limits their number.
const (
	snapshotInterval  = 5 * time.Second
	snapshotThreshold = 64 << 10
	trailingLogs      = 64 << 10
	appendEntriesMax  = 128 // entries in one message; each has up to 256 KiB, but usually 300 bytes
)

// RecentLogs is how many entries are kept in memory, for sending them to followers and for the FSM.
const RecentLogs = 512

type Config struct {
	Group pinset.Digest // ID of the group
	Dir   string        // directory of the log and the snapshots, see raftlog
	Log   *slog.Logger
	// Carrier transports Raft's messages. Open takes ownership of it, even if Open fails.
	Carrier Carrier
	// Bootstrap creates a new group with this member as the only voter, if the directory is empty.
	Bootstrap bool
	// Joined is the log index at which this member has joined the group; 0: unknown.
	Joined uint64
	// AbstainsUntil is the log index up to which this member has no vote, whatever the log says: see abstain.go.
	AbstainsUntil uint64
	// Votes reports whether a member is a voter: see learnerCarrier.
	Votes func(pinset.Peer) bool
	// OnMembers is called without locks when the members may have changed.
	OnMembers func()

	// Raftlog configures the log. Open replaces its fields Log and OnSlow.
	Raftlog raftlog.Config
	// SnapshotThreshold and TrailingLogs are settings of Raft. 0: the constants snapshotThreshold and
	// trailingLogs.
	SnapshotThreshold uint64
	TrailingLogs      uint64
}

// Node is one run of Raft on a group's directory. It can't be reopened after Close: open a new Node instead.
// Its methods are safe for concurrent use.
type Node struct {
	FSM     *FSM         // the group's state
	Carrier Carrier      // from Config
	Raft    *raft.Raft   // exported for simulations
	Log     *raftlog.Log // exported for simulations

	// Kept is the commit index that the log had stored when this Node was opened.
	Kept uint64
	// End is the last index that the log had when this Node was opened.
	End uint64

	config    Config
	recent    raft.LogStore // Log with its last entries cached in memory
	planner   planner
	acks      *ackCarrier
	logRuns   sync.WaitGroup // running calls of Log.Run
	reign     reign
	caughtUp  atomic.Bool // see CaughtUp
	isStarted atomic.Bool // Open has set all fields
	// compared is the term of a leader that is known to have all committed changes of this member; 0: there is
	// none. Only in this term may a leader's snapshot replace these changes; see comparedSnapshots.
	compared atomic.Uint64

	beganAbstaining bool // see Abstains

	proposals proposals

	ended chan error // capacity 1: replacedLog stops the Node by sending an error

	fencing   chan struct{} // capacity 1: lock held while a barrier is being applied
	fenceTerm atomic.Uint64 // the last term in which a barrier was applied here

	closing   chan struct{} // closed when Close begins
	closed    chan struct{} // see Closed
	closeOnce sync.Once
	closeErr  error
}

// Open opens the stores and starts Raft. The error may wrap a *raftlog.DamagedError.
func Open(c Config) (*Node, error) {
	n := &Node{
		Carrier: c.Carrier,
		config:  c,
		acks:    newAckCarrier(c.Carrier),
		fencing: make(chan struct{}, 1),
		ended:   make(chan error, 1),
		closing: make(chan struct{}),
		closed:  make(chan struct{}),
	}

	files := c.Raftlog
	files.Log = c.Log
	files.OnSlow = n.makeWayForNewLeader
	log, snapshots, err := raftlog.Open(c.Dir, files)
	if err != nil {
		return nil, errors.Join(err, n.acks.Close())
	}
	n.Log = log
	n.Kept = log.Committed()
	n.End, _ = log.LastIndex() // after an error, Raft does not start
	n.acks.synced = log.Synced

	n.FSM = NewFSM(c.Group)
	n.FSM.committed = log.SetCommitted
	n.FSM.onMembers = c.OnMembers
	n.FSM.durable = log.AwaitSynced

	if err := n.startRaft(snapshots); err != nil {
		if n.Raft != nil {
			err = errors.Join(err, n.Raft.Shutdown().Error())
		}
		return nil, errors.Join(err, n.acks.Close(), log.Close())
	}

	n.isStarted.Store(true)
	if !n.HasOtherVoters() { // there is no leader to wait for
		n.checkLeaderNow()
	}
	return n, nil
}

// makeWayForNewLeader stops the heartbeats of a leader whose disk hangs. If no other member could lead, the group waits.
func (n *Node) makeWayForNewLeader() {
	if n.isStarted.Load() && n.IsBeingReplaced() {
		n.acks.Mute(muteTime)
	}
}

// startRaft sets n.Raft, and applies the entries that are known to be committed. After an error, the caller shuts n.Raft down if
// it is set.
func (n *Node) startRaft(snapshots *raftlog.Snapshots) error {
	config := raftConfig(n.config)
	own := &leaderLog{replacedLog: replacedLog{n.Log, snapshots, n.ended}, stored: n.acks.onEntryStored}
	n.acks.raft = &own.raft
	recent, err := raft.NewLogCache(RecentLogs, own)
	if err != nil {
		return err
	}
	n.recent = recent

	if err := raiseStaleTerm(n.Log, snapshots); err != nil {
		return err
	}
	if err := n.abstainIfBehind(config, snapshots); err != nil {
		return err
	}
	if err := n.bootstrapIfNew(n.config, config, snapshots); err != nil {
		return err
	}

	transport := candidateCarrier{learnerCarrier{n.acks, n.config.Votes}}
	n.Raft, err = raft.NewRaft(config, n.FSM, recent, abstainingStore{stableStore{n.Log}, n}, comparedSnapshots{snapshots, n}, transport)
	if err != nil {
		return err
	}
	own.raft.Store(n.Raft)
	n.Raft.RegisterObserver(n.acks.roleObserver())
	n.Raft.RegisterObserver(n.reign.newObserver())
	n.Raft.RegisterObserver(n.newCandidacyObserver())

	return n.FSM.CatchUp(n.Log, n.Log.Committed())
}

func raftConfig(c Config) *raft.Config {
	config := raft.DefaultConfig()
	config.LocalID = raft.ServerID(c.Carrier.LocalAddr())

	config.HeartbeatTimeout = electionTimeout
	config.ElectionTimeout = electionTimeout
	config.LeaderLeaseTimeout = leaseTimeout

	// In an idle group, CommitTimeout is also the interval at which a member that is behind gets the next
	// appendEntriesMax entries.
	config.CommitTimeout = commitPause

	config.SnapshotInterval = snapshotInterval
	config.SnapshotThreshold = cmp.Or(c.SnapshotThreshold, snapshotThreshold)
	config.TrailingLogs = cmp.Or(c.TrailingLogs, trailingLogs)

	config.MaxAppendEntries = appendEntriesMax
	config.BatchApplyCh = true
	config.ShutdownOnRemove = false // the caller stops the Node instead
	config.NoLegacyTelemetry = true
	config.Logger = newRaftLogger(c.Log)
	return config
}

func (n *Node) bootstrapIfNew(c Config, config *raft.Config, snapshots raft.SnapshotStore) error {
	if !c.Bootstrap {
		return nil
	}
	if has, err := raft.HasExistingState(n.Log, n.Log, snapshots); has || err != nil {
		return err
	}

	self := raft.Server{ID: config.LocalID, Address: n.acks.LocalAddr()}
	return raft.BootstrapCluster(config, n.Log, n.Log, snapshots, n.acks,
		raft.Configuration{Servers: []raft.Server{self}})
}

// Run returns the error that stopped the Node, or nil if ctx ended. The caller closes the Node.
func (n *Node) Run(ctx context.Context) error {
	ended := make(chan error, 1)
	var watching sync.WaitGroup
	defer watching.Wait()
	running, cancel := context.WithCancel(ctx)
	defer cancel()

	watching.Go(func() { n.watchLeader(running) })
	go func() { ended <- n.RunLog(running) }()

	var err error
	select {
	case err = <-ended:
		return err
	case <-n.FSM.failed:
		err = n.FSM.Err()
	case err = <-n.ended:
	case <-ctx.Done():
	}

	cancel()
	return errors.Join(err, <-ended)
}

// RunLog runs the log until ctx ends and returns the error that stopped it. It does not wait for Log.Run, which may hang in a
// write.
func (n *Node) RunLog(ctx context.Context) error {
	ended := make(chan error, 1)
	n.logRuns.Go(func() { ended <- n.Log.Run(ctx) })
	select {
	case err := <-ended:
		return err
	case <-n.Log.Failed():
		return n.Log.Err()
	case <-ctx.Done():
		return nil
	}
}

// Close stops Raft and closes the stores. If handOver is true, a leader first transfers its leadership to
// another voter, which avoids an election. If a write hangs, Close returns before the stores are closed: see Closed.
func (n *Node) Close(handOver bool) error {
	n.closeOnce.Do(func() {
		close(n.closing)
		n.closeErr = n.stopRaftAndCloseLog(handOver)
	})
	return n.closeErr
}

// Closed returns a channel that is closed with the stores. Nobody may open them before, because a late write would damage them.
func (n *Node) Closed() <-chan struct{} { return n.closed }

func (n *Node) stopRaftAndCloseLog(handOver bool) error {
	if handOver && n.Leads() && n.HasOtherVoters() && !n.Log.Hangs() {
		defer n.acks.markTransferRunning()()
		n.awaitFutureWithTimeout(handOverTimeout, n.Raft.LeadershipTransfer())
	}
	n.Log.SetCommitted(n.Raft.AppliedIndex())

	// Close the streams first. Otherwise Raft waits for other members before it ends.
	n.acks.Close()
	shutdown := n.Raft.Shutdown()
	var err error
	go func() { // this goroutine ends with the hanging write, or with the process
		defer close(n.closed)
		n.awaitFutureWithTimeout(shutdownTimeout, shutdown)
		n.acks.Close() // closes streams that were opened in the meantime
		n.logRuns.Wait()
		err = n.Log.Close()
	}()

	for tick := time.Tick(raftlog.SlowAgain); ; {
		select {
		case <-n.closed:
			return err
		case <-tick:
			if n.Log.Hangs() {
				return nil
			}
		}
	}
}

// Change is a change of one member in Raft's configuration.
type Change int

const (
	AddLearner Change = iota
	AddVoter
	Demote
	Remove
)

// Configure commits one change of the configuration.
func (n *Node) Configure(ctx context.Context, c Change, p pinset.Peer) error {
	id := raft.ServerID(p)
	address := raft.ServerAddress(p)
	var f raft.IndexFuture
	switch c {
	case AddLearner:
		f = n.Raft.AddNonvoter(id, address, 0, changeTimeout)
	case AddVoter:
		f = n.Raft.AddVoter(id, address, 0, changeTimeout)
	case Demote:
		f = n.Raft.DemoteVoter(id, 0, changeTimeout)
	case Remove:
		f = n.Raft.RemoveServer(id, 0, changeTimeout)
	}

	ctx, cancel := context.WithTimeout(ctx, changeTimeout)
	defer cancel()
	return wrapLostLeadership(n.awaitFuture(ctx, f))
}

func (n *Node) TransferLeadership(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, handOverTimeout)
	defer cancel()
	defer n.acks.markTransferRunning()()
	return wrapLostLeadership(n.awaitFuture(ctx, n.Raft.LeadershipTransfer()))
}

// TransferLeadershipToAny transfers leadership to a random voter. TransferLeadership uses the most up-to-date
// voter, which may be the same one each time.
func (n *Node) TransferLeadershipToAny(ctx context.Context) error {
	voters := n.otherVoters()
	if len(voters) == 0 {
		return errors.New("there is no other voter")
	}
	to := voters[rand.IntN(len(voters))]

	ctx, cancel := context.WithTimeout(ctx, handOverTimeout)
	defer cancel()
	defer n.acks.markTransferRunning()()
	return wrapLostLeadership(n.awaitFuture(ctx, n.Raft.LeadershipTransferToServer(raft.ServerID(to), raft.ServerAddress(to))))
}

// Server is a member in Raft's configuration.
type Server struct {
	ID    pinset.Peer
	Votes bool
}

// Servers returns Raft's latest configuration, which may not be committed yet.
func (n *Node) Servers() []Server {
	f := n.Raft.GetConfiguration()
	if f.Error() != nil {
		return nil
	}

	var list []Server
	for _, s := range f.Configuration().Servers {
		list = append(list, Server{pinset.Peer(s.ID), s.Suffrage == raft.Voter})
	}
	return list
}

// Voters returns the voters in Servers.
func (n *Node) Voters() (voters []pinset.Peer) {
	for _, s := range n.Servers() {
		if s.Votes {
			voters = append(voters, s.ID)
		}
	}
	return voters
}

func (n *Node) HasVote(p pinset.Peer) bool { return slices.Contains(n.Voters(), p) }

// HasOtherVoters reports whether there are voters besides this member.
func (n *Node) HasOtherVoters() bool { return len(n.otherVoters()) > 0 }

func (n *Node) otherVoters() []pinset.Peer {
	return slices.DeleteFunc(n.Voters(), func(p pinset.Peer) bool { return p == pinset.Peer(n.acks.LocalAddr()) })
}
