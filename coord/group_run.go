package coord

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftlog"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftnode"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"golang.org/x/sync/errgroup"
)

// Run takes part in the group until ctx ends. Then it hands over leadership if necessary, and returns nil, unless the log
// can't be closed.
//
// A problem stops only this member: see group_halt.go. If its log is damaged, or its state differs from
// the leader's, the member gives up its vote, and starts again as a learner. If that is not possible, it
// stays stopped, and Err returns the reason.
//
// Call it once, and only if you do not use Coord.Run, which runs all groups.
func (g *Group) Run(ctx context.Context) (err error) {
	if err := g.c.life.Err(); err != nil {
		return err
	}
	ctx, end, err := g.life.Run(ctx)
	if err != nil {
		return err
	}
	defer end(&err)
	defer close(g.ended)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(g.stopped, cancel)()
	tasks, ctx := errgroup.WithContext(ctx)
	tasks.Go(func() error {
		defer cancel()
		return g.runMemberRepeatedly(ctx)
	})
	tasks.Go(func() error { return g.keepExchangingEpochRecords(ctx) })
	tasks.Go(func() error { return g.askAboutUnknownVoters(ctx) })
	return tasks.Wait()
}

// offlineTask is work for which the member has to be stopped.
type offlineTask struct {
	do   func(context.Context) error
	done chan error // capacity 1
}

func (*offlineTask) Error() string { return "the member is to stop for a while" }

// runWithMemberStopped makes Run stop the member, call the function do, and start the member again.
func (g *Group) runWithMemberStopped(ctx context.Context, do func(context.Context) error) error {
	o := &offlineTask{do: do, done: make(chan error, 1)}
	select {
	case g.offlineTasks <- o:
	case <-g.ended:
		return ErrStopped
	case <-ctx.Done():
		return ctx.Err()
	}
	select { // a task that has started runs to its end, even if the caller gives up
	case err := <-o.done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// errRestart makes the member restart, because group.json has changed.
var errRestart = errors.New("the member's part in the group has changed")

func isRestart(err error) bool {
	return errors.Is(err, errRestart) || errors.Is(err, raftnode.ErrReplaced)
}

func (g *Group) runMemberRepeatedly(ctx context.Context) error {
	for {
		var err error
		switch why := g.stopError(); {
		case errors.Is(why, ErrHalted):
			if err = g.awaitRetryAfterHalt(ctx, why); err == nil && ctx.Err() == nil {
				err = g.runMemberUntilRestart(ctx)
			}
		case why != nil:
			g.log.Error("this member has stopped", "err", why)
			err = g.stayStopped(ctx, why)
			if errors.Is(why, ErrDamaged) {
				g.setStopError(nil) // an offlineTask or a new epoch may have replaced the log, so try again
			}
		default:
			err = g.runMemberUntilRestart(ctx)
		}
		if reset, is := errors.AsType[*resetError](err); is && ctx.Err() == nil {
			g.log.Warn("this member rejoins without a vote", "reason", reset.reason)
			err = g.wipeStateIfSafe(ctx, reset)
		}
		o, isTask := errors.AsType[*offlineTask](err)
		switch {
		case ctx.Err() != nil && isTask:
			o.done <- ErrStopped
			return nil
		case ctx.Err() != nil && isRestart(err):
			return nil // do not restart, because Run is ending
		case ctx.Err() != nil:
			return err
		case isTask:
			o.done <- o.do(ctx)
		case isRestart(err): // the next round of the loop starts the member again
		case errors.Is(err, ErrDamaged), errors.Is(err, ErrUnreadable):
			g.setStopError(err)
		case err != nil:
			g.haltOnError(err)
		}
	}
}

// runMemberUntilRestart runs the member until it has to stop or restart. See Group for the states.
func (g *Group) runMemberUntilRestart(ctx context.Context) error {
	g.writing.Lock()
	err := g.rereadGroupFile()
	g.writing.Unlock()
	if err != nil {
		return err
	}

	f := g.groupFile()
	if why := f.WhyInactive(); why != nil {
		g.setStopError(nil)
		return g.stayStopped(ctx, why)
	}
	if f.Begin {
		if err := g.switchRaftFilesToEpoch(); err != nil {
			return damageToResetError(err)
		}
	}
	if err := g.checkDivergedMarker(); err != nil {
		return err
	}
	rejoin, err := raftlog.ReadRejoin(g.dir)
	if err != nil {
		return damageToResetError(err)
	}
	if rejoin != nil {
		g.setStopError(nil)
		return g.wipeAndGiveUpVote(ctx, *rejoin)
	}
	n, err := g.openRaft()
	if err != nil {
		return damageToResetError(err)
	}
	g.setStopError(nil)
	g.setRaft(n, nil)
	err = g.runWithRaft(ctx, n)
	if errors.Is(err, raftnode.ErrDiffers) {
		err = g.runQuarantined(ctx, n, err.Error())
	}
	g.setRaft(nil, errEnded)
	if closed := n.Close(ctx.Err() != nil && err == nil && !g.abrupt.Load()); err == nil {
		err = closed
	}
	g.awaitClosedLog(ctx, n)
	return err
}

// awaitClosedLog keeps the member stopped while a write of its last run hangs.
func (g *Group) awaitClosedLog(ctx context.Context, n *raftnode.Node) {
	select {
	case <-n.Closed():
	default:
		g.setRaft(nil, errDiskHangs)
		chans.Await(ctx, n.Closed())
	}
}

func (g *Group) openRaft() (*raftnode.Node, error) {
	parts := g.c.sim
	f := g.groupFile()
	return raftnode.Open(raftnode.Config{
		Group: pinset.Digest(g.id), Dir: g.dir, Log: g.log, Carrier: parts.carrier(g),
		Bootstrap: f.Founding != nil, Joined: f.Joined, AbstainsUntil: max(f.Joined, f.Demoted), Votes: g.mayVote, OnMembers: g.leader.Wake,
		Raftlog: parts.raftlog, SnapshotThreshold: parts.snapshotThreshold, TrailingLogs: parts.trailingLogs,
	})
}

// runWithRaft runs a member whose Raft node is open, until ctx ends, or until the member stops or is removed.
func (g *Group) runWithRaft(ctx context.Context, n *raftnode.Node) error {
	tasks, ctx := errgroup.WithContext(ctx)
	tasks.Go(func() error {
		err := n.Run(ctx)
		if err != nil || ctx.Err() != nil {
			return err
		}
		return errors.New("the Raft log ended by itself")
	})
	tasks.Go(func() error { return g.triggerPeriodicChecks(ctx) })
	tasks.Go(func() error { return g.watchMembership(ctx, n) })
	tasks.Go(func() error { return g.leader.Run(ctx, n) })
	tasks.Go(func() error { return g.keepOwnAddrsUpdated(ctx, n) })
	tasks.Go(func() error { return g.keepHostingInvited(ctx, n) })
	tasks.Go(func() error { return g.runReplicatorAndJudge(ctx, n) })
	var interrupt error
	tasks.Go(func() error {
		interrupt = g.awaitRestartOrTask(ctx)
		return interrupt
	})
	tasks.Go(func() error { return g.keepAskingWhetherRemoved(ctx) })
	tasks.Go(func() error { return g.redialUnresponsiveMembers(ctx, n) })
	tasks.Go(func() error { return g.keepCheckingNewLeaders(ctx, n) })
	err := tasks.Wait()
	if o, isTask := errors.AsType[*offlineTask](interrupt); isTask {
		return o // its caller waits for it, even if another goroutine has failed before
	}
	return err
}

// stayStopped keeps the member stopped until an offlineTask arrives, or the member has to restart.
func (g *Group) stayStopped(ctx context.Context, why error) error {
	g.setRaft(nil, why)
	return g.awaitRestartOrTask(ctx)
}

func (g *Group) awaitRestartOrTask(ctx context.Context) error {
	select {
	case o := <-g.offlineTasks:
		return o
	case <-g.restarts:
		return errRestart
	case <-ctx.Done():
		return nil
	}
}

func newStreamCarrier(g *Group) raftnode.Carrier {
	return raftnode.NewStreams(g.c.node.ID(), raftnode.RPCTimeout, g.log,
		func(ctx context.Context, to peer.ID) (network.Stream, error) {
			s, err := g.dialMember(ctx, g.memberAddrInfo(to), wire.RaftProtocol)
			if err == nil && node.ViaStream(s) == node.ViaRelay {
				s = relayedStream{s, g.c.node}
			}
			return s, err
		})
}

// relayedStream fails as soon as there is a direct connection. Raft then opens a stream that does not need the relay.
type relayedStream struct {
	network.Stream
	node *node.Node
}

func (s relayedStream) Write(b []byte) (int, error) {
	if s.node.Connected(s.Conn().RemotePeer()) {
		return 0, errors.New("a direct connection replaces the relay")
	}
	return s.Stream.Write(b)
}

// dialMember opens a stream to another member. If the other member refuses the stream, this member learns the
// reason, for example that it was removed from the group.
func (g *Group) dialMember(ctx context.Context, to peer.AddrInfo, p protocol.ID) (network.Stream, error) {
	s, _, err := wire.DialGroup(ctx, g.c.links.Node, to, p, g.newStreamOpening())
	if refused, is := errors.AsType[*RefusedError](err); is {
		g.processMemberRefusal(refused)
	}
	return s, err
}

// pulseEvery is the time between two regular checks of a group: its members, its leader, members that do not
// answer, and the leader's work.
const pulseEvery = 500 * time.Millisecond

// triggerPeriodicChecks triggers all regular checks of a group at the same time. An idle process uses most of its
// processor time for waking up, so this saves power.
func (g *Group) triggerPeriodicChecks(ctx context.Context) error {
	tick := time.Tick(pulseEvery)
	for chans.Await(ctx, tick) == nil {
		g.pulse.Ring()
	}
	return nil
}

const (
	silenceMax = 2 * time.Second  // after this time without a message, a member counts as unresponsive
	renewAgain = 5 * time.Second  // shortest time between two new connections to a member
	renewMax   = 10 * time.Minute // time limit for one attempt to replace a connection that hangs; after this time, that connection was closed anyway
)

// redialUnresponsiveMembers replaces connections that hang after a network outage. The leader replaces its connections
// to members that do not answer. While there is no leader, every member replaces its connections to voters.
func (g *Group) redialUnresponsiveMembers(ctx context.Context, n *raftnode.Node) error {
	var mu sync.Mutex
	next := map[peer.ID]time.Time{} // guarded by mu: earliest time of the next attempt; zero while an attempt is running
	var tasks sync.WaitGroup
	defer tasks.Wait()
	for chans.Await(ctx, g.pulse.Next()) == nil {
		for _, p := range g.findUnresponsiveMembers(n) {
			mu.Lock()
			at, waits := next[p]
			due := !waits || (!at.IsZero() && time.Now().After(at))
			if due {
				next[p] = time.Time{}
			}
			mu.Unlock()
			if !due {
				continue
			}
			tasks.Go(func() {
				ctx, cancel := context.WithTimeout(ctx, renewMax)
				defer cancel()
				g.c.node.Renew(ctx, g.memberAddrInfo(p))
				mu.Lock()
				defer mu.Unlock()
				next[p] = time.Now().Add(renewAgain)
			})
		}
	}
	return nil
}

// findUnresponsiveMembers returns the members to which redialUnresponsiveMembers must open new connections.
func (g *Group) findUnresponsiveMembers(n *raftnode.Node) (list []peer.ID) {
	over := silenceMax
	leads := n.Leads()
	g.mu.Lock()
	lost := g.leaderless > over
	g.mu.Unlock()
	if !leads && !lost {
		return nil
	}
	for _, s := range n.Servers() {
		if s.ID == g.c.selfPeer() || (!leads && !s.Votes) || (leads && time.Since(n.LastAcked(s.ID)) <= over) {
			continue
		}
		if p, err := peer.Decode(string(s.ID)); err == nil && time.Since(n.Carrier.BusyUntil(p)) > over {
			list = append(list, p)
		}
	}
	return list
}
