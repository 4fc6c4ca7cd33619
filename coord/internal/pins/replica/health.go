package replica

import (
	"slices"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/report"
)

// ReplicasDefault is the number of replicas of a pin that asks for none.
const ReplicasDefault = 3

// HealthOf computes the state of a pin's replicas from the group's state and the members' answers. Members
// that did not answer are missing in the map.
func HealthOf(p report.Pin, has map[pinset.Peer]report.Holding) report.PinHealth {
	if p.Storing == 2 && p.Replicas == ReplicasDefault { // a group of two is complete; a third member would get the third replica
		p.Wanted = p.Storing
	}
	h := report.PinHealth{Verified: len(p.Copies), Wanted: p.Wanted, Done: p.Size * int64(min(len(p.Copies), p.Wanted)), Total: p.Size * int64(p.Wanted)}
	var downloading, noSource, noRoom bool
	for _, holder := range slices.Concat(p.Holders, ListVolunteers(p, has)) {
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
		noRoom = noRoom || x.Problem == report.ProblemRoom
		if x.DiskFull && h.DiskFull == "" {
			h.DiskFull = holder
		}
		if x.RoomTakenBy.Name != "" && h.FullOfVersions == "" {
			h.FullOfVersions = holder
			h.RoomTakenBy = x.RoomTakenBy
		}
		if x.Problem == report.ProblemDisk && h.DiskBroken == "" {
			h.DiskBroken = holder
		}
		noSource = noSource || x.Problem == report.ProblemSource || x.Problem == report.ProblemDisk
		downloading = downloading || x.Problem == "" || (x.Fetching && x.Done > 0) // a retry without data is no progress
	}
	switch {
	case h.Verified >= h.Wanted && h.Wanted > 0:
		h.Health = report.HealthOK
		h.DiskFull = ""
		h.DiskBroken = ""
		h.FullOfVersions = ""
	case len(p.Unknown) > 0 && (h.Verified == 0 || h.Verified+len(p.Unknown) >= h.Wanted):
		h.Health = report.HealthUnknown
	case downloading && (h.Verified > 0 || len(p.Absent) == 0):
		h.Health = report.HealthCopying
	case h.Verified == 0 && (len(p.Absent) > 0 || noSource || isMissingEverywhere(p, has)):
		h.Health = report.HealthLost
	case noRoom || p.Lack == "room":
		h.Health = report.HealthNoRoom
	case h.Verified == 0 && p.Lack == "":
		h.Health = report.HealthCopying // no download has started yet
	default:
		h.Health = report.HealthDegraded
	}
	if h.Health != report.HealthCopying {
		h.Left = 0
	}
	return h
}

// ListVolunteers returns the members that try to store a pin although they are no holders, sorted by peer ID.
func ListVolunteers(p report.Pin, has map[pinset.Peer]report.Holding) (list []pinset.Peer) {
	lacksRoom := p.Lack == "room" && p.Kind == pinset.KindDir
	for member, x := range has {
		if (x.StandsIn || (x.Volunteers && lacksRoom)) && !slices.Contains(p.Holders, member) {
			list = append(list, member)
		}
	}
	slices.Sort(list)
	return list
}

// isMissingEverywhere reports whether the plan has no members for a pin, and all members that answered lack the
// content.
func isMissingEverywhere(p report.Pin, has map[pinset.Peer]report.Holding) bool {
	for _, x := range has {
		if !x.Nothing {
			return false
		}
	}
	return len(has) > 0 && len(p.Holders) == 0
}

// MarkIfDiskFull sets x.DiskFull if the disk has too little free space for the content. So a full disk is reported
// even if no download was tried yet. free is in bytes.
func MarkIfDiskFull(x *report.Holding, size, free int64) {
	missing := size - x.Done
	if free < 0 || (x.Fetching && x.Done > 0) || (x.Problem != report.ProblemRoom && x.Problem != "") {
		return
	}
	x.DiskFull = missing > free || (free < DiskLeast && x.Problem == report.ProblemRoom)
	if x.DiskFull {
		x.Problem = report.ProblemRoom
	}
}

// DiskLeast is the free space in bytes below which a disk counts as full. It is the size of a segment of a
// group's log.
const DiskLeast = 16 << 20
