package replica

import (
	"slices"

	"github.com/p2pshare/p2pshare/coord/internal/pinset"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share/content"
)

// A name is cramped on a member that has room for its current version, but for no earlier one.

// crampedListedMax limits the names in a member's status.
const crampedListedMax = 8

// comparingStore is a Store whose replicas share their files.
type comparingStore interface {
	HeldBeyond(id, other content.ID) (bytes int64, err error)
}

// markIfCramped is called after a version was deleted for room. If it was the last earlier one, it records that with the current
// version.
func (r *Replicator) markIfCramped(lookup string) {
	current, _ := r.State.Resolve(lookup)
	r.labeling.Lock()
	defer r.labeling.Unlock()
	p, found := r.Copies.findPurpose(current.ID, r.Group)
	if !found || len(r.listEarlier(r.State, lookup)) > 0 {
		return
	}
	self, _ := r.State.Member(r.Self)
	p.note.Cramped = lookup
	p.note.CrampedCapacity = self.Capacity
	r.savePurposes(map[content.ID]Purpose{current.ID: p})
}

func (r *Replicator) listEarlier(state *pinset.State, lookup string) []report.Version {
	current, _ := state.Resolve(lookup)
	return slices.DeleteFunc(r.ListVersions(state, lookup), func(v report.Version) bool { return v.ID == current.ID || v.IsRemoved })
}

// ListCramped returns some names whose last earlier version this member has deleted for room. A greater capacity ends that
// report, and so does the next version.
func (r *Replicator) ListCramped(state *pinset.State) (names []string) {
	r.Copies.mu.Lock()
	defer r.Copies.mu.Unlock()
	for id, purposes := range r.Copies.purposes {
		for _, p := range purposes {
			if p.Group == r.Group && r.isMarkedCramped(state, id, p) {
				names = append(names, p.note.Cramped)
			}
		}
	}
	slices.Sort(names)
	return names[:min(len(names), crampedListedMax)]
}

func (r *Replicator) isMarkedCramped(state *pinset.State, id content.ID, p Purpose) bool {
	if p.note.Cramped == "" {
		return false
	}
	current, _ := state.Resolve(p.note.Cramped)
	self, _ := state.Member(r.Self)
	return current.ID == id && self.Capacity <= p.note.CrampedCapacity
}

// IsCramped reports whether this member has deleted all earlier versions of a name for room, or is going to. For a directory, it
// knows that only when it has the current version. capacity is that for all groups, in bytes.
func (r *Replicator) IsCramped(plan *pinset.Plan, lookup string, capacity int64) bool {
	state := plan.State()
	current, _ := state.Resolve(lookup)
	place, _ := plan.Place(current.ID)
	if !slices.Contains(place.Holders, r.Self) {
		return false
	}
	p, _ := r.Copies.findPurpose(current.ID, r.Group)
	if p.note.Cramped == lookup && r.isMarkedCramped(state, current.ID, p) {
		return len(r.listEarlier(state, lookup)) == 0
	}
	switch {
	case r.Copies.Has(current.ID):
	case current.Kind == pinset.KindDir:
		return false
	default:
		capacity -= current.Size
	}
	if r.Copies.Store.Usage().Used <= capacity {
		return false
	}
	room := capacity - r.countPinnedBytes(state)
	stays := func(v report.Version) bool {
		_, pinned := state.Pin(v.ID)
		return pinned || r.countBytesBeyond(v, current.ID) <= room
	}
	earlier := r.listEarlier(state, lookup)
	return len(earlier) > 0 && !slices.ContainsFunc(earlier, stays)
}

func (r *Replicator) countPinnedBytes(state *pinset.State) (bytes int64) {
	for id, x := range r.Copies.Snapshot() {
		if _, pinned := state.Pin(id); pinned {
			bytes += x.Bytes
		}
	}
	return bytes
}

// countBytesBeyond returns the space that a version takes in addition to another replica.
func (r *Replicator) countBytesBeyond(v report.Version, other content.ID) int64 {
	store, can := r.Copies.Store.(comparingStore)
	if !can {
		return v.Size
	}
	bytes, _ := store.HeldBeyond(v.ID, other) // after an error, the version is taken to fit
	return bytes
}
