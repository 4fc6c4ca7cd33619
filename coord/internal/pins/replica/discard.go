package replica

import (
	"context"
	"maps"
	"slices"
	"sync"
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

// Discards owns the requests to delete replicas, from their arrival until a step has carried them out. Its methods are safe for
// concurrent use.
type Discards struct {
	copies   *Inventory
	wakeLoop signal

	mu       sync.Mutex
	requests map[content.ID][]Discard // guarded by mu
	applied  chan struct{}            // guarded by mu: closed and replaced after each check for replicas to delete
}

func newDiscards(copies *Inventory, wakeLoop signal) *Discards {
	return &Discards{
		copies:   copies,
		wakeLoop: wakeLoop,
		requests: map[content.ID][]Discard{},
		applied:  make(chan struct{}),
	}
}

// Discard lets replicas be deleted, although the calendar or the usual delay of RegretFor keeps them.
func (dc *Discards) Discard(ids []content.ID, d Discard) {
	dc.mu.Lock()
	defer dc.mu.Unlock()

	d.at = time.Now()
	for _, id := range ids {
		if dc.copies.Has(id) && len(dc.requests[id]) < pinset.NamesPerPinMax {
			dc.requests[id] = append(dc.requests[id], d)
		}
	}
	dc.wakeLoop.send()
}

// AwaitDiscards returns when the requests for these replicas are carried out, so that they survive a restart, or when ctx ends.
func (dc *Discards) AwaitDiscards(ctx context.Context, ids []content.ID) {
	for {
		dc.mu.Lock()
		isOpen := slices.ContainsFunc(ids, func(id content.ID) bool { return len(dc.requests[id]) > 0 })
		applied := dc.applied
		dc.mu.Unlock()

		if !isOpen || chans.Await(ctx, applied) != nil {
			return
		}
	}
}

func (dc *Discards) listDiscards(id content.ID) []Discard {
	dc.mu.Lock()
	defer dc.mu.Unlock()
	return slices.Clone(dc.requests[id])
}

func (dc *Discards) listDiscarded() []content.ID {
	dc.mu.Lock()
	defer dc.mu.Unlock()
	return slices.Collect(maps.Keys(dc.requests))
}

func (dc *Discards) hasDiscardRequests() bool {
	dc.mu.Lock()
	defer dc.mu.Unlock()
	return len(dc.requests) > 0
}

// forgetDiscards drops the requests that are older than the state, which was read at the time read.
func (dc *Discards) forgetDiscards(read time.Time) {
	dc.mu.Lock()
	defer dc.mu.Unlock()
	for id, list := range dc.requests {
		dc.requests[id] = slices.DeleteFunc(list, func(d Discard) bool { return d.at.Before(read) })
		if len(dc.requests[id]) == 0 {
			delete(dc.requests, id)
		}
	}

	close(dc.applied)
	dc.applied = make(chan struct{})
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
func (j *versionJudge) applyDiscards(view View, lookup string, history []pinset.Binding, versions []storedVersion) (unpinned map[content.ID]bool) {
	unpinned = map[content.ID]bool{}
	current, _ := view.State.Resolve(lookup)
	isSeen := map[content.ID]bool{current.ID: true}
	for _, v := range versions {
		if isSeen[v.ID] {
			continue
		}
		isSeen[v.ID] = true

		for _, d := range j.discards.listDiscards(v.ID) {
			if !d.covers(lookup, history, v) {
				continue
			}

			endsName := d.Lookup == "" && d.Removal > 0
			if endsName {
				unpinned[v.ID] = true
			}
			if endsName && d.ByAdmin { // the next pin begins a new history
				j.deletions.forgetDeletedFirst(lookup)
			}
			if !endsName || len(history) > 2 { // otherwise the name has had no other version, which a member could copy back
				j.deletions.recordDeletion(deletion{v.ID, lookup, view.State.Index(), d.IsDelayed, v.isFirst && !endsName})
			}
		}
	}
	return unpinned
}
