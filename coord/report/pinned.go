package report

import (
	"time"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
	sharereport "github.com/p2pshare/p2pshare/share/report"
)

// Pinned is the result of pinning a file or directory. In its texts for users, control characters are escaped.
type Pinned struct {
	Name    string // name in the group; empty: the content was pinned without a name
	ID      content.ID
	Kind    names.Kind
	Index   uint64    // log index of the pin
	Expires time.Time // zero: never
	Expiry  string    // explains why the pin lasts longer than requested; empty: it does not
	Listed  bool      // the content was unlisted, and the group now lists it

	Holders          []Peer // members that are planned to store a replica
	State            string // state of the replicas for users, such as "copying 62 %"; empty: unknown
	Verified, Wanted int    // numbers of replicas
	Remedy           string // what the user can do about missing replicas
	InPlace          bool   // the user's own files are one of the proved replicas
	OnlyHere         bool   // the only proved replica is on this device

	Path     string                // absolute path of the user's file or directory; empty: none
	Shared   string                // Path, if it is served only for this pin
	Edited   string                // Path, if it has changed during the wait; the replicas have the earlier state
	Renewed  bool                  // files changed before the members could copy them, so their new state is pinned
	LeftOut  int64                 // number of files that could not be pinned
	Problems []sharereport.Problem // the first 20 of them
	Omitted  []string              // the first 20 hidden or ignored entries, which are not pinned either

	HiddenNote string // why hidden files are left out, and how to include them; empty: they are included

	Replaced content.ID // content that the name had before; zero: none, or the same
	Replacement
	Verdict Verdict
}

// PinProgress is the state of a pin's replicas during the wait for them.
type PinProgress struct {
	ID content.ID
	PinHealth
	Silent Peer // member that should store a replica, and does not answer; empty: none
	// SilentVoter is a voter that does not answer, while the group lacks its majority. The other fields are then not current.
	SilentVoter Peer

	RoomMade *RoomMade // if set, nothing else has changed since the last progress
}

// RoomMade has the versions that a pin has displaced while the wait for its further replicas goes on.
type RoomMade struct {
	Name      string      `json:"name"` // as the user knows it
	IsSealed  bool        `json:"is_sealed,omitempty"`
	Displaced []Displaced `json:"displaced"`
}

// Replacement is the part of the answer that describes a new version of a name.
type Replacement struct {
	// difference from the last version of this peer that has copies, or else from the replaced one; left out: unknown
	Changes *Changes `json:"changes,omitempty"`
	// earlier versions that stay pinned under second names
	Kept []KeptVersion `json:"kept,omitempty"`
	// true: members keep earlier versions while they have space, one a day for a week and one a week for a month
	KeepsVersions bool `json:"keeps_versions,omitempty"`
	// true: all holders also keep a version a month for a year, while they have space
	KeepsYear bool `json:"keeps_year,omitempty"`
	// true: all holders also keep the first version, and delete others for space only when this name gets a new one
	KeepsFirst bool `json:"keeps_first,omitempty"`
	// earlier versions of the name that members delete, or have deleted, to make room for this one
	Displaced []Displaced `json:"displaced,omitempty"`
	// never set; see "displaced"
	Cramped bool `json:"cramped,omitempty"`
	// dates of the earlier versions that the members that are online have deleted for room during the request
	Evicted []time.Time `json:"evicted,omitempty"`
	// members that need an update of p2pshare, and may delete a replaced version at once
	Outdated []Peer `json:"outdated,omitempty"`
}

// KeptVersion is an earlier version that stays pinned under a second name.
type KeptVersion struct {
	Name string     `json:"name"` // the second name
	ID   content.ID `json:"id"`
	// Device that pinned this version before another device took the name. If both device and path are left out, the version
	// was kept by release 0.3.0, because a later one lacked most of its files.
	Device Peer   `json:"device,omitempty"`
	Path   string `json:"path,omitempty"` // path on this device from which the version was pinned, if the name now has another path

	IsFirst bool `json:"first,omitempty"` // true: it is the device's first version; otherwise its last one
}

// Changes says how a version differs from an earlier one.
type Changes struct {
	Added   Amount `json:"added"`   // files at new paths
	Changed Amount `json:"changed"` // files with other content, with their new sizes
	Removed Amount `json:"removed"` // files whose paths no longer exist
}

// Amount is a number of files and their size.
type Amount struct {
	Files int64 `json:"files"` // number of files
	Bytes int64 `json:"bytes"` // their total size
}

// Reason is why the user can or can't delete the original.
type Reason string

// The values of Reason.
const (
	ReasonSafe         Reason = "safe"
	ReasonEdited       Reason = "edited"
	ReasonInPlace      Reason = "in_place"
	ReasonOnlyHere     Reason = "only_here"
	ReasonLacksFiles   Reason = "lacks_files"
	ReasonUnrestorable Reason = "unrestorable"
	ReasonExpires      Reason = "expires"
	ReasonNoHolder     Reason = "no_holder"
	ReasonCopying      Reason = "copying"
	ReasonUnproved     Reason = "unproved"
	ReasonUncompared   Reason = "uncompared"
	ReasonTooFew       Reason = "too_few"
	ReasonReplaceable  Reason = "replaceable" // the replicas are complete, but a later version may take their place
	ReasonUnexplained  Reason = "unexplained"
)

// Verdict says whether the user can delete the file or directory that was pinned.
type Verdict struct {
	Reason Reason `json:"reason"` // why the user still needs it, unless the word is "safe"
	// state of the replicas, and what that means for the user; control characters are escaped; left out: members have not been
	// asked to prove replicas yet
	Message string   `json:"message,omitempty"`
	Advice  []string `json:"advice,omitempty"` // what the user should do; control characters are escaped

	Sentences Sentences `json:"sentences,omitempty"` // the values of Advice, for a terminal; left out: no member is mentioned
}

// Unpinned is the result of unpinning a name, a content or an earlier version.
type Unpinned struct {
	Index       uint64               // log index of the change
	ID          content.ID           // content that is not pinned any more; zero: it has another name, or is unknown
	Others      sharereport.Sentence // other peers whose versions of the removed names go as well
	Silent      []Peer               // members that did not answer, and delete their replicas later
	IsEarlier   bool                 // an earlier version was deleted, and the name stays pinned
	EarlierStay bool                 // earlier versions stay for a day despite Now, because this peer is no admin

	Kept []KeptVersion // the versions of members that stay under second names

	Current Binding // the earlier version that has become the current one again; zero: none
	// Later means that the named version is not deleted at once. It goes after a day if Current is set, and otherwise when the
	// current version has its copies.
	Later bool
	// StaysAsEarlier means that the named version was also an earlier one than Current, and stays as that.
	StaysAsEarlier bool
	// EndedExpiry means that the named version had an expiry, which Current has not.
	EndedExpiry bool
}
