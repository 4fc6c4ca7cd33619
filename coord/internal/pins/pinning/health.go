package pinning

import (
	"context"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/pins/replica"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	sharereport "github.com/p2pshare/p2pshare/share/report"
)

// This file describes the replicas of a pin for its user.

// readHealth records the state of a pin that was just made. It records nothing if the group does not answer.
func (job *Job) readHealth(ctx context.Context, cl Client, willWait bool) {
	pins, err := cl.PinsOf(ctx, []content.ID{job.ID}, wire.ReadFresh)
	if err != nil || len(pins) != 1 {
		return
	}
	p := pins[0]
	health, volunteers := pollExpectedHealth(ctx, cl, p)
	job.setHealth(p, health, p.Lack != "" && cl.AnyMemberStoresNothing(ctx))
	job.Holders = append(job.Holders, volunteers...)
	if willWait || job.Verified < job.Wanted {
		return
	}

	answers := askAboutAttrs(ctx, cl, p)
	if findMemberWithoutAttrs(p, answers) == "" {
		job.checks.proved = requestProofs(ctx, cl, p, answers)
	}
}

// diskPollWait is how long the holders of a new pin may take to report whether their disks have room for it.
const diskPollWait = 500 * time.Millisecond

// pollExpectedHealth returns the expected state of a new pin. The group plans with the capacity that each member has
// promised, but a member's disk may have less space or be broken. So pollExpectedHealth asks the members about
// their disks. It also returns the members that try to store the pin although the plan has no room.
func pollExpectedHealth(ctx context.Context, cl Client, p report.Pin) (_ report.PinHealth, volunteers []report.Peer) {
	ctx, cancel := context.WithTimeout(ctx, diskPollWait)
	defer cancel()
	holdings := cl.Holdings(ctx, []report.Pin{p})[p.ID]
	h := replica.HealthOf(p, holdings)
	volunteers = replica.ListVolunteers(p, holdings)
	if h.DiskFull != "" || h.DiskBroken != "" || len(volunteers) > 0 {
		return h, volunteers
	}
	return replica.HealthOf(p, nil), nil
}

func (job *Job) setHealth(p report.Pin, h report.PinHealth, anyStoresNothing bool) {
	job.Holders = append([]report.Peer{}, p.Holders...)
	job.checks.copies = p.Copies
	job.State = h.String()
	job.Verified = h.Verified
	job.Wanted = h.Wanted
	job.Expires = p.Expiry().UTC()
	job.remedy, _ = SuggestRemedy(p, h, anyStoresNothing)
	job.Remedy = job.remedy.String()
}

// SuggestRemedy returns what the user can do for a pin that does not get its replicas automatically. anyStoresNothing is true if
// some member is set to store no replicas.
func SuggestRemedy(p report.Pin, h report.PinHealth, anyStoresNothing bool) (_ sharereport.Sentence, key string) {
	if h.FullOfVersions != "" && h.Health != report.HealthCopying {
		return sharereport.Sentencef("%s: %s", describeRoomTaker(h), suggestFreeingRoom(h)), "pin.room"
	}
	if h.DiskFull != "" {
		member := sharereport.MentionMember(string(h.DiskFull))
		return sharereport.Sentencef("free space on the disk of %s (replication then continues automatically), or invite another member", member), "group.disk_full"
	}
	if h.DiskBroken != "" {
		member := sharereport.MentionMember(string(h.DiskBroken))
		return sharereport.Sentencef("on %s, %s", member, RepairDiskRemedy), "group.disk_broken"
	}
	text, key := suggestGroupRemedy(p, h, anyStoresNothing)
	return sharereport.Sentencef("%s", text), key
}

// describeRoomTaker says whose earlier versions keep a pin from a member.
func describeRoomTaker(h report.PinHealth) sharereport.Sentence {
	return sharereport.Sentencef("earlier versions of \"%s\", pinned by %s, take the room on %s", share.Escape(h.RoomTakenBy.Name),
		sharereport.MentionMember(string(h.RoomTakenBy.By)), sharereport.MentionMember(string(h.FullOfVersions)))
}

func suggestFreeingRoom(h report.PinHealth) string {
	const deleteVersions = "p2pshare pins NAME lists them, and an admin deletes one with p2pshare unpin NAME#ID"
	if h.DiskFull == h.FullOfVersions {
		return deleteVersions + "; or free that disk"
	}
	return deleteVersions + "; or raise the capacity there: p2pshare group set --capacity SIZE"
}

// suggestGroupRemedy is SuggestRemedy for a pin whose holders have working disks.
func suggestGroupRemedy(p report.Pin, h report.PinHealth, anyStoresNothing bool) (text, key string) {
	switch h.Health {
	case report.HealthOK:
		if h.Verified < p.Wanted { // a group of two; only JSON shows this
			return "for a third copy, invite another member: p2pshare group invite --role storage", "pin.members"
		}
	case report.HealthLost:
		again := "pin it again"
		if slices.ContainsFunc(p.Names, IsSealed) {
			again = "pin it again with --sealed"
		}
		return "start a member that has a copy, or " + again + " on a device that has the file", "pin.lost"
	case report.HealthDegraded:
		if len(p.Holders) >= h.Wanted && len(p.Absent) == 0 { // the missing copies are planned
			return "", ""
		}
		if p.Lack == "members" && p.Storing >= h.Wanted {
			return "start the members that are offline, or invite another member: p2pshare group invite --role storage", "pin.members_offline"
		}
		if p.Lack == "members" && anyStoresNothing {
			return "on a member that stores no copies, run p2pshare group set --no-store=false; or invite another member: p2pshare group invite --role storage", "pin.members_idle"
		}
		if p.Lack == "members" {
			return "invite another member: p2pshare group invite --role storage", "pin.members"
		}
	case report.HealthNoRoom:
		return "raise a member's capacity: p2pshare group set --capacity SIZE; or remove pins, or invite another member", "pin.room"
	}
	return "", ""
}

// RepairDiskRemedy is the remedy on a member whose disk fails, is read-only or is not mounted.
const RepairDiskRemedy = "repair the disk with its copies, mount it, or make it writable; replication then continues automatically"
