package household

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// documentSize is the size of each file in bytes. A folder begins with documentsAtFirst of them.
const (
	documentSize     = 20 << 10
	documentsAtFirst = 5
)

// The tight capacity of the NAS has room for about four whole folders, and that of a laptop for one or two.
const (
	tightNAS    = "500K"
	tightLaptop = "250K"
	roomy       = "100M"
)

// evenings lists what happens to a person's nightly job, and how often.
var evenings = []struct {
	weight int
	spend  func(*family, *owner)
}{
	{8, (*family).pinQuietly},
	{6, (*family).editDuringPin},
	{4, (*family).pinEmptyMountPoint},
	{2, (*family).pinTwice},
	{1, (*family).unpinFolder},
}

// RunNights tells one history of a family whose laptops pin a folder each night. One person loses a laptop, and restores
// everything on a new one. That may happen twice. Call it like Run.
func RunNights(t *testing.T, seed uint64) *Story {
	w := newWorld(t, seed)
	defer w.switchOffAll()
	f := w.addRandomFamily()
	unlucky := pick(w, f.owners)
	f.liveUntilLoss(unlucky, 2+w.random.IntN(3))
	newest := f.restoreAfterLoss(unlucky)
	if newest != "" && w.happens(0.3) {
		w.story.tell("%s goes on with the restored folder", unlucky.name)
		w.must(os.Rename(newest, unlucky.folderPath()))
		f.liveUntilLoss(unlucky, 2)
		f.restoreAfterLoss(unlucky)
	}
	return w.story
}

func (w *world) addRandomFamily() *family {
	isTight := w.happens(0.35)
	ofNAS := roomy
	ofLaptops := []string{"", roomy}
	if isTight {
		ofNAS = tightNAS
		ofLaptops = []string{"", tightLaptop}
	}
	f := w.foundFamily("--capacity", ofNAS)
	f.backups.isRoomScarce = isTight
	w.story.tell("the NAS stores %s", ofNAS)
	for _, name := range []string{"ann", "bob"} {
		capacity := pick(w, ofLaptops)
		o := &owner{name: name, laptop: f.addLaptop(name, capacity), storesCopies: capacity != "", folder: "Documents"}
		if w.happens(0.15) {
			o.folder = "Photos"
		}
		if w.happens(0.25) {
			o.paper = "../" + name + "-paper"
		}
		for range documentsAtFirst {
			f.saveDocument(o, f.nameNewDocument())
		}
		f.owners = append(f.owners, o)
		w.story.tell("%s has %s, and stores %q", name, o.folder, capacity)
	}
	return f
}

// liveUntilLoss lets some nights pass. In the last one, a laptop is lost before, during or after one of the jobs.
func (f *family) liveUntilLoss(unlucky *owner, nights int) {
	for range nights - 1 {
		f.sleepUntilEvening()
		for _, o := range f.wakeSomeLaptops(nil) {
			f.spendEvening(o)
		}
		time.Sleep(settleTime)
		if f.happens(0.2) {
			f.story.tell("the NAS stays on for a while")
			f.letNASClean()
		}
	}
	f.sleepUntilEvening()
	for _, o := range f.wakeSomeLaptops(unlucky) {
		if o == unlucky {
			f.loseLaptopSometime(o)
		} else {
			f.spendEvening(o)
		}
	}
	time.Sleep(settleTime)
}

// wakeSomeLaptops returns the owners whose laptops are on tonight, in the order of their jobs. surely may be nil.
func (f *family) wakeSomeLaptops(surely *owner) (awake []*owner) {
	for _, i := range f.random.Perm(len(f.owners)) {
		o := f.owners[i]
		if o != surely && f.happens(0.25) {
			f.story.tell("%s sleeps", o.laptop.name)
			continue
		}
		f.wake(o.laptop)
		f.slowDown(o.laptop)
		awake = append(awake, o)
	}
	time.Sleep(settleTime)
	return awake
}

func (f *family) spendEvening(o *owner) {
	var choices []func(*family, *owner)
	for _, e := range evenings {
		for range e.weight {
			choices = append(choices, e.spend)
		}
	}
	pick(f.world, choices)(f, o)
}

func (f *family) pinQuietly(o *owner) {
	if f.happens(0.85) {
		f.work(o)
	}
	f.finishJob(f.beginJob(o))
}

func (f *family) pinTwice(o *owner) {
	f.pinQuietly(o)
	f.pinQuietly(o)
}

// editDuringPin saves or deletes some of today's files while the members may still be copying them.
func (f *family) editDuringPin(o *owner) {
	f.work(o)
	j := f.beginJob(o)
	for _, name := range slices.Clone(o.recent) {
		f.waitAMoment()
		if f.hasEnded(j) {
			break
		}
		f.story.Counts["edits during a pin"]++
		if f.happens(0.2) {
			f.deleteDocument(o, name)
		} else {
			f.story.tell("%s saves %s again", o.name, name)
			f.saveDocument(o, name)
		}
		j.states = append(j.states, takeSnapshot(o.folderPath()))
	}
	f.finishJob(j)
}

// pinEmptyMountPoint runs the job while the disk with the folder is missing. A program may have written into the mount point.
func (f *family) pinEmptyMountPoint(o *owner) {
	folder := o.folderPath()
	away := o.folderPath() + ".unmounted"
	f.story.tell("the disk with %s's %s is not mounted", o.name, o.folder)
	f.must(os.Rename(folder, away))
	f.must(os.Mkdir(folder, 0o755))
	if f.happens(0.4) {
		f.story.tell("a program saves stray.log there")
		f.writeDocument(filepath.Join(folder, "stray.log"), 100)
	}
	j := f.beginJob(o)
	j.isAccident = true
	f.finishJob(j)
	f.must(os.RemoveAll(folder))
	f.must(os.Rename(away, folder))
}

func (f *family) unpinFolder(o *owner) {
	c := f.runUnattended(o.laptop, "unpin", o.folder)
	mentionsOther := strings.Contains(c.screen.String(), "also pinned by") || strings.Contains(c.screen.String(), "stays pinned as")
	switch {
	case c.isRunning() || c.exit != exitDone:
	case o.isSealing() && mentionsOther: // only a plain pin had the name
		f.backups.noteUnpinned(&owner{folder: o.folder})
	default:
		f.backups.noteUnpinned(o)
	}
}

func (f *family) loseLaptopSometime(o *owner) {
	switch chance := f.random.Float64(); {
	case chance < 0.2:
	case chance < 0.5:
		f.spendEvening(o)
	default:
		f.work(o)
		j := f.beginJob(o)
		f.waitAMoment()
		if f.hasEnded(j) {
			f.finishJob(j)
		} else {
			f.story.Counts["laptops lost during a pin"]++
		}
	}
	f.story.tell("%s is lost", o.laptop.name)
	f.loseDevice(o.laptop)
	f.backups.noteLoss(o)
}

// waitAMoment returns at a random time while a few documents are copied, when all devices are between two steps.
func (f *family) waitAMoment() {
	time.Sleep(time.Duration(f.random.IntN(pick(f.world, []int{50, 1500}))) * time.Millisecond)
	synctest.Wait()
}

// work changes a folder as a person does in a day.
func (f *family) work(o *owner) {
	names := takeSnapshot(o.folderPath()).sortedPaths()
	f.random.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
	o.recent = slices.Clone(names[:min(len(names), 1+f.random.IntN(2))])
	if len(names) <= documentsAtFirst {
		o.recent = append(o.recent, f.nameNewDocument())
	} else {
		f.deleteDocument(o, names[len(names)-1])
	}
	f.story.tell("%s saves %s", o.name, strings.Join(o.recent, ", "))
	for _, name := range o.recent {
		f.saveDocument(o, name)
	}
}

func (f *family) nameNewDocument() string {
	return fmt.Sprintf("%s%d.pdf", pick(f.world, []string{"", "taxes/"}), f.versions)
}

func (f *family) saveDocument(o *owner, name string) {
	f.writeDocument(filepath.Join(o.folderPath(), name), documentSize)
}

func (f *family) deleteDocument(o *owner, name string) {
	f.story.tell("%s deletes %s", o.name, name)
	f.must(os.Remove(filepath.Join(o.folderPath(), name)))
}
