package replica

import (
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
)

// An earlier version of one name may be pinned under another name, whose holders know nothing of the first. So the holders of the
// first name keep it like any version, wherever the plan puts that pin.

// thinWithPinned is judgeVersions for the versions that are pinned. Its fates do not apply to the others, which they never push out.
func thinWithPinned(name nameStatus, earlier []storedVersion) []fate {
	all := slices.Clone(earlier)
	for i := range all {
		all[i].isSolid = true
	}
	name.isSafe = true // their pins protect them
	return judgeVersions(name, all)
}

// judgePinnedVersions returns the fates of those of the given replicas that are pinned, and stay here only as earlier versions.
func (j *versionJudge) judgePinnedVersions(view View, all shelf, unplanned []content.ID, now time.Time) map[content.ID]replicaFate {
	if !slices.ContainsFunc(unplanned, view.isPinned) {
		return nil
	}
	fates := map[content.ID]replicaFate{}
	isUnplanned := map[content.ID]bool{}
	for _, id := range unplanned {
		isUnplanned[id] = true
	}

	for lookup, versions := range all {
		versions = slices.DeleteFunc(slices.Clone(versions), func(v storedVersion) bool { return !isUnplanned[v.ID] })
		current, isBound := view.State.Resolve(lookup)
		history := view.State.History(lookup)
		if !isBound || len(history) == 1 {
			continue
		}
		removal := findRemoval(history)
		for i, f := range thinWithPinned(nameStatus{current: current, removal: removal.Index}, versions) {
			v := versions[i]
			one := describeEnd(v, history, removal)
			if !view.isPinned(v.ID) || v.ID == current.ID || one.removal > 0 {
				continue
			}
			p, _ := j.copies.findPurpose(v.ID, j.group)
			hasExpired := f == ended && now.Sub(laterTime(one.endedAt, p.Since)) >= j.regret
			one.lookup = lookup
			one.move = j.judgeMove(view, lookup, current, v.ID, now)
			one.fate = f
			if !hasExpired && one.move != moved {
				fates[v.ID] = chooseLongerFate(fates[v.ID], one)
			}
		}
	}
	return fates
}
