package household

import (
	"fmt"
	"path/filepath"
	"strings"
	"time"
)

// groupName is the name of the family's group.
const groupName = "family"

// uploadLimit makes the copying of a document take about a second, so that something can happen meanwhile.
const uploadLimit = "20K"

// cleaningTime is how long a member must run before it deletes the copies that have ended while it was off.
const cleaningTime = 11 * time.Minute

// A family keeps copies in a group, as the manual suggests it for a NAS and laptops. Only the NAS votes.
type family struct {
	*world
	nas     *device
	owners  []*owner
	backups *ledger
}

// An owner is a person with a folder that is pinned each night.
type owner struct {
	name   string
	laptop *device
	folder string
	// storesCopies is true if the laptop has joined with a capacity.
	storesCopies bool
	// paper is the path of the recovery file from the folder of any device. It is empty if the pins are not sealed.
	paper string
	// recent has the paths that the owner has saved today.
	recent []string
}

func (o *owner) isSealing() bool { return o.paper != "" }

func (o *owner) folderPath() string { return filepath.Join(o.laptop.dir, o.folder) }

// foundFamily starts a NAS, and creates the group there.
func (w *world) foundFamily(flags ...string) *family {
	f := &family{world: w, nas: w.addDevice("nas", w.home), backups: &ledger{story: w.story}}
	f.wake(f.nas)
	f.arrange(f.nas, append([]string{"group", "create", groupName}, flags...)...)
	f.arrange(f.nas, "group", "set", "--grace", "7d")
	return f
}

// addLaptop adds a member that may pin. With a capacity, it also stores copies.
func (f *family) addLaptop(name, capacity string) *device {
	d := f.addDevice(name, f.home)
	f.wake(d)
	f.readID(d)
	if capacity == "" {
		f.arrange(d, f.inviteAs("writer")...)
		return d
	}
	f.arrange(d, append(f.inviteAs("storage"), "--capacity", capacity)...)
	f.arrange(f.nas, "group", "grant", d.id, "writer")
	return d
}

// inviteAs returns the arguments with which a device joins.
func (f *family) inviteAs(role string) []string {
	screen := f.arrange(f.nas, "group", "invite", "--role", role)
	return []string{"group", "join", invitationPattern.FindString(screen)}
}

// arrange runs a command that must succeed, and returns its screen. Only the long form of the story shows it.
func (w *world) arrange(d *device, args ...string) string {
	c := d.start(strings.NewReader(""), args...)
	w.story.keepScreen(c)
	w.await(c)
	if c.isRunning() || c.exit != exitDone {
		w.story.fail(commandFails, c, "%s fails", c)
	}
	return c.screen.String()
}

// wake starts the daemon of a device, unless it runs.
func (w *world) wake(d *device) {
	if d.hasDaemon() {
		return
	}
	d.machine.Plug(w.home.wires, d.host)
	c := d.start(strings.NewReader(""), "daemon")
	w.story.keepScreen(c)
	w.await(c)
}

// slowDown limits the uploads of a device until its daemon stops.
func (f *family) slowDown(d *device) { f.arrange(d, "limits", "--max-up", uploadLimit) }

// sleepUntilEvening switches all devices off, because idle daemons cost processor time. The NAS starts again on the next
// evening, long enough before midnight that all of a night's pins have the same date.
func (f *family) sleepUntilEvening() {
	for _, d := range f.devices {
		d.switchOff()
	}
	year, month, day := time.Now().Date()
	time.Sleep(time.Until(time.Date(year, month, day+1, 21, 0, 0, 0, time.Local)))
	f.story.beginChapter(time.Now().Weekday().String())
	f.wake(f.nas)
}

// letNASClean lets the NAS run alone, until it has deleted what it no longer wants to keep.
func (f *family) letNASClean() {
	for _, o := range f.owners {
		o.laptop.switchOff()
	}
	time.Sleep(cleaningTime)
}

// replaceLaptop removes an owner's lost laptop from the group, and adds a new one without files.
func (f *family) replaceLaptop(o *owner) {
	f.arrange(f.nas, "group", "remove", o.laptop.id, "--force")
	o.laptop = f.addLaptop(fmt.Sprint(o.name, len(f.devices)), "")
	o.storesCopies = false
	f.story.tell("%s has a new laptop, %s", o.name, o.laptop.name)
}
