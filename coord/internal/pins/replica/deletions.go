package replica

import (
	"slices"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftnode"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/share/content"
)

// The log does not say which earlier versions a person has deleted. So each member remembers that in a file. Otherwise it would
// copy them back from a member that was offline, or protect another one as the first.
const (
	deletionsName = "deleted-versions.json"
	deletionsMax  = wire.PageMax // for each name; the oldest are forgotten, except that of the first version
)

type deletion struct {
	ID     content.ID `json:"id"` // zero: another member has reported the deletion of the first version
	Lookup string     `json:"lookup"`
	Index  uint64     `json:"index"` // log index at the time of the deletion

	IsDelayed bool `json:"is_delayed,omitempty"` // the replica stays for a day after it was replaced, for an undo
	WasFirst  bool `json:"was_first,omitempty"`
}

// isUndone reports whether the name has had the content again since.
func (d deletion) isUndone(history []pinset.Binding) bool {
	return !d.ID.IsZero() && slices.ContainsFunc(history, func(b pinset.Binding) bool { return b.ID == d.ID && b.Index > d.Index })
}

// Deletions owns the file of the versions that a person has deleted. Its methods are safe for concurrent use.
type Deletions struct {
	raft *raftnode.Node
	list storedList[deletion]
}

func openDeletions(c Config) *Deletions {
	ds := &Deletions{raft: c.Raft}
	ds.list.open(c, deletionsName)
	return ds
}

// listDeletions returns the deletions of a name that still hold, newest first.
func (ds *Deletions) listDeletions(lookup string, history []pinset.Binding) []deletion {
	return ds.list.find(func(d deletion) bool { return d.Lookup == lookup && !d.isUndone(history) })
}

// ListDeleted returns the deleted versions of a name, except those that it has had again since.
func (ds *Deletions) ListDeleted(lookup string) (ids []content.ID) {
	var history []pinset.Binding
	ds.raft.FSM.View(func(s *pinset.State) { history = s.History(lookup) })
	for _, d := range ds.listDeletions(lookup, history) {
		if !d.ID.IsZero() {
			ids = append(ids, d.ID)
		}
	}
	return ids
}

// IsFirstDeleted reports whether a person has deleted the first version of a name, since its history began.
func (ds *Deletions) IsFirstDeleted(lookup string, history []pinset.Binding) bool {
	removal := findRemoval(history)
	return slices.ContainsFunc(ds.listDeletions(lookup, history), func(d deletion) bool { return d.WasFirst && d.Index >= removal.Index })
}

// forgetOutdatedDeletions must run before the state forgets the bindings that have outdated them.
func (ds *Deletions) forgetOutdatedDeletions(state *pinset.State) {
	ds.list.remove(func(d deletion) bool {
		history := state.History(d.Lookup)
		endsWithHistory := d.WasFirst || len(history) == 0
		return d.isUndone(history) || (endsWithHistory && hasHistoryEndedSince(state, history, d.Index))
	})
}

// hasHistoryEndedSince is false while a name is only unpinned, because it may be pinned again within the day.
func hasHistoryEndedSince(state *pinset.State, history []pinset.Binding, index uint64) bool {
	if len(history) == 0 {
		return state.Index() > index // otherwise the state is still being read from the log
	}
	return !history[0].ID.IsZero() && findRemoval(history).Index > index
}

// markDeleted sets the field isDeleted for the versions of a name, which are sorted newest first.
func (ds *Deletions) markDeleted(lookup string, history []pinset.Binding, versions []storedVersion) {
	for _, d := range ds.listDeletions(lookup, history) {
		if slices.ContainsFunc(versions, func(v storedVersion) bool { return v.ID == d.ID && v.Index > d.Index }) {
			continue // it was pinned again
		}
		for i, v := range versions {
			versions[i].isDeleted = v.isDeleted || v.ID == d.ID
		}
	}
}

// isDeletedAtOnce is false for a deleted version that stays for its last day.
func (ds *Deletions) isDeletedAtOnce(lookup string, history []pinset.Binding, v storedVersion) bool {
	return v.isDeleted && slices.ContainsFunc(ds.listDeletions(lookup, history), func(d deletion) bool { return d.ID == v.ID && !d.IsDelayed })
}

func (ds *Deletions) recordDeletion(d deletion) {
	isSame := func(old deletion) bool { return old.ID == d.ID && old.Lookup == d.Lookup }
	for _, old := range ds.list.find(isSame) {
		d.WasFirst = d.WasFirst || old.WasFirst
		d.IsDelayed = d.IsDelayed && old.IsDelayed
	}

	newer := 0
	isSurplus := func(old deletion) bool {
		if old.Lookup != d.Lookup {
			return false
		}
		newer++
		return newer >= deletionsMax && !old.WasFirst
	}
	ds.list.add(d, isSame, isSurplus)
}

// forgetDeletedFirst lets a name have a first version again.
func (ds *Deletions) forgetDeletedFirst(lookup string) {
	ds.list.remove(func(d deletion) bool { return d.Lookup == lookup && d.WasFirst })
}
