package household

import (
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

func TestThirdMemberLeavesWithoutForce(t *testing.T) {
	testset.Long(t, "takes much processor time")
	tellStory(t, func(w *world) {
		ann, bob, cat := w.addServer("ann"), w.addServer("bob"), w.addServer("cat")
		w.createGroup(ann, bob, cat)
		w.repeatUntil(ann, "group status", "3 of 3 voters up")
		w.expect(ann, exitDone, "group grant "+cat.id+" admin")
		w.saveFile(ann, "notes.txt", "notes")
		w.expect(ann, exitDone, "pin --wait notes.txt")

		w.expect(cat, exitDone, "group leave --drain")
		w.expect(ann, exitDone, "group status", "1 of 1 voters? up", "waiting for a vote: until one more voter is invited")

		w.loseDevice(bob)
		w.saveFile(ann, "plan.txt", "plan")
		w.expect(ann, exitDone, "pin plan.txt")
	})
}

func TestAnotherNetworkKeyNamesGroupsAndMembers(t *testing.T) {
	testset.Long(t, "takes much processor time")
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.createGroup(ann, bob)
		w.expect(ann, exitDone, "group create alone")
		needsLine := `^warning: group "office" .*the line with this key is also needed on ` + bob.id + "$"

		key := node.NewNetworkKey().Reveal()
		w.refute(w.expect(ann, exitDone, "config set bootstrap "+key, needsLine), "alone")
		w.refute(w.expect(ann, exitDone, "config set network_key "+key), "office")
		w.expect(ann, exitDone, "config set network_key new", needsLine)
		w.expect(ann, exitDone, "config unset network_key", `^warning: group "office" .*config unset network_key is also needed on `+bob.id+"$")
	})
}

func TestEachLeaveForgetsTheGroup(t *testing.T) {
	testset.Slow(t)
	for _, leave := range []string{"group leave", "group leave --drain", "group remove SELF"} {
		tellStory(t, func(w *world) {
			ann, bob := w.addServer("ann"), w.addServer("bob")
			w.createGroup(ann, bob)
			w.expect(ann, exitDone, "group grant "+bob.id+" admin")
			w.saveFile(ann, "notes.txt", "notes")
			w.expect(ann, exitDone, "pin --wait notes.txt")

			w.refute(w.expect(bob, exitDone, strings.Replace(leave, "SELF", bob.id, 1)), "has ended")
			w.expect(bob, exitDone, "group create family")
			w.saveFile(bob, "plan.txt", "plan")
			w.expect(bob, exitDone, "pin plan.txt")
			w.refute(w.expect(bob, exitDone, "status"), "removed")
		})
	}
}
