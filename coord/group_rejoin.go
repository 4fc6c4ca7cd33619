package coord

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftlog"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftnode"
	"github.com/p2pshare/p2pshare/coord/internal/state/record"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"golang.org/x/sync/errgroup"
)

// ErrDamaged is returned by Group.Err if the log of the group's only voter is damaged, so no other member can
// repair it. The member has stopped, and its files are unchanged. Restore a backup, except if the error is also
// ErrCopied: then other members that may get a vote have copies of the log, and Recover on one of them continues
// the group.
var (
	ErrDamaged = errors.New("stopped: the log of the group's only voter is damaged")
	ErrCopied  = errors.New("another member has a copy of the log")
)

// rejoinEvery is how often a member without a log asks the voters to remove its vote.
const rejoinEvery = time.Second

// resetError means that the member has to start again with an empty log.
type resetError struct {
	reason    string
	committed uint64 // log index up to which this member may have acknowledged entries
}

func (e *resetError) Error() string { return e.reason }

func damageToResetError(err error) error {
	if d, damaged := errors.AsType[*raftlog.DamagedError](err); damaged {
		return &resetError{reason: d.Error(), committed: d.Watermark}
	}
	return err
}

// wipeStateIfSafe deletes the member's log and state. It changes nothing if the group has no other voter (ErrDamaged),
// or if the group lacks changes that this member has (ErrDiverged).
func (g *Group) wipeStateIfSafe(ctx context.Context, r *resetError) error {
	f := g.groupFile()
	if f.Founding != nil || slices.Equal(f.Voters, []pinset.Peer{g.c.selfPeer()}) {
		others := slices.DeleteFunc(slices.Clone(f.MayVote), func(p pinset.Peer) bool { return p == g.c.selfPeer() })
		if len(others) == 0 {
			return fmt.Errorf("%w (%s)", ErrDamaged, r.reason)
		}
		return fmt.Errorf("%w, but %w: %s (%s)", ErrDamaged, ErrCopied, others[0], r.reason)
	}
	if err := g.checkSafeToWipe(ctx); err != nil {
		return err
	}
	return raftlog.Wipe(g.dir, raftlog.Rejoin{Reason: r.reason, Committed: r.committed})
}

// wipeAndGiveUpVote deletes the log, and asks until the leader has removed this member's vote. Meanwhile Raft is
// stopped, because a voter with an empty log could help to elect a leader that lacks committed changes.
func (g *Group) wipeAndGiveUpVote(ctx context.Context, r raftlog.Rejoin) error {
	g.setRaft(nil, fmt.Errorf("%w: it lost its log and waits for the leader to remove its vote: %s", ErrStopped, r.Reason))
	// Wipe again, because a crash may have interrupted the first call.
	if err := raftlog.Wipe(g.dir, r); err != nil {
		return err
	}
	demoted, err := g.keepAskingToDemote(ctx, r.Committed)
	if err != nil {
		if ctx.Err() != nil {
			return nil
		}
		return err
	}

	err = g.updateGroupFile(func(f *record.File) {
		if !f.Begin { // otherwise, group.json is already for the next epoch
			f.Demoted = demoted
		}
	})
	if err != nil {
		return err
	}
	return raftlog.ClearRejoin(g.dir)
}

// runQuarantined runs a member whose state is wrong. Until the leader has removed its vote, the member takes part
// in Raft, but does not answer requests. Its log is intact, so its vote is still valid. The vote is also needed: if
// most members have a wrong state, nothing can be committed without them. The member must not lead, because
// then no request would be answered.
//
// It returns nil when ctx has ended, otherwise the reason why the member stops.
func (g *Group) runQuarantined(ctx context.Context, n *raftnode.Node, reason string) error {
	g.log.Warn("this member's state differs from the leader's: it stops answering and rejoins", "reason", reason)
	tasks, ctx := errgroup.WithContext(ctx)
	tasks.Go(func() error { return n.RunLog(ctx) })
	tasks.Go(func() error {
		committed := n.AppliedIndex()
		if _, err := g.keepAskingToDemote(ctx, committed); err != nil {
			if ctx.Err() != nil {
				return nil
			}
			return err
		}
		return &resetError{reason: reason, committed: committed}
	})
	tasks.Go(func() error {
		tick := time.Tick(rejoinEvery)
		for {
			if n.Leads() {
				n.TransferLeadershipToAny(ctx)
			}
			if chans.Await(ctx, tick) != nil {
				return nil
			}
		}
	})
	return tasks.Wait()
}

// keepAskingToDemote asks the voters until the leader has removed this member's vote, or until the member has to stop
// or restart. It returns a log index at which the member has no vote.
func (g *Group) keepAskingToDemote(ctx context.Context, committed uint64) (uint64, error) {
	for {
		demoted, err := g.askVotersToDemote(ctx, committed)
		if err == nil {
			return demoted, nil
		}
		g.log.Info("no leader has removed this member's vote yet", "err", err)
		wait, cancel := context.WithTimeout(ctx, rejoinEvery)
		err = g.awaitRestartOrTask(wait)
		cancel()
		if err != nil || ctx.Err() != nil {
			return 0, errors.Join(err, ctx.Err())
		}
	}
}

// askVotersToDemote asks the other voters, which forward the request to the leader, to remove this member's vote.
// Members without a vote are not asked, and redirects are not followed. Otherwise a dishonest member could
// claim that the vote was removed.
func (g *Group) askVotersToDemote(ctx context.Context, committed uint64) (uint64, error) {
	errs := []error{ErrNoLeader}
	for _, to := range g.otherMembers() {
		p := pinset.Peer(to.ID.String())
		if !g.mayVote(p) {
			continue
		}
		call, cancel := context.WithTimeout(ctx, wire.ForwardWait)
		a, err := g.askMember(call, p, wire.Request{Op: wire.OpRejoin, Committed: committed})
		cancel()
		err = cmp.Or(err, a.Err())
		if err == nil && a.Index >= committed {
			return a.Index, nil
		}
		errs = append(errs, err)
	}
	return 0, errors.Join(errs...)
}

// keepAskingWhetherRemoved connects to other members while there is no leader, to learn whether this member was
// removed. A learner opens no Raft streams, and would not notice its removal otherwise.
func (g *Group) keepAskingWhetherRemoved(ctx context.Context) error {
	tick := time.Tick(quorumWait)
	for chans.Await(ctx, tick) == nil {
		if !errors.Is(g.noLeaderError(), ErrNoQuorum) {
			continue
		}
		for _, to := range g.otherMembers() {
			if s, err := g.dialMember(ctx, to, wire.GroupProtocol); err == nil {
				s.Reset()
			}
		}
	}
	return nil
}

// otherMembers returns the known addresses of the other members. Voters and future voters come first. Members
// without a vote are less trusted, and can't forward a request to the leader.
func (g *Group) otherMembers() []peer.AddrInfo {
	var list []peer.AddrInfo
	f := g.groupFile()
	known := slices.Clone(f.Members)
	order := map[pinset.Peer]int{}
	for _, p := range slices.Concat(f.Voters, f.MayVote) {
		order[p] = -1
	}
	slices.SortStableFunc(known, func(a, b record.KnownMember) int { return order[a.Peer] - order[b.Peer] })
	for _, k := range known {
		if p, err := peer.Decode(string(k.Peer)); err == nil && p != g.c.node.ID() {
			list = append(list, g.memberAddrInfo(p))
		}
	}
	return list
}
