package coord

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord/internal/members/lead"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/node/kit/chans"
)

// Plan predicts the effect of a membership change. It also returns the members before and after the change,
// as arguments for Moves. It asks all members whether they are online.
func (cl *Client) Plan(ctx context.Context, p Proposal) (plan Plan, before, after []Member, err error) {
	st, _, err := cl.Status(ctx)
	if err != nil {
		return plan, nil, nil, err
	}
	before, _, err = cl.Members(ctx, ReadOptions{Stale: true})
	if err != nil {
		return plan, nil, nil, err
	}

	v := lead.View{
		Members: before,
		Leader:  st.Leader,
		Admins:  st.Admins,
		Pins:    st.Pins,

		KeepsOneVoter: st.KeepsOneVoter,

		Up:       map[Peer]bool{},
		Ready:    map[Peer]bool{},
		Behind:   map[Peer]bool{},
		Outdated: map[Peer]bool{},
	}
	for begun := time.Now(); ; {
		for p, own := range cl.Poll(ctx, before) {
			v.Up[p] = true
			v.Ready[p] = lead.IsReady(own, st.Commit)
			v.Behind[p] = lead.IsBehind(own, st.Commit)
			v.Outdated[p] = own.IsOutdated()
		}
		if !v.CatchingUp() || time.Since(begun) > readyWait {
			break
		}
		if err := chans.Await(ctx, time.After(readyAgain)); err != nil {
			return plan, nil, nil, err
		}
	}
	plan = lead.PlanFor(v, lead.Proposal(p))
	switch {
	case p.Admit == AsVoter || p.Admit == AsVoterAtOnce || p.Admit == AsStorage:
		after = append(slices.Clone(before), placeholderMember(before))
	case p.Admit == 0 && p.Role == 0 && !p.Vote:
		after = slices.DeleteFunc(slices.Clone(before), func(m Member) bool { return m.Peer == p.Peer })
	default:
		after = before
	}
	return plan, before, after, nil
}

const (
	// readyWait is how long Plan waits for learners that are not up to date. It is short, because a learner
	// normally receives a log entry shortly after it was committed.
	readyWait  = time.Second
	readyAgain = 100 * time.Millisecond
)

// placeholderMember returns a placeholder for a new member, with the average capacity.
func placeholderMember(members []Member) Member {
	m := Member{Peer: "newcomer", Vote: Learner, Roles: RoleReader | RoleStorage}
	holders := int64(0)
	for _, x := range members {
		if x.Roles.Has(RoleStorage) && x.Capacity > 0 {
			m.Capacity += (x.Capacity - m.Capacity) / (holders + 1)
			holders++
		}
	}
	return m
}

// Poll asks all given members for their status at the same time, and returns the answers.
func (cl *Client) Poll(ctx context.Context, members []Member) map[Peer]Status {
	ctx, cancel := context.WithTimeout(ctx, wire.PollWait)
	defer cancel()
	var mu sync.Mutex
	found := map[Peer]Status{}
	forEachConcurrently(members, wire.PollsMax, func(m Member) {
		id, err := peer.Decode(string(m.Peer))
		if err != nil {
			return
		}
		if st, err := cl.StatusOf(ctx, id); err == nil {
			mu.Lock()
			defer mu.Unlock()
			found[m.Peer] = st
		}
	})
	return found
}

// Moves returns the number of pins that this peer knows, and how many of them would be stored by different
// members after the change.
func (cl *Client) Moves(ctx context.Context, before, after []Member) (pins, moved int, err error) {
	var list []pinset.Pin
	for p, err := range cl.Pins(ctx, ReadOptions{Stale: true}) {
		if err != nil {
			return len(list), 0, err
		}
		list = append(list, pinset.Pin{ID: p.ID, Kind: p.Kind, Size: p.Size, Replicas: p.Replicas, By: p.By, Index: p.Index})
	}
	moved, _ = pinset.SimulatePlan(storageMembers(before), list).Moves(pinset.SimulatePlan(storageMembers(after), list))
	return len(list), moved, nil
}

func storageMembers(members []Member) (list []pinset.Member) {
	for _, m := range members {
		if m.Roles.Has(RoleStorage) {
			list = append(list, pinset.Member{Peer: m.Peer, Capacity: m.Capacity, Zone: m.Zone, NoStore: m.NoStore})
		}
	}
	return list
}
