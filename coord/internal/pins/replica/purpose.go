package replica

import (
	"context"
	"encoding/json"
	"fmt"
	"iter"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/record"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// Purpose is a reason to keep a replica: a group that pinned the content. The replica is deleted after its
// last purpose has ended.
//
// A purpose ends only if the group unpins the content in the same epoch, while this peer is a member. A new
// epoch can begin from an older state, in which content is missing although nobody has unpinned it. Therefore
// replicas stay in this case. They also stay if this peer left the group or was removed, or if the group has
// ended: see Coord.Leftovers.
type Purpose struct {
	Group record.GroupID
	Epoch pinset.Digest // see EpochOfState
	Since time.Time
	Name  string // GROUP/NAME, for people

	note purposeNote
}

// purposeNote is stored as JSON in share.HeldFor.Note.
type purposeNote struct {
	PinIndex uint64      `json:"pin_index"`        // log index of the pin when the labels were written
	Labels   []label     `json:"labels,omitempty"` // newest first; not modified
	Unpins   []unpinNote `json:"unpins,omitempty"` // not modified
}

// EpochOfState returns an identifier of the state's epoch, zero for the first one. It does not use
// group.json, which can be newer than the state.
func EpochOfState(s *pinset.State) pinset.Digest {
	g, _ := s.Group()
	if g.Epoch <= 1 {
		return pinset.Digest{}
	}
	return pinset.Digest(content.Root(fmt.Appendf(nil, "%d %d %d %s %s", g.Epoch, g.EpochIndex, g.EpochAt, g.EpochBy, g.EpochState)))
}

// purposeStore is a Store that saves the purposes of its replicas. With other stores, this peer forgets the
// purposes when the process ends. After that, it never deletes an old replica whose content is not pinned.
type purposeStore interface {
	HeldFor(context.Context) iter.Seq2[share.HeldFor, error]
	SetHeldFor(put, drop []share.HeldFor) error
}

func (cs *Inventory) loadAndPrunePurposes(ctx context.Context, have map[content.ID]share.Held) (map[content.ID][]Purpose, error) {
	purposes := map[content.ID][]Purpose{}
	s, remembers := cs.Store.(purposeStore)
	if !remembers {
		return purposes, nil
	}
	var over []share.HeldFor // entries of deleted replicas, left over if the process ended between two writes
	for x, err := range s.HeldFor(ctx) {
		if err != nil {
			return nil, err
		}
		if _, here := have[x.ID]; !here {
			over = append(over, x)
			continue
		}
		p := Purpose{Group: record.GroupID(x.Owner), Epoch: pinset.Digest(x.Stamp), Since: x.Since, Name: x.Name}
		if json.Unmarshal([]byte(x.Note), &p.note) != nil {
			p.note = purposeNote{} // findLabels then reads the history of the name
		}
		purposes[x.ID] = append(purposes[x.ID], p)
	}
	if len(over) == 0 {
		return purposes, nil
	}
	return purposes, s.SetHeldFor(nil, over)
}

// PurposesOf returns the purposes of a replica. Do not modify the result.
func (cs *Inventory) PurposesOf(id content.ID) []Purpose {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	return cs.purposes[id]
}

func (cs *Inventory) findPurpose(id content.ID, group record.GroupID) (_ Purpose, found bool) {
	for _, p := range cs.PurposesOf(id) {
		if p.Group == group {
			return p, true
		}
	}
	return Purpose{}, false
}

func (cs *Inventory) isKeptForGroup(id content.ID, group record.GroupID, epoch pinset.Digest) bool {
	return slices.ContainsFunc(cs.PurposesOf(id), func(p Purpose) bool { return p.Group == group && p.Epoch == epoch })
}

// IsForOthers reports whether a replica is also kept for another group.
func (cs *Inventory) IsForOthers(id content.ID, group record.GroupID) bool {
	return slices.ContainsFunc(cs.PurposesOf(id), func(p Purpose) bool { return p.Group != group })
}

// Labels reads and writes one group's purposes in the Inventory, with their labels and their notes of unpins. It owns the
// lock that orders the changes.
type Labels struct {
	group     record.GroupID
	groupName func() string
	copies    *Inventory
	log       *slog.Logger

	mu sync.Mutex // held while a purpose is read, changed and saved
}

func newLabels(c Config) *Labels {
	return &Labels{group: c.Group, groupName: c.Member.Name, copies: c.Copies, log: c.Log}
}

// recordPurposes records that replicas are kept or planned for this group, and labels them.
func (lb *Labels) recordPurposes(view View, useful []pinRef) {
	lb.mu.Lock()
	defer lb.mu.Unlock()

	changed := map[content.ID]Purpose{}
	for _, ref := range useful {
		p, found := lb.copies.findPurpose(ref.id, lb.group)
		if found && p.Epoch == view.Epoch && p.note.PinIndex == ref.index {
			continue
		}
		if !found {
			p = Purpose{Group: lb.group, Since: time.Now()}
		}

		pin, _ := view.State.Pin(ref.id)
		p.Name = lb.groupName() + "/"
		p.Epoch = view.Epoch
		p.note.PinIndex = pin.Index
		p.note.Labels = addLabels(p.note.Labels, view.State, pin)
		p.note.Unpins = lb.collectUnpins(view, ref.id, p.note.Unpins)
		for _, b := range view.State.NamesOf(ref.id) {
			p.Name += b.Name
			break
		}
		changed[ref.id] = p
	}
	lb.savePurposes(changed)
}

// addLabel records that a replica is kept for this group as an earlier version.
func (lb *Labels) addLabel(state *pinset.State, id content.ID, l label) {
	lb.mu.Lock()
	defer lb.mu.Unlock()
	p, found := lb.copies.findPurpose(id, lb.group)
	if !found {
		p = Purpose{Group: lb.group, Epoch: EpochOfState(state), Since: time.Now(), Name: lb.groupName() + "/" + l.Name}
	}
	p.note.Labels = mergeLabels(lb.findLabels(state, id), l)
	lb.savePurposes(map[content.ID]Purpose{id: p})
}

// keepVersionsInNewEpoch goes on keeping the versions that the group had replaced before it was recovered. Newer ones, of which
// the recovered state knows nothing, remain leftovers.
func (lb *Labels) keepVersionsInNewEpoch(view View, history []pinset.Binding, versions []storedVersion) {
	group, _ := view.State.Group()
	i := slices.IndexFunc(history, func(b pinset.Binding) bool { return b.Index < group.EpochIndex })
	if i < 0 || history[i].ID.IsZero() {
		return
	}

	lb.mu.Lock()
	defer lb.mu.Unlock()
	for _, v := range versions {
		isKnown := v.Index > 0 && v.Index <= history[i].Index
		if p, found := lb.copies.findPurpose(v.ID, lb.group); found && isKnown && p.Epoch != view.Epoch {
			p.Epoch = view.Epoch
			lb.savePurposes(map[content.ID]Purpose{v.ID: p})
		}
	}
}

func (lb *Labels) savePurposes(changed map[content.ID]Purpose) {
	if err := lb.copies.putPurposes(changed); err != nil {
		lb.log.Warn("recording the groups of a replica failed: unpinned replicas may stay on the disk", "err", err)
	}
}

// putPurposes adds a purpose to each replica, or replaces the one of the same group.
func (cs *Inventory) putPurposes(changed map[content.ID]Purpose) error {
	var put []share.HeldFor
	cs.mu.Lock()
	for id, p := range changed {
		others := slices.DeleteFunc(slices.Clone(cs.purposes[id]), func(old Purpose) bool { return old.Group == p.Group })
		cs.setPurposes(id, append(others, p))
		put = append(put, p.toHeldForRecord(id))
	}
	cs.mu.Unlock()
	slices.SortFunc(put, func(a, b share.HeldFor) int { return slices.Compare(a.ID[:], b.ID[:]) }) // the catalog writes sorted keys much faster
	if s, remembers := cs.Store.(purposeStore); remembers && len(put) > 0 {
		return s.SetHeldFor(put, nil)
	}
	return nil
}

func (cs *Inventory) unmarkKeptForGroup(id content.ID, group record.GroupID) error {
	cs.mu.Lock()
	list := cs.purposes[id]
	i := slices.IndexFunc(list, func(p Purpose) bool { return p.Group == group })
	if i < 0 {
		cs.mu.Unlock()
		return nil
	}
	gone := list[i].toHeldForRecord(id)
	cs.setPurposes(id, slices.Delete(slices.Clone(list), i, i+1))
	cs.mu.Unlock()
	if s, remembers := cs.Store.(purposeStore); remembers {
		return s.SetHeldFor(nil, []share.HeldFor{gone})
	}
	return nil
}

func (p Purpose) toHeldForRecord(id content.ID) share.HeldFor {
	note, _ := json.Marshal(p.note) // it has only strings and numbers
	return share.HeldFor{ID: id, Owner: p.Group, Stamp: p.Epoch, Since: p.Since, Name: p.Name, Note: string(note)}
}

func (cs *Inventory) HeldFor(group record.GroupID) (copies int, bytes int64) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	for id, list := range cs.purposes {
		x, here := cs.have[id]
		if here && !x.Adopted && slices.ContainsFunc(list, func(p Purpose) bool { return p.Group == group }) {
			copies++
			bytes += x.Bytes
		}
	}
	return copies, bytes
}

// UncountedBytes returns the size of the replicas that do not count against this peer's capacity: replicas that
// are not kept for any of the given groups, and versions that wait for other members to take them.
func (cs *Inventory) UncountedBytes(of map[record.GroupID]bool) (bytes int64) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	for id, x := range cs.have {
		if cs.entrusted[id] || !slices.ContainsFunc(cs.purposes[id], func(p Purpose) bool { return of[p.Group] }) {
			bytes += x.Bytes
		}
	}
	return bytes
}
