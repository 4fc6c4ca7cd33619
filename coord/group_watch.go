package coord

import (
	"context"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftlog"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftnode"
	"github.com/p2pshare/p2pshare/coord/internal/state/record"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/node/kit/chans"
)

const (
	addrsCheckEvery = 10 * time.Second // time between two checks of this member's own addresses
	removalWait     = 5 * time.Second  // time for other members to remove this one from Raft's configuration
)

// watchMembership updates group.json, closes Raft streams of former members, and notices when this member was removed.
func (g *Group) watchMembership(ctx context.Context, n *raftnode.Node) error {
	defer g.leader.SaveAges()
	var told problemLog
	var out time.Time // when this member noticed that it was removed
	for {
		g.leader.MeasureAges(n)
		g.mu.Lock()
		g.leaderless += pulseEvery
		if n.Leader() != "" {
			g.leaderless = 0
		}
		g.mu.Unlock()
		err := g.saveMembers(n)
		g.logProblems(n, &told, raftlog.IsFull(err))
		if err != nil && !raftlog.IsFull(err) { // if the disk is full, a later round writes group.json again
			return err
		}
		n.Carrier.Reset(func(p peer.ID, accepted bool) bool { return !server{g}.mayKeepRaftStream(n, p, accepted) })
		if r := g.findOwnRemoval(n); r != nil {
			if out.IsZero() {
				out = time.Now()
			}
			if n.Leads() && n.HasOtherVoters() {
				// This member still leads. After it has handed over, the next leader removes it from Raft's
				// configuration.
				n.TransferLeadership(ctx)
			} else if n.HasVote(g.c.selfPeer()) && n.HasOtherVoters() && time.Since(out) < removalWait {
				// wait: in a group with two voters, the other one needs this member's vote for the removal
			} else {
				g.log.Warn("this member was removed from the group", "by", r.By, "index", r.Index)
				err := g.updateGroupFile(func(f *record.File) { f.Removed = r })
				if err == nil {
					return errRestart
				}
				if !raftlog.IsFull(err) {
					return err
				}
			}
		}
		if chans.Await(ctx, g.pulse.Next()) != nil {
			return nil
		}
	}
}

// hasCaughtUpWithJoin reports whether the state includes the command by which this peer became a member. An older one may have
// other voters, and an earlier membership or removal of this peer. Until then, group.json says who is in the group.
func (g *Group) hasCaughtUpWithJoin(s *pinset.State) bool {
	if n, err := g.raftNode(); err == nil {
		return n.HasJoined(s)
	}

	_, isFounded := s.Group()
	return isFounded && s.Index() >= g.groupFile().Joined
}

func (g *Group) saveMembers(n *raftnode.Node) error {
	var r record.File
	n.FSM.View(func(s *pinset.State) {
		if g.hasCaughtUpWithJoin(s) {
			r = rosterFromState(s, g.c.selfPeer())
		}
	})
	if r.Epoch == 0 {
		return nil
	}
	r.Voters = n.Voters()
	return g.updateGroupFile(func(f *record.File) {
		if f.Epoch == r.Epoch { // otherwise, group.json is already for the next epoch
			f.SetRoster(r)
		}
	})
}

// rosterFromState returns the fields for File.SetRoster, except for Voters, because the state does not have them.
func rosterFromState(s *pinset.State, self pinset.Peer) (r record.File) {
	info, _ := s.Group()
	r.Epoch = info.Epoch
	r.Admins = s.Admins()
	if own, _ := s.Member(self); !own.NoStore {
		r.Capacity = own.Capacity
	}
	for _, x := range s.Members() {
		r.Members = append(r.Members, record.KnownMember{Peer: x.Peer, Addrs: x.Addrs})
		if isOrWillBeVoter(x) {
			r.MayVote = append(r.MayVote, x.Peer)
		}
	}
	return r
}

func (g *Group) keepOwnAddrsUpdated(ctx context.Context, n *raftnode.Node) error {
	tick := time.Tick(addrsCheckEvery)
	client := g.c.Client(g.id)
	for chans.Await(ctx, tick) == nil {
		own, member := n.FSM.Member(g.c.selfPeer())
		known := slices.Sorted(slices.Values(own.Addrs))
		now := g.c.ownAddrs()
		if !member || !n.CaughtUp() || len(now) == 0 || slices.Equal(known, slices.Sorted(slices.Values(now))) {
			continue
		}
		if _, err := client.sendChange(ctx, wire.Request{Op: wire.OpUpdate, Addrs: now}); err != nil && ctx.Err() == nil && !Unavailable(err) { // do not log a missing leader, because logProblems does
			g.log.Info("the group does not know this member's new addresses", "err", err)
		}
	}
	return nil
}

// awaitOrRecordOwnRemoval waits until this member has noticed its removal and stopped. If Raft is stopped, the member
// can't notice its removal, so awaitOrRecordOwnRemoval records it.
func (g *Group) awaitOrRecordOwnRemoval(ctx context.Context, r record.Removal) error {
	tick := time.Tick(retryMax)
	for g.groupFile().WhyInactive() == nil {
		if _, err := g.raftNode(); err != nil && g.stopError() != nil {
			return g.updateGroupFile(func(f *record.File) { f.Removed = &r })
		}
		if err := chans.Await(ctx, tick); err != nil {
			return err
		}
	}
	return nil
}

// findOwnRemoval returns how this member was removed, nil if it is still in the group.
func (g *Group) findOwnRemoval(n *raftnode.Node) *record.Removal {
	var r *record.Removal
	self := g.c.selfPeer()
	applied := n.FSM.View(func(s *pinset.State) {
		t, removed := s.Tombstone(self)
		if _, member := s.Member(self); removed && !member && g.hasCaughtUpWithJoin(s) {
			r = &record.Removal{By: t.By, Index: t.Index}
		}
	})
	g.mu.Lock()
	defer g.mu.Unlock()
	if r == nil && g.removalClaim != nil && g.removalClaim.Index > applied {
		return g.removalClaim
	}
	return r
}
