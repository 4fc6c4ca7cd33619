package coord

import (
	"context"

	"github.com/p2pshare/p2pshare/coord/internal/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/record"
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
