package report

import "github.com/p2pshare/p2pshare/share"

// PathPin is what stays the same for all versions from one path.
type PathPin struct {
	Name     share.Name // as the user sees it, also if it is sealed
	IsSealed bool
}

// Repetition says how a request is related to the repetition of its path.
type Repetition int

const (
	// KeepsName is for a single pin, and for a repetition whose name is settled.
	KeepsName Repetition = iota
	// FirstRepetition is for a request that begins a repetition.
	FirstRepetition
	// UnsettledRepetition is for a repetition that release 0.7.0 has stored. It may take turns with another one.
	UnsettledRepetition
)

// NameReason is why a pin has its name.
type NameReason string

const (
	NameIsAsked   NameReason = "asked"
	NameIsKept    NameReason = "kept"     // the path has a pin already
	NameIsDefault NameReason = "default"  // it is the first pin of the path
	NameIsOwn     NameReason = "own_name" // a rival has the name that the path would have got
)

// NameRequest asks for the name of a path's pin.
type NameRequest struct {
	Path  string // absolute
	Asked PathPin

	YieldsToPath bool // the path gets its own name if another path of this device has the usual one

	Repetition Repetition
	Repeated   PathPin      // what the repetition of the path has pinned last; zero: there is none
	Earlier    []share.Name // the names in the group that earlier repetitions of other paths have
}

// NamedPin is the answer to a NameRequest.
type NamedPin struct {
	PathPin
	Reason NameReason
	Note   string // for the user, if the name or the kind may be unexpected
}
