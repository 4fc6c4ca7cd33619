package report

import (
	"fmt"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
)

// Pin is a file or directory that the group keeps.
type Pin struct {
	ID       content.ID `json:"id"`
	Kind     Kind       `json:"kind"`
	Size     int64      `json:"size"`
	Replicas int        `json:"replicas"`
	Expires  int64      `json:"expires,omitempty"` // Unix milliseconds, 0: never
	By       Peer       `json:"by"`
	Index    uint64     `json:"index"`
	Source   *Source    `json:"source,omitempty"`
	Names    []string   `json:"names,omitempty"` // in the form that is displayed
	// Dates has the time at which each of Names was pinned, in Unix milliseconds.
	Dates []int64 `json:"dates,omitempty"`

	Wanted   int    `json:"wanted,omitempty"`   // wanted number of replicas; for ReplicasAll, the number of members that store replicas
	Copies   []Peer `json:"copies,omitempty"`   // members with a verified replica, except for those in Unknown and Absent
	Unknown  []Peer `json:"unknown,omitempty"`  // members that had a replica, but have not reported to the new leader yet
	Absent   []Peer `json:"absent,omitempty"`   // members whose replica does not count, because they are offline, have stopped reporting, or failed most proofs
	Unproven []Peer `json:"unproven,omitempty"` // members that failed to prove their replica
	Holders  []Peer `json:"holders,omitempty"`  // members that should have a replica according to the plan
	Reserve  []Peer `json:"reserve,omitempty"`  // members that would replace a holder, in order; only if an explanation was requested
	Lack     string `json:"lack,omitempty"`     // why the plan has fewer holders than wanted: "members" or "room"
	Storing  int    `json:"storing,omitempty"`  // with Lack: how many members store replicas, including offline ones; 0: unknown

	// Scores has the holders and the members around them, in the order in which they are considered; only if an explanation was
	// requested.
	Scores []Score `json:"scores,omitempty"`
}

// Score is the result of the rendezvous hashing for one member and one content.
type Score struct {
	Peer Peer `json:"peer"`
	// a hash of the content and the member, weighted by the member's capacity, in thousandths; the lowest scores win
	Thousandths uint64 `json:"thousandths"`
	// members of a lower level come first, whatever their scores, so that the loads follow the capacities
	Level int `json:"level,omitempty"`
}

// DateOf returns when the name Names[i] was pinned, or the zero time if that is unknown.
func (p Pin) DateOf(i int) time.Time {
	if i >= len(p.Dates) {
		return time.Time{}
	}
	return time.UnixMilli(p.Dates[i])
}

// Expect is the log index that the name's binding must have when a pin or unpin is applied. For a command
// without a name, it is the log index of the pin. If the actual index differs, the result is Conflict.
type Expect int64

const (
	ExpectNone Expect = 0  // there must be no binding or pin
	ExpectAny  Expect = -1 // no condition
)

// Source is a peer that has the content when it is pinned.
type Source struct {
	Peer  Peer     `json:"peer"`
	Addrs []string `json:"addrs,omitempty"` // multiaddrs and the entries of WithOriginal, at most 8
}

// Binding is the content that a name is or was bound to. In a history, a zero ID means that the name was
// removed.
type Binding struct {
	Name  string     `json:"name"` // display form
	ID    content.ID `json:"id"`
	Kind  Kind       `json:"kind"`
	Size  int64      `json:"size"`
	By    Peer       `json:"by"`    // peer that bound the name to the content
	At    int64      `json:"at"`    // Unix milliseconds
	Index uint64     `json:"index"` // log index of the binding, for the field Expect of a later command
}

// Holding is what a member reports about its own replica of some content.
type Holding struct {
	Done     int64   `json:"done,omitempty"`        // bytes that are stored
	Verified int64   `json:"verified_ms,omitempty"` // Unix milliseconds of the last complete verification; 0: the replica is not complete
	Fetching bool    `json:"fetching,omitempty"`
	Rate     int64   `json:"rate,omitempty"`    // bytes per second, during a download
	Problem  Problem `json:"problem,omitempty"` // why there is no replica
	// Nothing means that the content is neither stored nor shared here.
	Nothing bool `json:"nothing,omitempty"`
	// DiskFull means that the disk has no space for the content. In this case, Problem is ProblemRoom.
	DiskFull bool `json:"disk_full,omitempty"`
	// AwaitsAttrs means that the member has a directory, but not yet the times, modes and links of its files.
	AwaitsAttrs bool `json:"awaits_attrs,omitempty"`
	// LastSource has the modes and times with which unpinned content was pinned.
	LastSource *Source `json:"last_source,omitempty"`
	// Volunteers means that the member tries to store a directory although the plan has no room for it. The plan counts
	// its whole size, but the member may have most of the files already.
	Volunteers bool `json:"volunteers,omitempty"`
	// StandsIn means that the member makes a replica for a holder that is offline or can't store it. CanStandIn means that it would,
	// because the pin lacks one.
	StandsIn   bool `json:"stands_in,omitempty"`
	CanStandIn bool `json:"can_stand_in,omitempty"`
	// KeepsFirst is set with Verified. Release 0.7.0 takes a member without it for one that needs an update.
	KeepsFirst bool `json:"keeps_first,omitempty"`
	// RoomTakenBy is set with ProblemRoom if the content would fit without the earlier versions of names.
	RoomTakenBy RoomTaker `json:"room_taken_by,omitzero"`
}

// RoomTaker is the name whose earlier versions take the most room on a member.
type RoomTaker struct {
	Name string `json:"name"`
	By   Peer   `json:"by"` // peer that pinned the newest of these versions
}

// VerifiedAt returns the time of the last complete verification, zero if the replica is not complete.
func (x Holding) VerifiedAt() time.Time {
	if x.Verified == 0 {
		return time.Time{}
	}
	return time.UnixMilli(x.Verified)
}

// Problem is the reason why a member has no replica: "no_room", "no_source", "disk" or "failed".
type Problem string

// The values of Problem. New ones are added at the end.
const (
	ProblemRoom   Problem = "no_room"   // the quota or the disk is full
	ProblemSource Problem = "no_source" // no peer with the content can be reached
	ProblemFailed Problem = "failed"
	ProblemDisk   Problem = "disk" // the member's disk fails, is read-only or is not mounted
)

// Health is the state of a pin's replicas in one word.
type Health string

// The values of Health. New ones are added at the end.
const (
	HealthOK       Health = "ok"       // as many verified replicas as wanted
	HealthCopying  Health = "copying"  // missing replicas are being made
	HealthDegraded Health = "degraded" // replicas are missing, and no member makes them at the moment
	HealthLost     Health = "lost"     // no online member has a replica
	HealthNoRoom   Health = "no room"  // replicas are missing, and no other member has space
	HealthUnknown  Health = "unknown"  // members that had replicas have not reported to the new leader yet
)

// PinHealth is the state of a pin's replicas, and the progress of those that are missing.
type PinHealth struct {
	Health   Health
	Verified int // number of verified replicas
	Wanted   int
	Done     int64   // stored bytes of all wanted replicas
	Total    int64   // total bytes of all wanted replicas
	Left     float64 // remaining seconds at the present rate; 0: unknown
	DiskFull Peer    // a planned holder whose disk has no space; "" if none

	DiskBroken Peer // a planned holder whose disk fails, is read-only or is not mounted; "" if none

	FullOfVersions Peer      // a planned holder that would have room without earlier versions; "" if none
	RoomTakenBy    RoomTaker // on FullOfVersions
}

func (h PinHealth) String() string {
	switch h.Health {
	case HealthCopying:
		return fmt.Sprintf("%s %d %%", h.Health, h.percentDownloaded())
	case HealthLost:
		return string(h.Health)
	}
	return fmt.Sprintf("%s %d/%d", h.Health, h.Verified, h.Wanted)
}

// percentDownloaded returns at most 99, because downloaded data is not verified yet.
func (h PinHealth) percentDownloaded() int64 {
	if h.Total == 0 {
		return min(99, int64(h.Verified)*100/int64(max(1, h.Wanted)))
	}
	return min(99, int64(float64(h.Done)/float64(h.Total)*100))
}

// Expiry returns the time at which the pin ends. The zero time means never.
func (p Pin) Expiry() time.Time {
	if p.Expires == 0 {
		return time.Time{}
	}
	return time.UnixMilli(p.Expires)
}

// HasPlannedReplicas reports whether all planned members have their replicas, and at least one does.
func (p Pin) HasPlannedReplicas() bool {
	lacksReplica := func(holder Peer) bool { return !slices.Contains(p.Copies, holder) }
	return len(p.Copies) > 0 && !slices.ContainsFunc(p.Holders, lacksReplica)
}

// Proved is the number of replicas of a pin that were just proved by their members. InPlace is 1 if one of
// them is this peer's replica and consists of the user's own files: see coord.MemberOptions.Adopt. Elsewhere is how many of
// them are on other devices, and Outdated how many of those devices need an update of p2pshare.
type Proved struct{ Copies, InPlace, Elsewhere, Outdated int }
