package report

import (
	"time"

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
	IsRemoved bool `json:"is_removed,omitempty"` // the name or this version was unpinned, so the members delete it
	IsFirst   bool `json:"is_first,omitempty"`   // it is the first version of the name, which stays until a person removes it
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
	// Outdated are members that need an update of p2pshare. They may delete a version early, so their copies justify no deletion.
	Outdated []Peer
	// Displaced are the earlier versions that members delete, or have deleted, to make room for the current one.
	Displaced []Displaced
	// IsMakingRoom is true if a member has the current version, and has not chosen yet which ones it displaces.
	IsMakingRoom bool
	// IsFirstDeleted is true if a person has deleted the first version. No other one takes its place.
	IsFirstDeleted bool
	// Unpins are bindings without content, in no order. Each says that a device has unpinned the name before it was pinned again.
	Unpins []Binding
	// Declined has for each member the versions that it has deleted or does not copy, usually for lack of room.
	Declined map[Peer][]content.ID
	Freshness
}

// Displaced is an earlier version that has made room for a newer one of its name.
type Displaced struct {
	Date    time.Time  `json:"date"` // time at which the version was pinned
	ID      content.ID `json:"id"`
	Members []Peer     `json:"members,omitempty"` // members that delete their copies, or have done so
}
