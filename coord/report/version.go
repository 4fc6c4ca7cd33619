package report

import (
	"slices"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
)

// Version is a content that a name has or had, as the members store it.
type Version struct {
	Binding
	Original string `json:"original,omitempty"` // modes and times; see ParseOriginal
	Copies   []Peer `json:"copies,omitempty"`   // members that are online, and have a complete replica
	Damaged  []Peer `json:"damaged,omitempty"`  // members that are online, and have a damaged replica of this earlier version

	IsCurrent bool `json:"is_current,omitempty"` // the name is bound to this version
	IsRemoved bool `json:"is_removed,omitempty"` // the name was unpinned later, so the members delete this version
}

// IsDamaged reports whether the members that are online have only damaged replicas. They still serve the intact files.
func (v Version) IsDamaged() bool { return len(v.Copies) == 0 && len(v.Damaged) > 0 }

// ParseOriginal returns the modes and times of the version, or the zero value if they are unknown.
func (v Version) ParseOriginal() names.Original { return names.ParseOriginal(v.Original) }

// Versions is what the members of a group have answered about a name.
type Versions struct {
	// List has the versions that have a complete or damaged copy, newest first. It has the current version even if that has none.
	List   []Version
	Silent []Peer // members that did not answer
	// Outdated are members that run a program from before 0.3.0. They delete a version a day after it was replaced, or even
	// at once.
	Outdated []Peer
	// Copying are members that are newer than 0.3.0. Only they copy and repair earlier versions, and keep one a month for a year.
	Copying []Peer
	Cramped []Peer // members that have room for the current version, but for no earlier one
	// Declined has for each member the versions that it has deleted or does not copy, usually for lack of room.
	Declined map[Peer][]content.ID
	Freshness
}

// LacksRoom reports whether the members that have answered keep no earlier version for lack of room, now or in a moment.
func (vs Versions) LacksRoom() bool {
	hasRoom := func(member Peer) bool { return !slices.Contains(vs.Cramped, member) }
	stays := func(v Version) bool { return v.ID != vs.List[0].ID && slices.ContainsFunc(v.Copies, hasRoom) }
	return len(vs.Cramped) > 0 && !slices.ContainsFunc(vs.List, stays)
}
