package household

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share/tests/synclab"
)

// A folder has pagesAtFirst files of pageSize bytes. A tight capacity has room for four whole folders.
const (
	pageSize      = 40 << 10
	pagesAtFirst  = 3
	tightCapacity = 560 << 10
	roomyCapacity = 100 << 20
)

// roomyDisk is the free space of a disk that is not full, in bytes.
const roomyDisk = 1 << 40

// zones has UTC, and zones in which much of a UTC day has another date.
var zones = []*time.Location{time.UTC, time.FixedZone("NZDT", 13*60*60), time.FixedZone("PST", -8*60*60)}

// breaks lists for how many hours all devices are off between two sittings.
var breaks = []time.Duration{5, 9, 14, 20, 26, 26, 50}

// Keepers are a family that relies on the earlier versions of its pins. Ann is an admin, and Bob a writer.
type keepers struct {
	*family
	ann, bob *owner
	register *register
	// undo has the arguments that Ann's last unpin has printed, until she types them.
	undo []string
}

// RunVersions tells one history in which versions of two folders pile up, while room is short and people unpin. Call it like Run.
func RunVersions(t *testing.T, seed uint64) *Story {
	w := newWorld(t, seed)
	defer w.switchOffAll()
	w.simulateDisks()
	w.sleepUntilSomeDay()
	k := w.addRandomKeepers()

	k.pinFolder(k.ann)
	for range 1 + w.random.IntN(2) {
		k.runJob(k.ann)
	}
	if w.happens(0.05) {
		k.passQuietDays(9)
	}
	for range 2 {
		k.takeBreak(pick(w, breaks)*time.Hour, w.happens(0.15))
		for range 3 {
			k.doSomething()
		}
	}

	k.takeBreak(26*time.Hour, true)
	k.fetchAllVersions()
	return w.story
}

// simulateDisks lets the devices see no free space while they are the fullDisk. Call it before the first command.
func (w *world) simulateDisks() {
	synclab.ReplaceFreeSpace(w.t, func(dir string) int64 {
		if full := w.fullDisk.Load(); full != nil && isWithin(dir, full.getenv("P2PSHARE_HOME")) {
			return 0
		}
		return roomyDisk
	})
}

// sleepUntilSomeDay lets the seed choose the weekday and the hour, and mostly where the months end.
func (w *world) sleepUntilSomeDay() {
	monday := time.Date(time.Now().Year()+2, time.January, 1, 0, 0, 0, 0, time.UTC)
	for monday.Weekday() != time.Monday {
		monday = monday.AddDate(0, 0, 1)
	}
	time.Sleep(time.Until(monday) + time.Duration(w.random.IntN(300*24))*time.Hour)
	w.moveTo(pick(w, zones))
}

// moveTo sets the time zone of all devices until the test ends, because a process has only one.
func (w *world) moveTo(zone *time.Location) {
	before := time.Local
	w.t.Cleanup(func() { time.Local = before })
	time.Local = zone
	w.story.beginChapter(fmt.Sprintf("%s, in the zone %s", time.Now().UTC().Format("Monday 2006-01-02 15:04 MST"), zone))
}

func (w *world) addRandomKeepers() *keepers {
	capacity := pick(w, []int{tightCapacity, tightCapacity, roomyCapacity})
	k := &keepers{family: w.foundFamily("--capacity", fmt.Sprint(capacity)), register: newRegister(w.story, capacity)}

	k.ann = &owner{name: "ann", laptop: k.addLaptop("ann", ""), folder: "Documents"}
	k.arrange(k.nas, "group", "grant", k.ann.laptop.id, "admin")
	k.bob = &owner{name: "bob", folder: "Photos", storesCopies: w.happens(0.15)}
	if w.happens(0.35) {
		k.ann.paper = "../ann-paper"
	} else if w.happens(0.3) {
		k.bob.folder = k.ann.folder
	}
	if k.bob.storesCopies {
		k.bob.laptop = k.addLaptop("bob", fmt.Sprint(capacity))
		k.register.storers++
	}

	k.owners = []*owner{k.ann, k.bob}
	k.fillFolder(k.ann)
	w.story.tell("the capacity is %d KiB; ann seals: %t; bob has %s, and stores: %t", capacity>>10, k.ann.isSealing(), k.bob.folder, k.bob.storesCopies)
	return k
}

func (k *keepers) fillFolder(o *owner) {
	for page := range pagesAtFirst {
		k.savePage(o, page)
	}
}

func (k *keepers) savePage(o *owner, page int) {
	k.writeDocument(filepath.Join(o.folderPath(), fmt.Sprint(page, ".pdf")), pageSize)
}

// takeBreak switches all devices off, because idle daemons cost processor time. They may start again in another time zone. If they
// clean, the members that store copies then run until they have deleted what they no longer want to keep.
func (k *keepers) takeBreak(length time.Duration, cleans bool) {
	for _, d := range k.devices {
		d.switchOff()
	}
	time.Sleep(length)
	k.moveTo(pick(k.world, zones))

	k.wake(k.nas)
	if k.bob.storesCopies {
		k.wake(k.bob.laptop)
	}
	if cleans {
		time.Sleep(cleaningTime)
	}

	k.wake(k.ann.laptop)
	time.Sleep(settleTime)
	k.look(event{blame: lostToCalendar})
}

// passQuietDays lets the first days drop out of the last week.
func (k *keepers) passQuietDays(days int) {
	for range days {
		k.takeBreak(24*time.Hour, false)
		k.runJob(k.ann)
	}
}

// look lets the checker read what pins NAME lists after an event.
func (k *keepers) look(after event) {
	lists := map[string]listing{}
	for _, o := range k.owners {
		if _, isListed := lists[o.folder]; !isListed && o.laptop != nil {
			lists[o.folder] = k.listName(k.ann.laptop, o.folder)
		}
	}
	k.register.compare(lists, after)
}

// fetchAllVersions downloads each listed version, after the people have deleted their folders.
func (k *keepers) fetchAllVersions() {
	for _, o := range k.owners {
		if o.laptop != nil {
			k.must(os.RemoveAll(o.folderPath()))
		}
	}

	for _, v := range k.register.listAll() {
		c, folders := k.download(k.ann.laptop, "get", v.What)
		k.register.checkDownload(c, v, folders)
	}
}
