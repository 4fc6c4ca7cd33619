package household

import (
	"path"
	"slices"
	"strings"
	"time"
)

// A step is something that people do, and how often. take returns false if it is not possible for that device now.
type step struct {
	weight int
	take   func(*world, *device) bool
}

var steps = []step{
	{20, (*world).addPath},
	{8, (*world).addAroundShare},
	{22, (*world).getShare},
	{30, (*world).getWhileTrustedSleeps},
	{6, (*world).typePrintedWord},
	{6, (*world).sendPath},
	{5, (*world).serveLink},
	{14, (*world).getOffer},
	{9, (*world).changeFile},
	{10, (*world).forwardReceivedFile},
	{12, (*world).findByWords},
	{6, (*world).completeCopy},
	{4, (*world).getOwnFolderBack},
	{5, (*world).runMirrorTwice},
	{4, (*world).removeShare},
	{5, (*world).endCommand},
	{3, (*world).startDaemon},
	{7, (*world).move},
	{4, (*world).join},
	{3, (*world).lookAtShares},
	{2, (*world).wait},
	{3, (*world).askIfAllIsWell},
	{2, (*world).deleteSharedFile},
	{2, (*world).damageDataFile},
}

// takeStep returns the device whose user has taken one of the steps.
func (w *world) takeStep(steps []step) (d *device) {
	total := 0
	for _, s := range steps {
		total += s.weight
	}
	for isTaken := false; !isTaken; {
		n := w.random.IntN(total)
		for _, s := range steps {
			if n < s.weight {
				d = pick(w, w.people)
				isTaken = s.take(w, d)
				break
			}
			n -= s.weight
		}
	}
	w.pause(time.Second)
	return d
}

func (w *world) addPath(d *device) bool {
	paths := d.listPaths()
	if len(paths) == 0 {
		return false
	}
	w.add(d, pick(w, paths))
	return true
}

// addAroundShare adds a path again, or the folder that contains it, or a part of it.
func (w *world) addAroundShare(d *device) bool {
	related := slices.DeleteFunc(d.listPaths(), func(name string) bool {
		return !slices.ContainsFunc(w.check.promises, func(p *promise) bool {
			return p.holder == d && (isWithin(p.path, name) || isWithin(name, p.path))
		})
	})
	if len(related) == 0 {
		return false
	}
	w.add(d, pick(w, related))
	return true
}

func (w *world) add(d *device, name string) {
	args := []string{"add", name}
	if w.happens(0.2) {
		args = append(args, "--lan-only")
	}
	if w.happens(0.25) {
		args = append(args, "--to", w.nameDevice(w.pickOther(d), d))
	}
	if w.happens(0.2) {
		args = append(args, "--expire", w.chooseExpiry())
	}
	w.typeCommand(d, args...)
	w.readContentIDs(d)
}

func (w *world) chooseExpiry() string {
	if w.isCompared { // a short span might end before a step in one telling, and after it in the other
		return "1h"
	}
	return pick(w, []string{"10s", "20s", "1h"})
}

// nameDevice returns what the user of a device types for another one: its name if that is visible, and otherwise its ID.
func (w *world) nameDevice(other, from *device) string {
	id := w.readID(other)
	isVisible := other.place == from.place && other.hasDaemon()
	if isVisible && w.happens(0.5) {
		return other.name
	}
	return id
}

func (w *world) readID(d *device) string {
	if d.id == "" {
		c := d.start(strings.NewReader(""), "status", "--json")
		w.await(c)
		d.id = peerIDPattern.FindString(c.screen.String())
	}
	return d.id
}

// readContentIDs tells everybody the IDs of a device's shares.
func (w *world) readContentIDs(d *device) {
	if len(d.listRunning()) == 0 { // add has failed
		return
	}
	c := d.start(strings.NewReader(""), "ls", "--json")
	w.await(c)
	w.check.noteContentIDs(d, readRows(c.screen.String()))
}

// getShare downloads something that another person has shared, whether or not that is still true.
func (w *world) getShare(d *device) bool {
	heardOf := w.check.listPromises(func(p *promise) bool { return p.kind == ownShare && p.holder != d })
	if len(heardOf) == 0 {
		return false
	}
	p := pick(w, heardOf)
	if !w.check.isDue(p, d, time.Now()) { // people mostly ask for what is meant for them
		p = pick(w, heardOf)
	}
	word := pick(w, slices.Concat(p.words, []string{p.name, p.name, p.holder.name + "/" + p.name}))
	args := []string{"get", word}
	if w.happens(0.2) {
		args = append(args, "-o", pick(w, []string{"Downloads/", "Trip/"}))
	}
	if w.happens(0.05) {
		c := w.begin(d, nil, args...)
		time.Sleep(time.Duration(w.random.IntN(200)) * time.Millisecond)
		w.pressCtrlC(c)
		return true
	}
	w.typeCommand(d, args...)
	return true
}

func (w *world) sendPath(d *device) bool {
	paths := d.listTopLevel()
	if len(paths) == 0 {
		return false
	}
	name := pick(w, paths)
	w.typeCommand(d, "send", name)
	if w.happens(0.5) {
		w.pause(time.Second)
		w.changeFileIn(d, name)
	}
	return true
}

// getOffer types the command that the screen of send has printed.
func (w *world) getOffer(d *device) bool {
	open := w.check.listPromises(func(p *promise) bool { return p.kind == offer && p.holder != d && p.command.isRunning() })
	if len(open) == 0 {
		return false
	}
	p := pick(w, open)
	if !w.check.isDue(p, d, time.Now()) && w.happens(0.5) { // a code for another place mostly stays unused
		return false
	}
	w.typeLine(d, findLabeled(p.command.screen.String(), "get it"))
	return true
}

// changeFile prefers files that were shared or downloaded.
func (w *world) changeFile(d *device) bool {
	paths := d.listPaths()
	if len(paths) == 0 {
		return false
	}
	for _, p := range w.check.promises {
		if p.holder == d && slices.Contains(paths, p.path) {
			paths = append(paths, p.path, p.path, p.path)
		}
	}
	w.changeFileIn(d, pick(w, paths))
	return true
}

// changeFileIn edits or deletes a file, or puts a new one into a folder.
func (w *world) changeFileIn(d *device, root string) {
	names := d.readFiles().below(root).sortedPaths()
	name := pick(w, names)
	switch {
	case name != root && w.happens(0.6):
		name = path.Join(root, pick(w, []string{"passport.jpg", "tax.pdf"}))
		w.story.tell("%s saves %s", d.name, name)
		w.writeFile(d, name)
	case w.happens(0.2):
		w.story.tell("%s deletes %s", d.name, name)
		w.deleteFile(d, name)
	default:
		w.story.tell("%s edits %s", d.name, name)
		w.writeFile(d, name)
	}
}

func (w *world) removeShare(d *device) bool {
	own := w.check.listPromises(func(p *promise) bool { return p.kind == ownShare && p.holder == d && !p.isWithdrawn })
	if len(own) == 0 {
		return false
	}
	p := pick(w, own)
	w.typeCommand(d, "rm", pick(w, []string{p.name, "./" + p.path}))
	return true
}

func (w *world) endCommand(d *device) bool {
	running := d.listRunning()
	if len(running) == 0 {
		return false
	}
	w.pressCtrlC(pick(w, running))
	return true
}

func (w *world) startDaemon(d *device) bool {
	if slices.ContainsFunc(d.listRunning(), func(c *command) bool { return c.verb() == "daemon" }) {
		return false
	}
	w.typeCommand(d, "daemon")
	return true
}

// move takes a device to another place, or from Wi-Fi to a cable in the same one. It may keep its address, and may be offline
// for a while. Sometimes a second person comes along.
func (w *world) move(d *device) bool {
	to := pick(w, []*place{w.home, w.home, w.cafe, w.cafe, w.cafe, w.addPlace("a hotel", "10.7.0.0/24")})
	movers := []*device{d}
	if w.happens(0.3) {
		movers = append(movers, w.pickOther(d))
	}
	if w.happens(0.5) {
		for _, d := range movers {
			d.machine.Unplug()
		}
		time.Sleep(3 * time.Second)
	}
	for _, d := range movers {
		host := d.host + pick(w, []byte{0, 100})
		d.machine.Plug(to.wires, host)
		d.place = to
		d.changed = time.Now()
		w.story.tell("%s is now at %s, with the address .%d", d.name, to.name, host)
	}
	w.pause(settleTime)
	return true
}

// join enters a network. Often a second person does the same.
func (w *world) join(d *device) bool {
	if d.network == closedNetwork {
		return false
	}
	n := closedNetwork
	if d.network == noNetwork && w.happens(0.7) {
		n = openNetwork
	}
	w.joinNetwork(d, n)
	other := w.pickOther(d)
	if other.network == noNetwork && w.happens(0.5) {
		w.joinNetwork(other, n)
	}
	w.pause(settleTime)
	return true
}

func (w *world) joinNetwork(d *device, n network) {
	w.typeLine(d, w.readJoinLine(n))
}

func (w *world) lookAtShares(d *device) bool {
	w.typeCommand(d, pick(w, []string{"ls", "status"}))
	return true
}

// wait is long enough for the short spans of --expire.
func (w *world) wait(*device) bool {
	w.story.tell("25 seconds pass")
	w.pause(25 * time.Second)
	return true
}

func (w *world) pickOther(d *device) *device {
	return pick(w, slices.DeleteFunc(slices.Clone(w.people), func(other *device) bool { return other == d }))
}
