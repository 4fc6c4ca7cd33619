package coord

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/pins/replica"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftnode"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/content"
)

// Draining is the progress of Drain.
type Draining struct {
	Contents int   // replicas that this peer still has to keep, because other members do not have enough, or have not proved theirs
	Bytes    int64 // total size of these replicas
	// Short is the number of replicas in Contents for which no other member has space.
	Short int
	// Versions is the number of replicas in Contents that are earlier versions of names. Only the holders of a name take them.
	Versions int
	// Awaited has the IDs of the members that still have to copy a pin, separated by spaces. A string keeps Draining comparable.
	Awaited string
}

// Drain moves this peer's replicas to other members, before it leaves the group. The group assigns no new
// replicas to it, and it keeps the old ones until other members have them.
//
// progress, if not nil, is called each time the remaining replicas change. A replica that every other member with
// storage has does not remain, even if the pin wants more. Drain returns when none remain, or
// when no other member has space for the remaining ones. After ctx has ended, replicas continue to move,
// unless ChangeMember is called with NoStore false.
func (cl *Client) Drain(ctx context.Context, progress func(Draining)) (_ Draining, err error) {
	ctx, end, err := cl.c.life.Use(ctx)
	if err != nil {
		return Draining{}, err
	}
	defer end(&err)
	if err := cl.ChangeMember(ctx, MemberChange{NoStore: new(true)}); err != nil {
		return Draining{}, err
	}
	g, err := cl.c.groupByID(cl.group)
	if err != nil {
		return Draining{}, err
	}
	tick := time.Tick(drainEvery)
	var last Draining
	var stuck time.Time // time at which other members first had no space for the remaining replicas
	versions := versionDrain{group: g}
	for first := true; ; first = false {
		n, err := g.activeNode()
		if err != nil {
			return last, err
		}
		if d, settled := g.measureDrainProgress(n); settled {
			if err := versions.addTo(ctx, &d); err != nil {
				return last, err
			}
			if progress != nil && (first || d != last) {
				progress(d)
			}
			last = d
			if d.Contents != d.Short {
				stuck = time.Time{}
			} else if stuck.IsZero() {
				stuck = time.Now()
			}
			if d.Contents == 0 || (!stuck.IsZero() && time.Since(stuck) >= drainStuck) {
				return d, nil
			}
		}
		if err := chans.Await(ctx, tick); err != nil {
			return last, err
		}
	}
}

const drainEvery = 250 * time.Millisecond

// drainStuck is how long other members must lack space before Drain gives up. The lack can be temporary, for
// example while a damaged replica is repaired.
const drainStuck = 5 * time.Second

// measureDrainProgress returns the progress of Drain. Drain first sets NoStore for this peer. Until this peer's
// copy of the group's state has that setting, noStoreApplied is false and d is empty.
func (g *Group) measureDrainProgress(n *raftnode.Node) (d Draining, noStoreApplied bool) {
	state, plan := n.Plan()
	self := g.c.selfPeer()
	own, member := state.Member(self)
	if !member || !own.NoStore {
		return d, false
	}

	awaited := map[string]bool{}
	for p := range state.Pins(content.ID{}) {
		forThisGroup := g.c.copies != nil && g.c.copies.Has(p.ID) && !g.c.copies.IsForOthers(p.ID, g.id)
		if !slices.Contains(p.Copies, self) && !forThisGroup {
			continue
		}

		place, _ := plan.Place(p.ID)
		isAwaited := slices.ContainsFunc(place.Holders, func(h pinset.Peer) bool { return !slices.Contains(p.Copies, h) })
		isEverywhere := place.Lack == pinset.LackMembers && len(place.Holders) > 0 && !isAwaited
		if isEverywhere {
			continue // in a small group, there is nobody left to move it to
		}
		if isAwaited && countKeepers(p, place) >= len(place.Holders) {
			continue // others stand in for the holders that are offline
		}

		d.Contents++
		d.Bytes += p.Size
		if place.Lack != pinset.LackNone && !isAwaited {
			d.Short++
		}
		for _, holder := range place.Holders {
			if !slices.Contains(p.Copies, holder) {
				awaited[string(holder)] = true
			}
		}
	}

	d.Awaited = strings.Join(slices.Sorted(maps.Keys(awaited)), " ")
	return d, true
}

// countKeepers returns how many members have a replica of p, and are able to keep it.
func countKeepers(p pinset.Pin, place pinset.Placement) (n int) {
	for _, member := range p.Copies {
		if slices.Contains(place.Holders, member) || slices.Contains(place.Reserve, member) {
			n++
		}
	}
	return n
}

// versionDrainEvery is the time between two counts of earlier versions while something remains, because each count asks the members.
const versionDrainEvery = 2 * time.Second

// versionDrain counts the earlier versions that other members still have to copy.
type versionDrain struct {
	group   *Group
	copies  []replica.EarlierCopy
	counted time.Time
}

func (v *versionDrain) addTo(ctx context.Context, d *Draining) error {
	mayBeDone := d.Contents == 0 && !slices.ContainsFunc(v.copies, replica.EarlierCopy.IsNeeded)
	if mayBeDone || time.Since(v.counted) >= versionDrainEvery {
		if err := v.count(ctx); err != nil {
			return err
		}
	}
	for _, c := range v.copies {
		if !c.IsNeeded() {
			continue
		}
		d.Contents++
		d.Versions++
		d.Bytes += c.Size
		if !c.IsAwaited {
			d.Short++
		}
	}
	return nil
}

func (v *versionDrain) count(ctx context.Context) (err error) {
	if r := v.group.awaitReplicator(ctx); r != nil {
		v.copies, err = r.Reviewer.OfferEarlierCopies(ctx)
		v.counted = time.Now()
	}
	return err
}
