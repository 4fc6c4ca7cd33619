package household

import (
	"path/filepath"
	"slices"
)

// A ledger is the checker of a family's pins. It knows these rules of the manual:
//
//   - A name brings its newest version that has a complete copy.
//   - The first version of a name stays. The last one of each UTC day stays for a week, which is longer than a history.
//   - Without room, another version may go for a later one of the same person.
//   - An unpin leaves another member's first and last versions.
//   - Neither an empty mount point nor another person's job takes the last good version.
type ledger struct {
	story        *Story
	jobs         []*job // oldest first
	isRoomScarce bool
}

// sharesNameWith reports whether two owners pin under the same name. A sealed name belongs to one recovery phrase.
func (o *owner) sharesNameWith(other *owner) bool {
	return o == other || (o.folder == other.folder && !o.isSealing() && !other.isSealing())
}

func (l *ledger) listJobs(name *owner) []*job {
	return slices.DeleteFunc(slices.Clone(l.jobs), func(j *job) bool { return !j.owner.sharesNameWith(name) })
}

// noteUnpinned ends all versions of a name, except the first and the last safe one of another person's laptop. The last one of a lost
// laptop stays only if this person's job has taken the name from it.
func (l *ledger) noteUnpinned(by *owner) {
	jobs := l.listJobs(by)
	isOfMember := func(j *job) bool {
		return j.owner != by && j.command.device == j.owner.laptop && j.isSafe && !j.isUnpinned
	}
	ofMember := slices.DeleteFunc(slices.Clone(jobs), func(j *job) bool { return !isOfMember(j) })

	hasTakenName := false
	hasMetOther := false
	for _, j := range slices.Backward(jobs) {
		isLastOfOther := j.owner != by && !hasMetOther
		isFirstOrLast := len(ofMember) > 0 && (j == ofMember[0] || (j == ofMember[len(ofMember)-1] && isLastOfOther))
		stays := isFirstOrLast || (isLastOfOther && hasTakenName)

		j.hasLostName = true
		j.isUnpinned = j.isUnpinned || !stays
		hasTakenName = hasTakenName || (j.owner == by && j.isSafe)
		hasMetOther = hasMetOther || j.owner != by
	}
}

// noteLoss gives up the versions of others whose only copy may have been on an owner's lost laptop.
func (l *ledger) noteLoss(o *owner) {
	for _, j := range l.jobs {
		if o.storesCopies && j.owner != o && j.copies == 1 {
			j.isSafe = false
		}
	}
}

func (j *job) isAmong(restored ...snapshot) bool {
	return slices.ContainsFunc(j.states, func(s snapshot) bool { return slices.ContainsFunc(restored, s.equals) })
}

func (j *job) String() string {
	return j.command.device.name + "'s " + j.owner.folder + " of " + j.command.typedAt.Format("Monday 15:04:05")
}

// checkNewest checks what a command has saved for the bare name: the newest version that was called safe, or a later one.
func (l *ledger) checkNewest(c *command, name *owner, saved []string) {
	var got snapshot
	if i := slices.IndexFunc(saved, func(folder string) bool { return filepath.Base(folder) == name.folder }); i >= 0 {
		got = takeSnapshot(saved[i])
	}
	for _, j := range slices.Backward(l.listJobs(name)) {
		switch {
		case j.hasLostName:
			return
		case c.exit == exitDone && j.isAmong(got):
			l.story.Counts["names that brought their newest version"]++
			return
		case j.isSafe:
			safe := j.states[0]
			l.story.fail(newestMissing, c, "%s brings %s instead of %s in %s", c, got.describeBeside(safe), safe.describeBeside(got), j)
			return
		}
	}
}

// checkVersions checks that all that was called safe is among the restored versions of a name, unless it may have gone. c has
// listed them.
func (l *ledger) checkVersions(c *command, name *owner, restored []snapshot) {
	jobs := l.listJobs(name)
	for i, j := range jobs {
		later := jobs[i+1:]
		standsIn := func(next *job) bool { return i > 0 && l.mayReplace(next, j) && next.isAmong(restored...) }
		switch {
		case !j.isSafe || j.isUnpinned:
		case j.isAmong(restored...):
			l.story.Counts["safe versions that came back"]++
		case slices.ContainsFunc(later, standsIn):
			l.story.Counts["safe versions that went for a later one"]++
		default:
			l.story.fail(classifyLoss(j, later), c, "%s was called safe, and does not come back", j)
		}
	}
}

// mayReplace reports whether a version may go once the group has that of a later job.
func (l *ledger) mayReplace(later, j *job) bool {
	if later.owner != j.owner || (later.isAccident && !j.isAccident) {
		return false
	}
	return l.isRoomScarce || later.command.typedAt.Truncate(day).Equal(j.command.typedAt.Truncate(day))
}

// classifyLoss names the likely cause of a missing version, from the jobs that came after it.
func classifyLoss(j *job, later []*job) FaultKind {
	isGoodUpdate := func(next *job) bool { return next.owner == j.owner && next.isSafe && !next.isAccident }
	switch {
	case slices.ContainsFunc(later, isGoodUpdate):
		return earlierVersionLost
	case len(later) > 0 && later[0].owner != j.owner:
		return lostToOtherJob
	case len(later) > 0 && later[0].isAccident:
		return lostToEmptyFolder
	}
	return lastVersionLost
}
