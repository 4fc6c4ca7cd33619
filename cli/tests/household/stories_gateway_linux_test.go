package household

import "testing"

func TestLANOnlyShareIsSuspendedInASubnetWithoutAGateway(t *testing.T) {
	tellStory(t, func(w *world) {
		const named = `1 share is suspended.*a\.txt`
		ann := w.addSharer("--lan-only")
		hall := &place{"a hall", w.internet.AddCable("10.3.0.0/24")}
		w.carryTo(hall, ann)

		w.expect(w.addDevice("eve", hall), exitNotFound, "get a.txt")
		w.awaitText(ann.commands[0], named)
		w.expect(ann, exitDone, "status", named, "add --extend here")
		w.expect(ann, exitDone, "ls", "resting.*not for this network")

		w.expect(ann, exitDone, "add --extend no")
		w.expect(ann, exitDone, "status", named)
		w.expect(ann, exitDone, "add --extend here")
		w.refute(w.expect(ann, exitDone, "status"), "suspended")
		w.repeatUntil(w.addDevice("bob", hall), "get a.txt", "saved")
	})
}
