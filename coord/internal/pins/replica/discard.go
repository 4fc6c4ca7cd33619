package replica

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/content"
)

// Discard is a person's request to delete replicas. It never touches a content that is pinned, or that another name keeps as
// a version.
type Discard struct {
	// Lookup is the name of which a version goes. If it is empty, Removal is the log index at which names were unpinned, and
	// their versions go. A request with neither means all names.
	Lookup  string
	Removal uint64

	// IsDelayed lets the version stay for a day after it was replaced.
	IsDelayed bool
	// Only an admin may delete earlier versions, because they are what is left after a writer's device was stolen. A writer may
	// only take back the last one, with that delay.
	ByAdmin bool

	at time.Time
}

// Discard lets replicas be deleted, although the calendar or the usual delay of RegretFor keeps them.
func (r *Replicator) Discard(ids []content.ID, d Discard) {
	r.mu.Lock()
	defer r.mu.Unlock()

	d.at = time.Now()
	for _, id := range ids {
		if r.Copies.Has(id) && len(r.discards[id]) < pinset.NamesPerPinMax {
			r.discards[id] = append(r.discards[id], d)
		}
	}
	r.Wake()
}

// AwaitDiscards returns when the requests for these replicas are carried out, so that they survive a restart, or when ctx ends.
func (r *Replicator) AwaitDiscards(ctx context.Context, ids []content.ID) {
	for {
		r.mu.Lock()
		isOpen := slices.ContainsFunc(ids, func(id content.ID) bool { return len(r.discards[id]) > 0 })
		applied := r.discardsApplied
		r.mu.Unlock()

		if !isOpen || chans.Await(ctx, applied) != nil {
			return
		}
	}
}

func (r *Replicator) listDiscards(id content.ID) []Discard {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.discards[id])
}

func (r *Replicator) listDiscarded() []content.ID {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Collect(maps.Keys(r.discards))
}

func (r *Replicator) hasDiscardRequests() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.discards) > 0
}

// forgetDiscards drops the requests that are older than the state, which was read at the time read.
func (r *Replicator) forgetDiscards(read time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for id, list := range r.discards {
		r.discards[id] = slices.DeleteFunc(list, func(d Discard) bool { return d.at.Before(read) })
		if len(r.discards[id]) == 0 {
			delete(r.discards, id)
		}
	}

	close(r.discardsApplied)
	r.discardsApplied = make(chan struct{})
}

// covers reports whether the request means a version of a name, and may delete it. v is the last binding of its content.
func (d Discard) covers(lookup string, history []pinset.Binding, v storedVersion) bool {
	isAtRemoval := func(b pinset.Binding) bool { return b.Index == d.Removal }
	isUnpinned := len(history) == 0 || history[0].ID.IsZero()
	isMeant := isUnpinned || slices.ContainsFunc(history, isAtRemoval)

	switch {
	case d.Lookup != "" && d.Lookup != lookup:
		return false
	case d.Lookup == "" && d.Removal > 0 && (v.Index > d.Removal || !isMeant):
		return false
	case d.IsDelayed && len(history) > 1 && history[1].ID == v.ID:
		return true
	}
	return d.ByAdmin || !describeEnd(v, history, pinset.Binding{}).isEarlier
}

// applyDiscards carries out the requests for the versions of one name, which are sorted newest first. It returns the replicas that
// go at once, because their name was unpinned. For the others it records a deletion.
func (r *Replicator) applyDiscards(lookup string, history []pinset.Binding, versions []storedVersion) (unpinned map[content.ID]bool) {
	unpinned = map[content.ID]bool{}
	current, _ := r.View.State.Resolve(lookup)
	isSeen := map[content.ID]bool{current.ID: true}
	for _, v := range versions {
		if isSeen[v.ID] {
			continue
		}
		isSeen[v.ID] = true

		for _, d := range r.listDiscards(v.ID) {
			if !d.covers(lookup, history, v) {
				continue
			}

			endsName := d.Lookup == "" && d.Removal > 0
			if endsName {
				unpinned[v.ID] = true
			}
			if endsName && d.ByAdmin { // the next pin begins a new history
				r.Deletions.forgetDeletedFirst(lookup)
			}
			if !endsName || len(history) > 2 { // otherwise the name has had no other version, which a member could copy back
				r.Deletions.recordDeletion(deletion{v.ID, lookup, r.View.State.Index(), d.IsDelayed, v.isFirst && !endsName})
			}
		}
	}
	return unpinned
}
