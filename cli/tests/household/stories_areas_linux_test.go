package household

import (
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// carryTo plugs devices in at a place, and lets the virtual time pass in which they notice that.
func (w *world) carryTo(p *place, devices ...*device) {
	for _, d := range devices {
		d.place = p
		d.machine.Plug(p.wires, d.host)
	}
	time.Sleep(2 * settleTime)
}

func (w *world) switchRouterOff(p *place) {
	w.internet.SetRouter(p.wires, nil)
	time.Sleep(2 * settleTime)
}

// addSharer returns a device at home whose daemon shares a.txt with some flags.
func (w *world) addSharer(flags string) *device {
	ann := w.addServer("ann")
	w.saveFile(ann, "a.txt", "a")
	w.expect(ann, exitDone, "add a.txt "+flags)
	return ann
}

func TestAreaStaysWhileTheRouterIsOff(t *testing.T) {
	tellStory(t, func(w *world) {
		ann := w.addSharer("--lan-only")
		w.switchRouterOff(w.home)
		w.expect(w.addDevice("bob", w.home), exitDone, "get a.txt")
		w.refute(ann.commands[0].screen.String(), "suspended")

		ann.switchOff()
		w.carryTo(w.home, ann)
		w.launchDaemon(ann)
		w.repeatUntil(w.addDevice("cat", w.home), "get a.txt", "saved")
	})
}

func TestAreaDoesNotGrowWhenAnotherRouterGoesOff(t *testing.T) {
	tellStory(t, func(w *world) {
		w.carryTo(w.cafe, w.addSharer(""))
		w.switchRouterOff(w.cafe)
		w.expect(w.addDevice("eve", w.cafe), exitNotFound, "get a.txt")
	})
}

func TestAreaIncludesACableBetweenLaptops(t *testing.T) {
	tellStory(t, func(w *world) {
		ann := w.addSharer("")
		bob := w.addDevice("bob", w.home)
		w.carryTo(&place{"a cable", w.internet.AddCable("169.254.0.0/16")}, ann, bob)
		w.expect(bob, exitDone, "get a.txt")
		w.refute(w.expect(ann, exitDone, "status"), "a.txt")
	})
}

func TestAreaLacksTheGuestNetworkOfItsRouter(t *testing.T) {
	tellStory(t, func(w *world) {
		ann := w.addSharer("--lan-only")
		guests := w.addPlace("the guest network", "192.168.2.0/24")
		_, hardware := ann.machine.Router()
		w.internet.SetRouter(guests.wires, hardware)
		w.carryTo(guests, ann)
		w.expect(w.addDevice("eve", guests), exitNotFound, "get a.txt")
	})
}

func TestAreaOfAnOfflineShareIsItsFirstNetwork(t *testing.T) {
	for name, hasDaemon := range map[string]bool{"daemon": true, "waiting add": false} {
		t.Run(name, func(t *testing.T) {
			tellStory(t, func(w *world) {
				ann := w.addDevice("ann", w.home)
				ann.machine.Unplug()
				if hasDaemon {
					w.launchDaemon(ann)
				}
				w.saveFile(ann, "a.txt", "a")
				adding := w.launch(ann, "add a.txt")
				w.awaitText(adding, "^reach")
				w.carryTo(w.home, ann)
				w.expect(w.addDevice("bob", w.home), exitDone, "get a.txt")
				w.awaitText(adding, "the first network")
				w.refute(ann.commands[0].screen.String(), "suspended")

				w.carryTo(w.cafe, ann)
				w.expect(w.addDevice("eve", w.cafe), exitNotFound, "get a.txt")
				w.awaitText(ann.commands[0], "1 share is suspended")
			})
		})
	}
}

func TestAreaDoesNotLimitAShareForNamedDevices(t *testing.T) {
	tellStory(t, func(w *world) {
		bob := w.addServer("bob")
		ann := w.addSharer("--to " + bob.id)
		for _, name := range []string{"b.txt", "c.txt", "near.txt", "opened.txt"} {
			w.saveFile(ann, name, name)
		}
		w.expect(ann, exitDone, "add b.txt c.txt opened.txt --to "+bob.id)
		w.expect(ann, exitDone, "add c.txt") // it stays for Bob
		w.expect(ann, exitDone, "add near.txt --lan-only --to "+bob.id)
		w.expect(ann, exitDone, "add opened.txt --drop-restrictions")
		w.carryTo(w.cafe, ann, bob)
		for name, exit := range map[string]int{"a.txt": exitDone, "b.txt": exitDone, "c.txt": exitDone, "near.txt": exitNotFound, "opened.txt": exitNotFound} {
			w.expect(bob, exit, "get "+ann.id+"/"+name)
		}
		w.expect(w.addDevice("eve", w.cafe), exitNotFound, "get "+ann.id+"/a.txt")
	})
}

func TestAreaThatWasLeftIsAlwaysReported(t *testing.T) {
	tellStory(t, func(w *world) {
		const named = `1 share is suspended.*a\.txt`
		ann := w.addSharer("")
		w.carryTo(w.cafe, ann)
		w.expect(ann, exitDone, "add --extend no")
		w.expect(ann, exitDone, "status", `a\.txt`, named)
		w.awaitText(w.launch(ann, "doctor"), named)
		w.awaitText(ann.commands[0], named)
		w.awaitText(w.begin(ann, nil, "ls"), "suspended")
		w.expect(ann, exitDone, "ls", "resting")
		w.expect(ann, exitDone, "ls --json", `"standing":"resting"`)

		ann.switchOff()
		w.carryTo(w.cafe, ann)
		w.expect(ann, exitDone, "status", named)
		w.awaitText(w.launch(ann, "daemon"), named)
		w.expect(ann, exitDone, "add --extend here")
		w.refute(w.expect(ann, exitDone, "status"), "suspended")
	})
}

func TestLANOnlyShareIsSuspendedForMembersOfAGroup(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.createGroup(ann, bob)
		w.saveFile(ann, "a.txt", "a")
		id := w.capture(ann, "add a.txt --lan-only", `b3:\w+`)

		w.carryTo(w.cafe, ann, bob)
		w.expect(bob, exitNotFound, "get "+id)
	})
}

func TestShareForThisNetworkIsNotAnnouncedThroughARelay(t *testing.T) {
	testset.Slow(t)
	tellStory(t, func(w *world) {
		ann, bob := w.addDevice("ann", w.home), w.addServer("bob")
		w.expect(ann, exitDone, strings.TrimPrefix(w.readJoinLine(openNetwork), "p2pshare "))
		w.launchDaemon(ann)
		w.createGroup(ann, bob)
		time.Sleep(30 * time.Second)
		w.saveFile(bob, "a.txt", "a")
		w.expect(bob, exitDone, "add a.txt", "on this network")

		w.carryTo(w.cafe, ann) // Bob reaches her through her relay
		time.Sleep(30 * time.Second)
		w.refute(w.awaitEnd(w.launch(ann, "get "+bob.id+"/a.txt")), "saved")
	})
}
