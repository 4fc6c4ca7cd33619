package replica

import (
	"slices"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/share/content"
)

// The first version of a name is the only one for which the user is told that the original can go. So it stays until a person
// removes it, and no other one then takes its place.
//
// The group's state has only the last bindings of a name, and some of those never got a copy. So a member keeps the oldest version
// that it has. If the state confirms that one is the first, its label records that. Otherwise a stolen member could end its
// protection by inventing an older one.

// MayBeCut reports whether the group's state may have forgotten entries before those of a history.
func MayBeCut(history []pinset.Binding) bool { return len(history) >= pinset.HistoryMax }

// FindEnd returns the last unpin that has ended the versions of a name, or the zero value.
func FindEnd(history []pinset.Binding) pinset.Binding { return findRemoval(history) }

// HasOnlyHad reports whether a name has had no other content since its history began. It is false if that is unknown.
func HasOnlyHad(history []pinset.Binding, id content.ID) bool {
	removal := findRemoval(history)
	hasBeginning := removal.Index > 0 || (len(history) > 0 && !MayBeCut(history))
	isOther := func(b pinset.Binding) bool { return b.Index > removal.Index && !b.ID.IsZero() && b.ID != id }
	return hasBeginning && !slices.ContainsFunc(history, isOther)
}

// markFirst completes the field isFirst for the versions of a name, which are sorted newest first.
func (ds *Deletions) markFirst(lookup string, history []pinset.Binding, versions []storedVersion) {
	removal := findRemoval(history)
	isFirstDeleted := ds.IsFirstDeleted(lookup, history)

	var oldest content.ID
	first := map[content.ID]bool{}
	for _, v := range versions {
		if v.Index >= removal.Index {
			oldest = v.ID
			first[v.ID] = first[v.ID] || v.isFirst
		}
	}
	first[oldest] = true

	for i, v := range versions {
		versions[i].isFirst = first[v.ID] && v.Index >= removal.Index && !isFirstDeleted
	}
}

// learnOfDeletedFirst lets a new holder of a name know that the first version was deleted, before it copies the others. It
// believes that only if all members with earlier versions agree.
func (ds *Deletions) learnOfDeletedFirst(s *survey, self pinset.Peer) {
	if len(s.listEarlierAt(self)) > 0 || ds.IsFirstDeleted(s.lookup, s.history) {
		return
	}

	isDeleted := false
	for member, a := range s.answers {
		if !a.FirstDeleted && len(s.listEarlierAt(member)) > 0 {
			return
		}
		isDeleted = isDeleted || (a.FirstDeleted && s.state.MayStore(member))
	}
	if isDeleted {
		ds.list.add(deletion{Lookup: s.lookup, Index: s.state.Index(), WasFirst: true})
	}
}
