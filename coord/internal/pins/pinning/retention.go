package pinning

import (
	"context"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/pins/replica"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// This file asks the members which versions of a name stay.

// makingRoomWait is how long the members may take to choose the versions that a complete one displaces.
const makingRoomWait = 10 * time.Second

// readRetention asks which earlier versions stay. Only after the wait for replicas, the members know how much a directory adds.
func (job *Job) readRetention(ctx context.Context) {
	isNewVersion := !job.Replaced.IsZero() || (job.order.Wait && job.hasEarlierContent())
	if !isNewVersion {
		return
	}
	versions, err := job.awaitRoomMade(ctx)
	if err != nil {
		return // nothing is promised then
	}

	job.Displaced = versions.Displaced
	if job.Replaced.IsZero() { // an earlier request has pinned it, but may have ended before its copies
		return
	}
	awake := slices.DeleteFunc(slices.Concat(job.Holders, job.checks.copies), func(member report.Peer) bool {
		return slices.Contains(versions.Silent, member)
	})
	isOutdated := func(member report.Peer) bool { return slices.Contains(versions.Outdated, member) }
	job.KeepsYear = len(awake) > 0 && !slices.ContainsFunc(awake, isOutdated)
	job.KeepsFirst = job.KeepsYear && !versions.IsFirstDeleted
	job.Evicted = ListEvicted(job.before, versions)
}

// roomWatch tells the user what a pin has displaced if its wait goes on, because that may end with an error or a timeout.
type roomWatch struct {
	verified int       // number of replicas at the last look
	due      time.Time // when to ask the members; zero: not before the next replica
}

// roomWatchDelay spares the members the question for a wait that is about to end.
const roomWatchDelay = time.Second

func (w *roomWatch) reportDisplaced(ctx context.Context, job *Job, progress report.PinProgress) {
	if progress.Verified > w.verified && job.hasEarlierContent() {
		w.due = time.Now().Add(roomWatchDelay)
	}
	w.verified = progress.Verified
	if w.due.IsZero() || time.Now().Before(w.due) || job.order.Progress == nil {
		return
	}

	versions, err := job.client.GlanceAtVersions(ctx, share.Name(job.Name))
	if err != nil || versions.IsMakingRoom {
		w.due = time.Now().Add(roomWatchDelay)
		return
	}
	w.due = time.Time{}
	if len(versions.Displaced) == 0 {
		return
	}

	progress.RoomMade = &report.RoomMade{Name: job.Name, IsSealed: IsSealed(job.Name), Displaced: versions.Displaced}
	if job.order.Sealed != nil {
		progress.RoomMade.Name = string(job.order.Sealed.Head.Name)
	}
	job.order.Progress(progress)
}

// hasEarlierContent is true if that is unknown, as on a device that is no member.
func (job *Job) hasEarlierContent() bool {
	return job.Name != "" && !replica.HasOnlyHad(job.client.History(job.Name), job.ID)
}

// awaitRoomMade returns the versions when no member is about to displace further ones.
func (job *Job) awaitRoomMade(ctx context.Context) (report.Versions, error) {
	ask := job.client.GlanceAtVersions
	deadline := time.Now().Add(makingRoomWait)
	for hasWaitedForAll := false; ; {
		versions, err := ask(ctx, share.Name(job.Name))
		if err != nil || !job.order.Wait || time.Now().After(deadline) {
			return versions, err
		}

		isSilent := func(member report.Peer) bool { return slices.Contains(versions.Silent, member) }
		switch {
		case !hasWaitedForAll && slices.ContainsFunc(job.checks.copies, isSilent): // it has just answered, so it is only slow
			ask = job.client.Versions
			hasWaitedForAll = true
		case !versions.IsMakingRoom || chans.Await(ctx, time.After(copiesPoll)) != nil:
			return versions, nil
		}
	}
}

// Permanence says whether a version stays when its name gets later ones.
type Permanence int

const (
	StaysAsFirst    Permanence = iota
	IsLater                    // the name has had an earlier version
	Unconfirmed                // a member does not answer, which may have an earlier version
	HasOnlyOldPeers            // the other devices with a copy need an update of p2pshare
)

// findPermanence asks the members whether they keep the version of the job as the first one of its name. Another
// device has proved its copy.
func (job *Job) findPermanence(ctx context.Context) Permanence {
	if proved := job.checks.proved; proved.Outdated >= proved.Elsewhere {
		return HasOnlyOldPeers
	}
	if job.Name == "" { // nothing can replace it
		return StaysAsFirst
	}
	if IsSecondName(job.Name) {
		return IsLater
	}

	if job.hasEarlierContent() {
		versions, err := job.client.Versions(ctx, share.Name(job.Name))
		if err != nil {
			return Unconfirmed
		}
		if p := JudgeFirst(versions, job.ID, len(job.client.History(job.Name)) > 0); p != StaysAsFirst {
			return p
		}
	}
	return StaysAsFirst
}

// JudgeFirst decides whether a content is the first version of a name. hasHadOther is true if the group's state shows that the
// name has had another content, which may never have got a copy.
func JudgeFirst(versions report.Versions, id content.ID, hasHadOther bool) Permanence {
	var oldest report.Version
	for _, v := range versions.List {
		if !v.IsRemoved {
			oldest = v
		}
	}

	switch {
	case oldest.ID != id || versions.IsFirstDeleted:
		return IsLater
	case hasHadOther && len(versions.Silent) > 0:
		return Unconfirmed
	}
	return StaysAsFirst
}

// ListEvicted returns the dates of the versions that have gone for lack of room between two polls. A member does not decline a
// version that it has only thinned.
func ListEvicted(before, after report.Versions) (dates []time.Time) {
	for _, v := range before.List {
		isListed := slices.ContainsFunc(after.List, func(other report.Version) bool { return other.ID == v.ID })
		isSilent := func(member report.Peer) bool { return slices.Contains(after.Silent, member) }
		hasDeclined := func(member report.Peer) bool { return slices.Contains(after.Declined[member], v.ID) }
		holders := slices.Concat(v.Copies, v.Damaged)
		isGone := !isListed && !slices.ContainsFunc(holders, isSilent)
		if isGone && slices.ContainsFunc(holders, hasDeclined) {
			dates = append(dates, time.UnixMilli(v.At).UTC())
		}
	}
	return dates
}
