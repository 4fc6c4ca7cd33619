package replica

import (
	"cmp"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/record"
	"github.com/p2pshare/p2pshare/share/content"
)

// This file collects the facts from which thinning.go judges the replicas that the plan does not assign to this member.

// versionJudge gives each version its fate, and turns requests to discard one into deletions. It has no state, and deletes no
// replica. Only listStored may be called outside of the Replicator's loop.
type versionJudge struct {
	group        record.GroupID
	self         pinset.Peer
	copies       *Inventory
	regret       time.Duration // see Config.Regret
	isSecondName func(string) bool
	labels       *Labels
	deletions    *Deletions
	discards     *Discards
	prover       *prover
	reviews      *reviews
}

func newVersionJudge(c Config, labels *Labels, deletions *Deletions, discards *Discards, prover *prover, reviews *reviews) *versionJudge {
	return &versionJudge{
		group:        c.Group,
		self:         c.Self,
		copies:       c.Copies,
		regret:       c.Regret,
		isSecondName: c.IsSecondName,
		labels:       labels,
		deletions:    deletions,
		discards:     discards,
		prover:       prover,
		reviews:      reviews,
	}
}

// shelf has the versions of names that this member stores, by their lookup forms, newest first. A content has an entry for each
// time that it was pinned.
type shelf map[string][]storedVersion

// fillShelf returns all versions of the names that these replicas have had. A second name has none, because its contents are
// versions of its main name.
func (j *versionJudge) fillShelf(view View, ids []content.ID) shelf {
	byName := map[string][]content.ID{}
	for _, id := range ids {
		for _, l := range j.labels.findLabels(view.State, id) {
			byName[l.Lookup] = append(byName[l.Lookup], id)
		}
	}

	s := shelf{}
	for lookup, known := range byName {
		if !j.isSecondName(lookup) {
			s[lookup] = j.listStored(view.State, lookup, known)
		}
	}
	return s
}

// listStored returns the versions of a name that this member has, newest first. known are further replicas that may be among them.
func (j *versionJudge) listStored(state *pinset.State, lookup string, known []content.ID) (versions []storedVersion) {
	history := state.History(lookup)
	ids := map[content.ID]bool{}
	for _, id := range slices.Concat(known, j.copies.findLabeled(j.group, lookup)) {
		ids[id] = true
	}
	for _, b := range history {
		ids[b.ID] = true
	}

	for id := range ids {
		x, here := j.copies.Replica(id)
		for _, l := range j.labels.findLabels(state, id) {
			if here && l.Lookup == lookup {
				versions = append(versions, storedVersion{Binding: l.describe(x), isSolid: !x.Damaged && !x.Adopted, isHearsay: l.IsHearsay, isFirst: l.IsFirst})
			}
		}
	}

	sortVersions(versions)
	j.deletions.markFirst(lookup, history, versions)
	j.deletions.markDeleted(lookup, history, versions)
	return versions
}

// sortVersions puts the newest version first.
func sortVersions(versions []storedVersion) {
	slices.SortFunc(versions, func(a, b storedVersion) int { return cmp.Or(cmp.Compare(b.Index, a.Index), cmp.Compare(b.At, a.At)) })
}

// replicaFate is the fate of a replica, which may be a version of several names. The zero value is that of a replica without one.
type replicaFate struct {
	fate    fate
	move    move
	lookup  string         // the name that keeps it longest
	binding pinset.Binding // by which it was last pinned under that name
	removal uint64         // log index at which its name was unpinned; 0: it was only replaced
	endedAt time.Time      // when it was replaced or unpinned, by the leader's clock; zero: unknown

	isEarlier   bool // another version has replaced it
	isFirst     bool // of one of its names
	isDiscarded bool // a person has deleted it at once, from all its names
	isShared    bool // it is a version of several names that are pinned
}

// isVersion reports whether a name that is pinned has the replica as an earlier version.
func (f replicaFate) isVersion() bool { return f.lookup != "" && f.removal == 0 && !f.isDiscarded }

// judgeUnpinned returns the fates of those replicas on the shelf that are not pinned.
func (j *versionJudge) judgeUnpinned(view View, all shelf, now time.Time) map[content.ID]replicaFate {
	fates := map[content.ID]replicaFate{}
	for lookup, versions := range all {
		history := view.State.History(lookup)
		discarded := j.applyDiscards(view, lookup, history, versions)
		j.deletions.markDeleted(lookup, history, versions)
		versions = slices.DeleteFunc(slices.Clone(versions), func(v storedVersion) bool { return view.isPinned(v.ID) })
		if len(versions) == 0 {
			continue
		}
		j.labels.keepVersionsInNewEpoch(view, history, versions)

		removal := findRemoval(history)
		name := nameStatus{removal: removal.Index}
		name.current, _ = view.State.Resolve(lookup)
		name.isSafe = j.isCurrentSafe(view, name.current.ID, now)

		for i, f := range judgeVersions(name, versions) {
			v := versions[i]
			one := describeEnd(v, history, removal)
			one.fate = f
			one.lookup = lookup
			one.isFirst = v.isFirst && !v.isDeleted
			one.isDiscarded = discarded[v.ID] || j.deletions.isDeletedAtOnce(lookup, history, v)
			switch {
			case one.removal == 0:
				one.move = j.judgeMove(view, lookup, name.current, v.ID, now)
			case j.storesNothing(view.State):
				one.move = entrusted // nobody takes it, so it stays for its last day
			}

			if other, known := fates[v.ID]; known {
				one = chooseLongerFate(one, other)
			}
			fates[v.ID] = one
		}
	}
	return fates
}

func chooseLongerFate(a, b replicaFate) replicaFate {
	isLonger := cmp.Or(cmp.Compare(a.fate, b.fate), compareFacts(a.isVersion(), b.isVersion()), cmp.Compare(a.binding.Index, b.binding.Index)) > 0
	longer := b
	if isLonger {
		longer = a
	}

	longer.move = max(a.move, b.move)
	longer.isFirst = a.isFirst || b.isFirst
	longer.isDiscarded = a.isDiscarded && b.isDiscarded
	longer.isShared = a.isShared || b.isShared || (a.lookup != b.lookup && a.isVersion() && b.isVersion())
	return longer
}

// compareFacts puts false before true.
func compareFacts(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}

// findRemoval returns the last entry of a history at which the name was unpinned, or the zero value. A removal does not count
// if the name was pinned again within the day.
func findRemoval(history []pinset.Binding) pinset.Binding {
	for i, b := range history {
		isUndone := i > 0 && history[i-1].At-b.At < RegretFor.Milliseconds()
		if b.ID.IsZero() && !isUndone {
			return b
		}
	}
	return pinset.Binding{}
}

// describeEnd finds out from the history of its name how a version has ended.
func describeEnd(v storedVersion, history []pinset.Binding, removal pinset.Binding) replicaFate {
	f := replicaFate{binding: v.Binding}
	for _, next := range slices.Backward(history) {
		if next.Index > v.Index && next.ID != v.ID {
			f.endedAt = time.UnixMilli(next.At)
			f.isEarlier = !next.ID.IsZero()
			break
		}
	}
	if removal.Index > v.Index {
		f.endedAt = time.UnixMilli(removal.At)
		f.removal = removal.Index
	}
	return f
}

// isCurrentSafe reports whether the current version of a name can stand in for this member's earlier ones. That is so if this
// member and another one have it, or if all planned holders have proved theirs. So a member that sleeps holds up no other.
func (j *versionJudge) isCurrentSafe(view View, id content.ID, now time.Time) bool {
	pin, pinned := view.State.Pin(id)
	if !pinned || len(pin.Copies) == 0 {
		return false
	}
	place, _ := view.Plan.Place(id)
	x, here := j.copies.Replica(id)
	isSolidHere := here && !x.Damaged && !x.Adopted
	if isSolidHere && len(pin.Copies) >= min(2, len(place.Holders)) {
		return true
	}
	lacksReplica := func(holder pinset.Peer) bool { return !slices.Contains(pin.Copies, holder) }
	return !slices.ContainsFunc(place.Holders, lacksReplica) && j.prover.checkOrRequestProofs(view.Plan, id, now)
}
