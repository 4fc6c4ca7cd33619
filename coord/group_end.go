package coord

import (
	"context"
	"errors"
	"slices"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/record"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
)

// The last member has nobody to agree with, so it ends the group without a command in the log.

func (cl *Client) isLastMember() bool {
	g, err := cl.c.groupByID(cl.group)
	if err != nil || g.groupFile().WhyInactive() != nil {
		return false
	}

	members := g.groupFile().Members // a member whose log is damaged has no state
	isLast := len(members) == 1 && members[0].Peer == cl.c.selfPeer()
	g.viewState(func(s *pinset.State) { isLast = g.isOnlyMemberOf(s) })
	return isLast
}

func (g *Group) isOnlyMemberOf(s *pinset.State) bool {
	_, isMember := s.Member(g.c.selfPeer())
	return isMember && s.Counts().Members == 1 && g.hasCaughtUpWithJoin(s)
}

// endGroup deletes the group's data, unless another member has joined in the meantime.
func (c *Coord) endGroup(ctx context.Context, id GroupID) (hasEnded bool, _ error) {
	g, err := c.groupByID(id)
	if err != nil {
		return false, err
	}

	n, _ := g.raftNode()
	err = g.runWithMemberStopped(ctx, func(context.Context) error {
		if n != nil && !g.isOnlyMemberOf(n.FSM.Clone()) {
			return nil
		}
		return g.updateGroupFile(func(f *record.File) { f.Removed = &record.Removal{By: c.selfPeer()} })
	})
	if err != nil || g.groupFile().Removed == nil {
		return false, err
	}
	return true, c.Forget(ctx, id)
}

// haveAllVotersGone reports whether each other voter that this member knows says that it is not in the group. This member has then
// missed the end of the group, and nobody will tell it of its removal.
func (g *Group) haveAllVotersGone(ctx context.Context) bool {
	voters := slices.DeleteFunc(slices.Clone(g.groupFile().Voters), func(p pinset.Peer) bool { return p == g.c.selfPeer() })

	ctx, cancel := context.WithTimeout(ctx, wire.PollWait)
	defer cancel()
	mayBeInGroup := func(p pinset.Peer) bool {
		_, err := g.askMember(ctx, p, wire.Request{Op: wire.OpStatus})
		refused, is := errors.AsType[*RefusedError](err)
		return !is || refused.Why != RefusedGroup
	}
	return len(voters) > 0 && !slices.ContainsFunc(voters, mayBeInGroup)
}

func (g *Group) leaveEndedGroup(ctx context.Context) error {
	return g.runWithMemberStopped(ctx, func(context.Context) error {
		return g.updateGroupFile(func(f *record.File) { f.Removed = &record.Removal{By: g.c.selfPeer()} })
	})
}
