package replica

import (
	"fmt"
	"slices"

	"github.com/p2pshare/p2pshare/coord/internal/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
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

type PinHealth struct {
	Health   Health
	Verified int // number of verified replicas
	Wanted   int
	Done     int64       // stored bytes of all wanted replicas
	Total    int64       // total bytes of all wanted replicas
	Left     float64     // remaining seconds at the present rate; 0: unknown
	DiskFull pinset.Peer // a planned holder whose disk has no space; "" if none

	DiskBroken pinset.Peer // a planned holder whose disk fails, is read-only or is not mounted; "" if none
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

// HealthOf computes the state of a pin's replicas from the group's state and the members' answers. Members
// that did not answer are missing in the map.
func HealthOf(p wire.Pin, has map[pinset.Peer]wire.Holding) PinHealth {
	h := PinHealth{Verified: len(p.Copies), Wanted: p.Wanted, Done: p.Size * int64(min(len(p.Copies), p.Wanted)), Total: p.Size * int64(p.Wanted)}
	var downloading, noSource, noRoom bool
	for _, holder := range p.Holders {
		if slices.Contains(p.Copies, holder) || slices.Contains(p.Unknown, holder) {
			continue
		}
		x, answered := has[holder]
		if !answered || slices.Contains(p.Absent, holder) {
			continue
		}
		h.Done = min(h.Total, h.Done+min(x.Done, p.Size))
		if rest := float64(p.Size - x.Done); x.Rate > 0 && rest > 0 {
			h.Left = max(h.Left, rest/float64(x.Rate))
		}
		noRoom = noRoom || x.Problem == wire.ProblemRoom
		if x.DiskFull && h.DiskFull == "" {
			h.DiskFull = holder
		}
		if x.Problem == wire.ProblemDisk && h.DiskBroken == "" {
			h.DiskBroken = holder
		}
		noSource = noSource || x.Problem == wire.ProblemSource || x.Problem == wire.ProblemDisk
		downloading = downloading || x.Fetching || x.Problem == ""
	}
	switch {
	case h.Verified >= h.Wanted && h.Wanted > 0:
		h.Health, h.DiskFull, h.DiskBroken = HealthOK, "", ""
	case len(p.Unknown) > 0 && (h.Verified == 0 || h.Verified+len(p.Unknown) >= h.Wanted):
		h.Health = HealthUnknown
	case downloading && (h.Verified > 0 || len(p.Absent) == 0):
		h.Health = HealthCopying
	case h.Verified == 0 && (len(p.Absent) > 0 || noSource || isMissingEverywhere(p, has)):
		h.Health = HealthLost
	case noRoom || p.Lack != "":
		h.Health = HealthNoRoom
	case h.Verified == 0:
		h.Health = HealthCopying // no download has started yet
	default:
		h.Health = HealthDegraded
	}
	if h.Health != HealthCopying {
		h.Left = 0
	}
	return h
}

// isMissingEverywhere reports whether the plan has no members for a pin, and all members that answered lack the
// content.
func isMissingEverywhere(p wire.Pin, has map[pinset.Peer]wire.Holding) bool {
	for _, x := range has {
		if !x.Nothing {
			return false
		}
	}
	return len(has) > 0 && len(p.Holders) == 0
}

// NoteRoom sets x.DiskFull if the disk has too little free space for the content. So a full disk is reported
// even if no download was tried yet. free is in bytes.
func NoteRoom(x *wire.Holding, size, free int64) {
	missing := size - x.Done
	if free < 0 || x.Fetching && x.Done > 0 || x.Problem != wire.ProblemRoom && x.Problem != "" {
		return
	}
	if x.DiskFull = missing > free || free < DiskLeast && x.Problem == wire.ProblemRoom; x.DiskFull {
		x.Problem = wire.ProblemRoom
	}
}

// DiskLeast is the free space in bytes below which a disk counts as full. It is the size of a segment of a
// group's log.
const DiskLeast = 16 << 20
