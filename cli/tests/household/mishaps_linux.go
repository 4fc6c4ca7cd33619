package household

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

// mishapTime is how long a disk stays full, or a capacity wrong.
const mishapTime = 16 * time.Second

// retryTime is how long a member may take to try a failed pin again. A pin that came sooner would be blamed for what that displaces.
const retryTime = 35 * time.Second

var (
	undoPattern      = regexp.MustCompile(`to pin it again: p2pshare (.*)`)
	roomTakerPattern = regexp.MustCompile(`earlier versions of "(.+?)"(?s:.*)p2pshare unpin NAME#ID`)
	firstRunPattern  = regexp.MustCompile(`hint: first run p2pshare (.*)`)
)

// doings lists what keepers do in a sitting, and how often.
var doings = []struct {
	weight int
	do     func(*keepers)
}{
	{7, func(k *keepers) { k.runJob(k.ann) }},
	{4, (*keepers).runBobsJob},
	{2, (*keepers).fillDisk},
	{2, (*keepers).mistypeCapacity},
	{2, (*keepers).pinTooMuch},
	{3, (*keepers).unpinName},
	{4, (*keepers).unpinVersion},
}

func (k *keepers) doSomething() {
	if k.undo != nil && k.happens(0.7) {
		k.regretUnpin()
		return
	}

	var choices []func(*keepers)
	for _, d := range doings {
		choices = append(choices, slices.Repeat([]func(*keepers){d.do}, d.weight)...)
	}
	pick(k.world, choices)(k)
}

// runJob changes a folder, and pins it. If that fails for room, the person does what the screen says.
func (k *keepers) runJob(o *owner) {
	k.editFolder(o)
	c := k.pinFolder(o, "--replace")
	if c.exit != exitDone && k.happens(0.5) {
		k.followRemedy(o, c)
	}
}

func (k *keepers) editFolder(o *owner) {
	for _, page := range k.random.Perm(pagesAtFirst)[:1+k.random.IntN(pagesAtFirst)] {
		k.savePage(o, page)
	}
}

// pinFolder runs pin, and has its result checked.
func (k *keepers) pinFolder(o *owner, flags ...string) *command {
	e := k.typePin(o, flags...)
	k.register.checkPinResult(e)
	k.look(e)
	return e.command
}

// typePin runs pin until it ends. The caller looks at the versions.
func (k *keepers) typePin(o *owner, flags ...string) event {
	args := append([]string{"pin", o.folder, "--wait", "--replicas", fmt.Sprint(k.register.storers)}, flags...)
	if o.isSealing() {
		args = append(args, "--sealed", "--recovery-file", o.paper, "--reader", "none")
	}
	k.register.folders[o.laptop.id] = takeSnapshot(o.folderPath())

	c := k.runUnattended(o.laptop, args...)
	<-c.ended
	if k.register.capacity != roomyCapacity {
		time.Sleep(mishapTime) // what members delete after the command has ended counts too
	}
	return event{blame: lostToPin, command: c, pinner: o}
}

// followRemedy does one of the things that the screen of a failed pin suggests, and pins again.
func (k *keepers) followRemedy(o *owner, failed *command) {
	screen := failed.screen.String()
	taker := roomTakerPattern.FindStringSubmatch(screen)
	switch {
	case taker != nil && k.happens(0.6):
		k.deleteEarlierVersions(taker[1])
		k.pinFolder(o, "--replace") // its check demands success if it fits now
	case strings.Contains(screen, "--capacity"):
		k.raiseCapacities()
		if c := k.pinFolder(o, "--replace"); c.exit != exitDone {
			k.story.fail(commandFails, c, "%s fails although the capacity was raised", c)
		}
	default:
		k.story.fail(remedyMissing, failed, "%s does not say how to get room", failed)
	}
}

// deleteEarlierVersions leaves only the newest complete version of a name. Ann knows the sealed one by its plain name.
func (k *keepers) deleteEarlierVersions(name string) {
	if strings.HasPrefix(name, "sealed-") {
		name = k.ann.folder
	}
	k.story.Counts["remedies: versions deleted"]++
	for versions := k.register.listKept(name); len(versions) > 1; versions = k.register.listKept(name) {
		i := slices.IndexFunc(versions, func(v *version) bool { return !v.Current })
		if !k.removeVersion(versions[i]) {
			return
		}
	}
}

func (k *keepers) raiseCapacities() {
	k.story.Counts["remedies: capacities raised"]++
	k.register.capacity += tightCapacity
	k.setCapacity(k.nas, k.register.capacity)
	if k.bob.storesCopies {
		k.setCapacity(k.bob.laptop, k.register.capacity)
	}
	time.Sleep(settleTime)
}

func (k *keepers) setCapacity(d *device, bytes int) {
	if c := k.runUnattended(d, "group", "set", "--capacity", fmt.Sprint(bytes)); c.exit != exitDone {
		k.story.fail(commandFails, c, "%s fails", c)
	}
}

// runBobsJob lets Bob join first, unless he has.
func (k *keepers) runBobsJob() {
	if k.bob.laptop == nil {
		k.bob.laptop = k.addLaptop("bob", "")
	}
	k.wake(k.bob.laptop)
	time.Sleep(settleTime)
	if h := k.register.histories[k.bob.folder]; h != nil && h.listing.findCurrent().Incomplete {
		k.recoverFromShortage(lostToPin)
	}

	if len(takeSnapshot(k.bob.folderPath())) == 0 {
		k.fillFolder(k.bob)
	}
	k.runJob(k.bob)
}

func (k *keepers) fillDisk() {
	k.story.tell("the disk of the NAS is full")
	k.fullDisk.Store(k.nas)
	k.endureShortage(lostToFullDisk)

	k.story.tell("the disk of the NAS has room again")
	k.fullDisk.Store(nil)
	k.recoverFromShortage(lostToFullDisk)
}

// mistypeCapacity sets a capacity that is below the size of one folder, or of two.
func (k *keepers) mistypeCapacity() {
	k.setCapacity(k.nas, pick(k.world, []int{100 << 10, 150 << 10}))
	k.endureShortage(lostToCapacity)

	k.setCapacity(k.nas, k.register.capacity)
	k.recoverFromShortage(lostToCapacity)
}

// endureShortage may run Ann's job while the NAS has no room. The job may fail.
func (k *keepers) endureShortage(blame FaultKind) {
	time.Sleep(mishapTime)
	var e event
	if k.happens(0.4) {
		k.editFolder(k.ann)
		e = k.typePin(k.ann, "--replace")
	}
	e.blame = blame
	k.look(e)
}

// recoverFromShortage gives the members time to copy a pin that has failed.
func (k *keepers) recoverFromShortage(blame FaultKind) {
	time.Sleep(retryTime)
	k.look(event{blame: blame})
}

// pinTooMuch pins a folder that would fit an empty member at best. Ann then takes the film out again.
func (k *keepers) pinTooMuch() {
	if k.register.capacity != tightCapacity {
		k.runJob(k.ann)
		return
	}

	film := filepath.Join(k.ann.folderPath(), "film.mp4")
	size := pick(k.world, []int{tightCapacity - 4*pageSize, tightCapacity})
	k.story.tell("ann saves a film of %d KiB", size>>10)
	k.editFolder(k.ann)
	k.writeDocument(film, size)
	k.pinFolder(k.ann, "--replace")

	k.story.tell("ann deletes the film")
	k.must(os.Remove(film))
	k.runJob(k.ann)
}

// unpinName unpins Ann's folder by mistake. She may notice that at once, later or never.
func (k *keepers) unpinName() {
	if !k.register.isPinned(k.ann.folder) {
		k.runJob(k.ann)
		return
	}

	c := k.runUnattended(k.ann.laptop, "unpin", k.ann.folder)
	if c.exit != exitDone {
		k.story.fail(commandFails, c, "%s fails", c)
		return
	}
	k.register.noteUnpinned(k.ann.folder, c)
	k.look(event{blame: lostAfterUndo, command: c})

	if undo := undoPattern.FindStringSubmatch(c.screen.String()); undo != nil {
		k.undo = splitWords(undo[1])
	}
}

// regretUnpin types the command that unpin has printed. The nightly job may come first.
func (k *keepers) regretUnpin() {
	if k.happens(0.5) {
		k.editFolder(k.ann)
		k.pinFolder(k.ann, "--replace")
	}

	undo := k.undo
	k.undo = nil
	if !k.register.hasKeptVersion(k.ann.folder, undo[1]) {
		return
	}
	c := k.runUnattended(k.ann.laptop, undo...)
	if k.register.isPinned(k.ann.folder) && strings.Contains(c.screen.String(), "--replace") {
		c = k.runUnattended(k.ann.laptop, append(undo, "--replace")...)
	}
	k.story.Counts["undos of unpin"]++
	if c.exit != exitDone {
		k.story.fail(commandFails, c, "%s, which unpin has printed, fails", c)
	}
	time.Sleep(settleTime)
	k.look(event{blame: lostAfterUndo, command: c})
}

// unpinVersion removes the current version, the oldest or any other one.
func (k *keepers) unpinVersion() {
	versions := k.register.listKept(k.ann.folder)
	if len(versions) < 2 || !slices.ContainsFunc(versions, func(v *version) bool { return v.Current }) {
		k.runJob(k.ann)
		return
	}

	v := pick(k.world, []*version{versions[0], versions[len(versions)-1], pick(k.world, versions)})
	k.removeVersion(v, pick(k.world, [][]string{nil, {"--now"}})...)
}

// removeVersion types unpin NAME#ID, and reports whether that has worked.
func (k *keepers) removeVersion(v *version, flags ...string) bool {
	args := append([]string{"unpin", v.What}, flags...)
	c := k.runUnattended(k.ann.laptop, args...)
	if first := firstRunPattern.FindStringSubmatch(c.screen.String()); first != nil { // the version has a second name
		k.runUnattended(k.ann.laptop, splitWords(first[1])...)
		c = k.runUnattended(k.ann.laptop, args...)
	}
	if c.exit != exitDone {
		k.story.fail(commandFails, c, "%s fails", c)
		return false
	}

	time.Sleep(settleTime)
	k.look(event{blame: lostToUnpinOfOther, command: c, named: v})
	return true
}
