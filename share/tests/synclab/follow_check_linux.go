package synclab

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/p2pshare/p2pshare/share"
)

// This file has the checks of RunFollow.

// awaitFollowers waits until the folders and the states of all followers are right. People accept the questions that they have not expected.
func (w *followWorld) awaitFollowers() {
	w.t.Helper()
	w.startAll()
	w.Pause(newsPause)
	published := w.publisher.readFolder()
	for _, m := range w.followers {
		w.await(func() string {
			s := m.simulated().ReadFollowed()
			folder := m.readFolder()
			w.checkNothingIsTaken(m, folder)
			if s.State == share.FollowAsking && m.held == nil {
				w.record(m.machine, "accepts %q", s.Problem)
				m.simulated().Accept()
				m.accepted = true
			}
			return cmp.Or(
				m.describeFalseState(s, published, folder),
				m.describeMissing(published, folder),
				w.describeSurplus(m, published, folder),
				w.describeOpenRights(m))
		})
		m.forgetEndedChanges(published)
	}
}

// checkNothingIsTaken checks that a follower still has its person's edits, and the files about which it must ask.
func (w *followWorld) checkNothingIsTaken(m *follower, folder sums) {
	for local, c := range m.changes {
		if !c.isDeletion() && !c.isDamage && folder[local] != c.now {
			w.t.Fatalf("step %d: %s has lost its edit of %s", w.step, m.Name, local)
		}
	}
	for local, sum := range m.held {
		if folder[local] != sum {
			w.t.Fatalf("step %d: %s has removed %s, although nobody has answered its question%s", w.step, m.Name, local, w.describeMachines())
		}
	}
}

// isGoodNews reports whether a state says "up to date", and nothing else.
func isGoodNews(s share.Followed) bool {
	return s.State == share.FollowCurrent && s.Err == nil && s.Missing+s.Edited+s.Damaged+s.Awaited == 0
}

// describeFalseState returns "" if a follower is at rest, and its state is true of its disk.
func (m *follower) describeFalseState(s share.Followed, published, folder sums) string {
	lacking := slices.DeleteFunc(listDifferent(published, folder), func(local string) bool { return published[local] == noFile })
	switch {
	case isGoodNews(s) && len(lacking) > 0:
		return fmt.Sprintf("%s says that it is up to date, and lacks the publisher's version of %q", m.Name, lacking)
	case m.tight && s.State == share.FollowWaiting:
		return ""
	case m.held != nil && s.State != share.FollowAsking:
		return m.Name + " does not ask about the vanished files"
	case m.held == nil && s.State != share.FollowCurrent:
		return m.Name + " is not at rest"
	case m.held == nil && len(lacking) == 0 && !isGoodNews(s):
		return m.Name + " has all files, and does not say so"
	}
	return ""
}

// describeMissing names a version that should have arrived, or returns "".
func (m *follower) describeMissing(published, folder sums) string {
	arrived := map[string]bool{}
	for local, sum := range folder {
		original := stripCopyMarks(local)
		_, isChanged := m.changes[original]
		if sum == published[original] && (local == original || isChanged) {
			arrived[original] = true
		}
	}
	for local, sum := range published {
		isExcused := m.tight || sum == noFile || m.changes[local].was == sum
		if !arrived[local] && !isExcused {
			return fmt.Sprintf("%s does not get %s", m.Name, local)
		}
	}
	return ""
}

// describeSurplus names a file that should be gone, or returns "". On a tight disk, a renamed file may wait for its successor.
func (w *followWorld) describeSurplus(m *follower, published, folder sums) string {
	for local, sum := range folder {
		_, isPublished := published[local]
		_, isChanged := m.changes[stripCopyMarks(local)]
		mayWait := m.held != nil || (m.tight && !w.removed[local])
		isExplained := isPublished || isChanged || mayWait
		if sum != noFile && !isExplained {
			return fmt.Sprintf("%s keeps %s, which the publisher has deleted", m.Name, local)
		}
	}
	return ""
}

// describeOpenRights names a copy that gives others more rights than its original, or returns "".
func (w *followWorld) describeOpenRights(m *follower) string {
	originals := w.publisher.look()
	for local, it := range m.look() {
		original, isPublished := originals[local]
		_, isChanged := m.changes[local]
		isCopy := isPublished && !isChanged && it.text == original.text
		if isCopy && it.findOpenRights()&^original.mode != 0 {
			return fmt.Sprintf("%s has %s with the mode %o, although the publisher has %o", m.Name, local, it.mode.Perm(), original.mode.Perm())
		}
	}
	return ""
}

// forgetEndedChanges forgets the missing and damaged files that the publisher's version has replaced.
func (m *follower) forgetEndedChanges(published sums) {
	maps.DeleteFunc(m.changes, func(local string, c ownChange) bool {
		return hashFile(m.path(local)) != c.now || (c.isDeletion() && published[local] != c.was)
	})
}
