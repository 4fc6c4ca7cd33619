package coord

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord/internal/pins/pinning"
	"github.com/p2pshare/p2pshare/coord/internal/pins/replica"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftnode"
	"github.com/p2pshare/p2pshare/coord/internal/state/record"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/retry"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"golang.org/x/sync/errgroup"
)

func (g *Group) runReplicatorAndJudge(ctx context.Context, n *raftnode.Node) error {
	if g.c.copies == nil {
		return nil
	}
	r := replica.Open(ctx, replica.Config{
		Group:        g.id,
		Dir:          g.dir,
		Self:         g.c.selfPeer(),
		Raft:         n,
		Copies:       g.c.copies,
		Scrub:        g.c.scrubPeriod(),
		Regret:       g.c.regret,
		Member:       replicaMember{g},
		IsSecondName: pinning.IsSecondName,
		Log:          g.log,
	})
	if r == nil {
		return nil
	}
	g.replicator.Store(r)
	defer g.replicator.Store(nil)
	tasks, ctx := errgroup.WithContext(ctx)
	tasks.Go(func() error { return r.Run(ctx) })
	tasks.Go(func() error { return g.leader.CheckSuspicions(ctx, n) })
	return tasks.Wait()
}

// awaitReplicator waits a moment while the store is read after a start. It returns nil if there is no readable store.
func (g *Group) awaitReplicator(ctx context.Context) *replica.Replicator {
	ctx, cancel := context.WithTimeout(ctx, startWait)
	defer cancel()
	for range retry.Attempts(ctx, retry.Plan{Min: retryWait}) {
		if g.c.copies == nil || g.replicator.Load() != nil {
			break
		}
	}
	return g.replicator.Load()
}

// replicaMember implements replica.Member.
type replicaMember struct{ *Group }

func (g replicaMember) AddrsOf(p peer.ID) peer.AddrInfo { return g.memberAddrInfo(p) }
func (g replicaMember) Adopts() bool                    { return g.groupFile().Adopt }
func (g replicaMember) NextPulse() <-chan struct{}      { return g.pulse.Next() }
func (g replicaMember) WantedElsewhere(id content.ID) bool {
	return g.c.isWantedByOtherGroup(g.Group, id)
}
func (g replicaMember) SettleQuota() { g.c.updateQuota() }

func (g replicaMember) Report(ctx context.Context, leader peer.ID, p wire.Report) error {
	a, err := g.Ask(ctx, pinset.Peer(leader.String()), wire.Request{Op: wire.OpReport, Report: &p})
	return cmp.Or(err, a.Err())
}

func (g replicaMember) Ask(ctx context.Context, member pinset.Peer, r wire.Request) (wire.Answer, error) {
	if member == g.c.selfPeer() {
		return server(g).serveRequest(ctx, member, wire.Nonce{}, r), nil
	}
	return g.askMember(ctx, member, r)
}

// leadMember implements lead.Member.
type leadMember struct{ *Group }

func (g leadMember) GroupFile() record.File     { return g.groupFile() }
func (g leadMember) Addrs() []string            { return g.c.ownAddrs() }
func (g leadMember) NextPulse() <-chan struct{} { return g.pulse.Next() }

func (g leadMember) Ask(ctx context.Context, p pinset.Peer, r wire.Request) (wire.Answer, error) {
	return g.askMember(ctx, p, r)
}

func (g leadMember) Prove(ctx context.Context, state *pinset.State, p pinset.Peer, id content.ID) error {
	return g.c.copies.Challenge(ctx, state, p, id, g.memberAddrInfo)
}

func (g leadMember) RequestScrub(id content.ID) {
	if r := g.replicator.Load(); r != nil {
		r.Scrubber.AddMend(id)
	}
}

// isWantedByOtherGroup reports whether any group of this peer, except the given one, may want this peer to keep a
// replica. It also returns true if the state of one of these groups is unknown or outdated.
func (c *Coord) isWantedByOtherGroup(except *Group, id content.ID) bool {
	for _, g := range c.Groups() {
		if g == except || g.groupFile().WhyInactive() != nil {
			continue
		}
		n, err := g.activeNode()
		if err != nil || !n.CaughtUp() {
			return true
		}
		state, plan := n.Plan()
		pin, pinned := state.Pin(id)
		place, _ := plan.Place(id)
		if pinned && (slices.Contains(pin.Copies, c.selfPeer()) || slices.Contains(place.Holders, c.selfPeer())) {
			return true
		}
	}
	return false
}

func (c *Coord) scrubPeriod() time.Duration {
	return max(cmp.Or(c.config.Scrub, ScrubDefault), ScrubMin)
}

func (c *Coord) updateQuota() {
	c.copies.SetQuota(max(c.Capacity()+c.bytesOutsideCapacity(), 1)) // 0 would mean no limit
}

// bytesOutsideCapacity returns the size of replicas that do not count against the capacity: those for groups that
// this peer is no longer in, and versions that wait for other members to take them.
func (c *Coord) bytesOutsideCapacity() (bytes int64) {
	in := map[GroupID]bool{}
	for _, g := range c.Groups() {
		in[g.id] = g.groupFile().WhyInactive() == nil
	}
	return c.copies.UncountedBytes(in)
}

// Capacity returns how many bytes this peer offers for replicas, for all groups together. The store's quota
// follows within a second.
func (c *Coord) Capacity() (bytes int64) {
	for _, g := range c.Groups() {
		f := g.groupFile()
		if f.WhyInactive() != nil {
			continue
		}
		switch own, member := g.findMember(c.selfPeer()); {
		case !member: // the member is stopped or has no state yet, so use the last known value
			bytes += f.Capacity
		case !own.NoStore:
			bytes += own.Capacity
		}
	}
	return bytes
}

// WillAdopt announces a call of Adopt. Call it before pinning the content. Otherwise, if the plan assigns the
// content to this peer, the peer might download it before Adopt is called.
func (c *Coord) WillAdopt(id content.ID) {
	if c.copies != nil {
		c.copies.Adopt(id, true)
	}
}

// Adopt uses the user's own file or directory, which this peer shares without copying it, as its replica: see
// MemberOptions.Adopt. Error: ErrNoGroup if this peer is not a member, or stores no replicas.
func (c *Coord) Adopt(ctx context.Context, group GroupID, id content.ID, kind Kind) (err error) {
	ctx, end, err := c.life.Use(ctx)
	if err != nil {
		return err
	}
	defer end(&err)
	g, err := c.groupByID(group)
	if err != nil {
		return err
	}
	if c.copies == nil {
		return ErrNoGroup
	}
	defer c.copies.Adopt(id, false)
	_, err = c.copies.Store.Hold(ctx, id, share.HoldOptions{Kind: share.Kind(kind.String()), Adopt: true})
	if err == nil {
		c.copies.Refresh(id)
		if r := g.replicator.Load(); r != nil {
			r.Wake()
		}
	}
	return err
}

// tidyEvery is the time between two searches for partial downloads that no group wants.
const tidyEvery = time.Minute

// keepDeletingPartialDownloads deletes partial downloads for groups that this peer has left, until ctx ends. Complete
// replicas stay, because they may be the last ones: see Leftovers.
func (c *Coord) keepDeletingPartialDownloads(ctx context.Context) error {
	if c.copies == nil {
		return nil
	}
	tick := time.Tick(tidyEvery)
	for chans.Await(ctx, tick) == nil {
		if err := c.copies.Load(ctx); err != nil || !c.mayDeletePartials() {
			continue
		}
		c.hasForgotten.Store(false)
		for _, id := range c.copies.Partials() {
			if ctx.Err() == nil && !c.copies.Has(id) && !c.isWantedByOtherGroup(nil, id) {
				c.copies.Drop(ctx, id)
			}
		}
	}
	return nil
}

// mayDeletePartials reports whether partial downloads may be deleted. This is the case if the peer is in no group, or
// if it has left a group and knows which content its remaining groups need.
func (c *Coord) mayDeletePartials() bool {
	left := len(c.Groups()) == 0 || c.hasForgotten.Load()
	for _, g := range c.Groups() {
		f := g.groupFile()
		switch {
		case f.WhyInactive() == nil && g.stopError() == nil:
		case f.WasLeftBy(c.selfPeer()):
			left = true
		default:
			return false
		}
	}
	return left
}

// Leftover is a replica that no group of this peer wants, because this peer is no longer in the group, the group
// continued from an older state, or the store was on another machine before. It may be the last replica, so it
// stays until the user deletes it. It can also be a file of the store that is no complete replica: see
// share.Library.Strays.
type Leftover struct {
	share.Held
	Name  string    // GROUP/NAME, or only one of them if the other is unknown; untrusted
	Since time.Time // when this peer began to keep the replica for its former group; zero: unknown
}

// Leftovers returns the replicas that no group wants, oldest first. It leaves out replicas of groups whose
// state is unknown at the moment, for example because this peer has just started.
func (c *Coord) Leftovers(ctx context.Context) (_ []Leftover, err error) {
	ctx, end, err := c.life.Use(ctx)
	if err != nil {
		return nil, err
	}
	defer end(&err)
	if c.copies == nil {
		return nil, nil
	}
	if err := c.copies.Load(ctx); err != nil {
		return nil, err
	}
	c.copies.RefreshRecovered(ctx)
	var list []Leftover
	for id, x := range c.copies.Snapshot() {
		if x.Adopted || !c.isReplicaUnwanted(id) {
			continue
		}
		l := Leftover{Held: x}
		for _, p := range c.copies.PurposesOf(id) {
			if l.Since.IsZero() || p.Since.After(l.Since) {
				l.Name = p.Name
				l.Since = p.Since
			}
		}
		list = append(list, l)
	}
	strays, err := c.copies.Strays()
	if err != nil {
		return nil, err
	}
	for _, x := range strays {
		if !c.isWantedByOtherGroup(nil, x.ID) {
			list = append(list, Leftover{Held: x})
		}
	}
	slices.SortFunc(list, func(a, b Leftover) int {
		return cmp.Or(a.Since.Compare(b.Since), cmp.Compare(a.Name, b.Name), slices.Compare(a.ID[:], b.ID[:]))
	})
	return list, ctx.Err()
}

// DropLeftovers deletes replicas that no group of this peer wants any more (see Leftover), and returns them.
// If ids is not nil, it only deletes the replicas with these IDs. It does not check whether other replicas
// exist.
func (c *Coord) DropLeftovers(ctx context.Context, ids []content.ID) (dropped []Leftover, err error) {
	ctx, end, err := c.life.Use(ctx)
	if err != nil {
		return nil, err
	}
	defer end(&err)
	list, err := c.Leftovers(ctx)
	if err != nil {
		return nil, err
	}
	for _, l := range list {
		if (ids != nil && !slices.Contains(ids, l.ID)) || !c.isReplicaUnwanted(l.ID) {
			continue
		}
		if err := c.copies.DropLeftover(ctx, l.ID); err != nil {
			return dropped, err
		}
		dropped = append(dropped, l)
	}
	return dropped, nil
}

// isReplicaUnwanted reports whether it is certain that no group wants a replica on this peer.
func (c *Coord) isReplicaUnwanted(id content.ID) bool {
	for _, p := range c.copies.PurposesOf(id) {
		if g, err := c.groupByID(p.Group); err == nil && g.mayWantReplica(id, p) {
			return false
		}
	}
	return !c.isWantedByOtherGroup(nil, id) && !slices.ContainsFunc(c.Groups(), func(g *Group) bool { return g.hasPinned(id) })
}

// hasPinned is also true for a replica that a member has brought along, and has not yet reported.
func (g *Group) hasPinned(id content.ID) (isPinned bool) {
	if n, err := g.activeNode(); err == nil {
		n.FSM.View(func(s *pinset.State) { _, isPinned = s.Pin(id) })
	}
	return isPinned
}

// mayWantReplica reports whether this peer must keep the replica for now, because the group may still need it or
// will delete it later.
func (g *Group) mayWantReplica(id content.ID, p replica.Purpose) bool {
	if f := g.groupFile(); f.WhyInactive() != nil {
		return f.Split != nil // after a split, the user may still decide that this side of the group continues
	}
	n, err := g.activeNode()
	if r := g.replicator.Load(); err != nil || !n.CaughtUp() || r == nil || !r.Releaser.HasJudged() {
		return true
	}
	state, _ := n.Plan()
	_, pinned := state.Pin(id)
	return pinned || p.Epoch == replica.EpochOfState(state)
}

func (c *Coord) HeldFor(group GroupID) (copies int, bytes int64) {
	if c.copies == nil {
		return 0, 0
	}
	return c.copies.HeldFor(group)
}
