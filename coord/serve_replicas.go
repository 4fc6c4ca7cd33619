package coord

import (
	"context"
	"slices"

	"github.com/p2pshare/p2pshare/coord/internal/members/answer"
	"github.com/p2pshare/p2pshare/coord/internal/pins/replica"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftnode"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// This file answers the requests about this member's own replicas.

func (g server) answerReplicaQuery(n *raftnode.Node, origin requestOrigin, r wire.Request) (a wire.Answer, err error) {
	if len(r.IDs) > wire.PageMax {
		return a, wire.Errorf(wire.WordInvalid, "at most %d IDs in one request", wire.PageMax)
	}
	applied := n.FSM.View(func(s *pinset.State) { err = g.checkMayRead(s, origin) })
	if err != nil {
		return a, err
	}
	a.Holding = make([]Holding, len(r.IDs))
	a.KeepsVersions = r.Lookup != ""
	if g.c.copies == nil {
		return a, nil
	}
	a.CopiesVersions = a.KeepsVersions
	a.KeepsFirst = a.KeepsVersions
	q := replicaQuery{Request: r, c: g.c, replicator: g.replicator.Load(), usage: g.c.copies.Store.Usage(), isBehind: applied < r.After}
	q.state, q.plan = n.Plan()
	q.hasLeader = n.Leader() != ""
	if q.usage.Free >= 0 {
		q.usage.Free += g.c.copies.Reclaimable()
	}
	for i, id := range r.IDs {
		a.Holding[i] = q.describeHolding(id)
	}
	if q.replicator != nil && r.Lookup != "" {
		q.addVersions(&a)
		a.Declined = q.replicator.Reviewer.ListDeclined(r.Lookup)
		a.Deleted = q.replicator.Deletions.ListDeleted(r.Lookup)
		a.FirstDeleted = q.replicator.Deletions.IsFirstDeleted(r.Lookup, q.state.History(r.Lookup))
		current, _ := q.state.Resolve(r.Lookup)
		a.Displaced, a.MakingRoom = q.replicator.Room.ListDisplacedBy(current.ID)
	}
	if _, isMember := q.state.Member(origin.peer); q.replicator != nil && r.Offers && isMember {
		q.replicator.Reviewer.ReviewSoon(r.Lookup)
	}
	return a, nil
}

type replicaQuery struct {
	wire.Request
	c          *Coord
	replicator *replica.Replicator // nil until the store is read
	state      *pinset.State
	plan       *pinset.Plan
	usage      share.Usage
	isBehind   bool // this member has not applied the newest pin that the caller knows
	hasLeader  bool
}

// addVersions adds a page of the versions of the requested name to an answer.
func (q replicaQuery) addVersions(a *wire.Answer) {
	intact, damaged := q.replicator.ListVersionsByHealth(q.state, q.Lookup)
	var nextIntact, nextDamaged uint64
	a.Versions, nextIntact = replica.SelectPage(intact, q.Before)
	a.DamagedVersions, nextDamaged = replica.SelectPage(damaged, q.Before)
	a.Before = max(nextIntact, nextDamaged)
	a.Unpins = q.replicator.Labels.ListUnpins(q.Lookup)
}

func (q replicaQuery) describeHolding(id content.ID) Holding {
	x := q.c.copies.HoldingOf(id)
	if x == (Holding{}) {
		isShared, isKnown := q.c.sharesInPlace(id)
		x.Nothing = isKnown && !isShared
	}
	pin, pinned := q.state.Pin(id)
	if q.replicator == nil {
		x.AwaitsAttrs = x.Verified != 0 && pin.Kind == KindDir
		return x
	}
	x.Volunteers = (!pinned && q.isBehind) || q.replicator.Volunteer.Volunteers(q.plan, id)
	x.StandsIn = q.replicator.Volunteer.StandsIn(q.plan, id)
	x.CanStandIn = q.hasLeader && q.replicator.Volunteer.CanStandIn(q.plan, id)
	if x.Verified == 0 {
		x.Problem = q.replicator.Problems.Problem(id)
		if q.usage.NotMounted != nil {
			x.Problem = report.ProblemDisk
		}
		q.replicator.AddDiskState(&x, q.state, pin, q.usage.Free)
		return x
	}
	x.KeepsFirst = true
	x.AwaitsAttrs = pin.Kind == KindDir && (q.isBehind || q.replicator.Fetcher.LacksAttrs(pin))
	if q.After == 0 { // the caller knows no pin
		x.LastSource = q.replicator.Labels.LastSource(id)
	}
	return x
}

// sharingStore is a Store that also knows the user's own files, which are shared in place.
type sharingStore interface {
	Shares(content.ID) (bool, error)
}

// sharesInPlace reports whether this peer shares a content from the user's own files.
func (c *Coord) sharesInPlace(id content.ID) (isShared, isKnown bool) {
	store, knows := c.config.Store.(sharingStore)
	if !knows {
		return false, false
	}
	isShared, err := store.Shares(id)
	return isShared, err == nil
}

// discardReplicas deletes this member's replicas of content that was unpinned, or of a version that a person has named.
func (g server) discardReplicas(ctx context.Context, n *raftnode.Node, origin requestOrigin, r wire.Request) (a wire.Answer, err error) {
	if len(r.IDs)+len(r.Later) > wire.PageMax {
		return a, wire.Errorf(wire.WordInvalid, "at most %d IDs in one request", wire.PageMax)
	}
	var isAdmin bool
	n.FSM.View(func(s *pinset.State) {
		err = answer.CheckAllowed(s, origin.peer, r)
		isAdmin = s.Roles(origin.peer).Has(RoleAdmin)
	})
	if err == nil {
		err = n.AwaitIndex(ctx, r.After)
	}
	if c := g.replicator.Load(); err == nil && c != nil {
		c.Discards.Discard(r.IDs, replica.Discard{Lookup: r.Lookup, Removal: r.After, ByAdmin: isAdmin})
		c.Discards.Discard(r.Later, replica.Discard{Lookup: r.Lookup, ByAdmin: isAdmin, IsDelayed: true})

		ctx, cancel := context.WithTimeout(ctx, wire.PollWait/2) // a slow disk must not make the member seem offline
		defer cancel()
		c.Discards.AwaitDiscards(ctx, slices.Concat(r.IDs, r.Later))
	}
	return a, err
}
