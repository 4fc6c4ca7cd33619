package household

import "time"

// stepsAtHome are the steps that take or change paths. Moves, joins and interrupted downloads are left out, because their
// results depend on timing.
var stepsAtHome = []step{
	{10, (*world).addPath},
	{20, (*world).addAroundShare},
	{15, (*world).getFromHolder},
	{6, (*world).sendPath},
	{5, (*world).serveLink},
	{14, (*world).getOffer},
	{5, (*world).changeFile},
	{10, (*world).forwardReceivedFile},
	{5, (*world).completeCopy},
	{3, (*world).getOwnFolderBack},
	{5, (*world).runMirrorTwice},
	{10, (*world).removeShare},
}

// tellDayAtHome tells a history of the whole household that has the same outcomes each time.
func (w *world) tellDayAtHome() {
	for _, name := range []string{"ann", "bob", "cat"} {
		d := w.addDevice(name, w.home)
		w.people = append(w.people, d)
		w.writeUsualFiles(d)
		w.wake(d)
	}
	time.Sleep(settleTime)

	for range stepsPerHistory {
		d := w.takeStep(stepsAtHome)
		w.noteShares(d)
		w.noteDisk(d)
	}

	eve := w.addStranger(viewpoint{place: w.home})
	for _, holder := range w.people {
		for _, p := range w.check.listShares(holder) {
			w.runScript(eve, "get", w.nameWithHolder(p), "--no-serve", "-o", w.chooseNewName("got")+"/")
		}
	}
	w.noteDisk(eve)
}

// getFromHolder downloads something that another person has shared, whether or not that is still true.
func (w *world) getFromHolder(d *device) bool {
	heardOf := w.check.listPromises(func(p *promise) bool { return p.kind == ownShare && p.holder != d })
	if len(heardOf) == 0 {
		return false
	}

	args := []string{"get", w.nameWithHolder(pick(w, heardOf))}
	if w.happens(0.6) {
		args = append(args, "-o", pick(w, []string{"Downloads/", "Trip/"}))
	}
	w.typeCommand(d, args...)
	return true
}

// nameWithHolder returns a word for a share that leaves no choice between devices.
func (w *world) nameWithHolder(p *promise) string { return w.readID(p.holder) + "/" + p.name }
