package e2e

import (
	"fmt"
	"os"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// newsMax is the goal for the time from a save until the file is on another device, over an open connection.
const newsMax = 5 * time.Second

// week is a desktop and a NAS in two homes behind NATs, and a laptop that moves between them.
type week struct {
	t                    *testing.T
	net                  *lab.Internet
	town, country        *lab.Home
	laptop, desktop, nas *syncDevice
	link, texts          int // numbers of the laptop's interface, and of the last text of sendNews
}

// TestSyncLivesThroughAWeek runs the events of a week, without the time between them.
func TestSyncLivesThroughAWeek(t *testing.T) {
	testset.SoakOnly(t, "takes some minutes")
	lab.NeedNFT(t)
	w := &week{t: t, net: lab.NewNetwork(t).Internet()}
	boot := w.net.StartBootstrap()
	w.town, w.country = w.net.Home("town", lab.Router{}), w.net.Home("country", lab.Router{})
	add := func(name string, h *lab.Home) *syncDevice {
		p := lab.NewPeer(t, "--bootstrap", boot)
		p.Netns = h.Host(name)
		return newSyncDevice(t, name, p)
	}
	w.laptop, w.desktop, w.nas = add("laptop", w.town), add("desktop", w.town), add("nas", w.country)
	laptop := w.laptop
	desktop := w.desktop
	nas := w.nas
	all := []*syncDevice{laptop, desktop, nas}

	// Monday: the folder begins on the laptop. The desktop is off at night, and the laptop sleeps.
	for i := range 200 {
		lab.WriteRandom(t, laptop.path(fmt.Sprintf("photos/%d/%d.jpg", i%5, i)), 20*lab.KiB, fmt.Sprint(i))
	}
	for _, name := range []string{"plan.txt", "letter.txt", "draft.txt"} {
		laptop.write(name, "Monday's "+name)
	}
	joinDevices(all...)
	awaitSameFolder(all...)
	w.measureNews("on the LAN", laptop, desktop)
	w.measureNews("between the homes", desktop, nas)
	desktop.turnOff(syscall.SIGTERM)
	w.closeLaptop()
	nas.write("scans/bill.pdf", "scanned at night")

	// Tuesday: the laptop wakes up at the same place, and gets a large file.
	w.openLaptop(w.town)
	t.Logf("news of the night reach the laptop %.1f s after it wakes up", laptop.awaitText("scans/bill.pdf", "scanned at night").Seconds())
	desktop.turnOn()
	lab.WriteRandom(t, laptop.path("film.mkv"), 200*lab.MiB, "film")
	t.Logf("200 MiB are in both homes after %.1f s", awaitSameFolder(all...).Seconds())

	// Wednesday: on the train and at the desktop, people edit the same file.
	w.closeLaptop()
	w.openLaptop(nil)
	laptop.write("plan.txt", "on the train")
	laptop.write("letter.txt", "finished on the train")
	lab.NoError(t, os.Remove(laptop.path("draft.txt")))
	desktop.write("plan.txt", "at the desktop")
	lab.NoError(t, os.Chtimes(desktop.path("plan.txt"), time.Time{}, time.Now().Add(time.Minute)))
	nas.awaitText("plan.txt", "at the desktop")
	w.connectLaptop(w.country)
	w.measureArrival("in the country", nas, desktop)
	awaitSameFolder(all...)
	checkCopies(1, all...)
	conflictCopy := string(nas.readStatus().CopyPaths[0])
	desktop.awaitText(conflictCopy, "on the train")
	desktop.turnOff(syscall.SIGTERM)

	// Thursday: while the desktop is off, the conflict is resolved and a directory is renamed. Then the laptop is off, and the
	// desktop gets all that from the NAS.
	laptop.rename(conflictCopy, "plan.txt")
	laptop.rename("photos", "pictures")
	awaitSameFolder(laptop, nas)
	laptop.turnOff(syscall.SIGTERM)
	desktop.turnOn()
	t.Logf("the desktop has caught up %.1f s after its start", awaitSameFolder(desktop, nas).Seconds())

	// Friday: the NAS loses power, and people edit in both homes.
	nas.turnOff(os.Kill)
	laptop.turnOn()
	laptop.write("country.txt", "Friday")
	desktop.write("town.txt", "Friday")
	awaitSameFolder(laptop, desktop)
	nas.turnOn()
	awaitSameFolder(all...)
	w.measureNews("between the homes, after restarts", laptop, desktop)

	// Saturday: the laptop sleeps on its way back.
	w.closeLaptop()
	nas.write("scans/bill.pdf", "paid")
	w.openLaptop(w.town)
	w.measureArrival("in town", desktop, nas)
	awaitSameFolder(all...)

	// Sunday: nobody works, for longer than the daemons' heartbeat.
	checkCalm(func() { lab.Pause(t.Context(), 35*time.Second) }, all...)
	w.measureNews("between the homes, after a pause", nas, laptop)
	awaitSameFolder(all...)
	checkCopies(0, all...)
	for local, text := range map[string]string{"plan.txt": "on the train", "letter.txt": "finished on the train", "scans/bill.pdf": "paid", "country.txt": "Friday", "town.txt": "Friday"} {
		desktop.awaitText(local, text)
	}
	if s := desktop.readStatus(); s.Files != 207 || lab.Exists(desktop.path("draft.txt")) || lab.Exists(desktop.path("photos")) {
		t.Errorf("the desktop has %d files, want 207, without draft.txt and photos", s.Files)
	}
}

// closeLaptop suspends the laptop, which loses its network.
func (w *week) closeLaptop() {
	lab.NoError(w.t, w.laptop.daemon.Cmd.Process.Signal(lab.SigHalt))
	w.net.Run("ip", "-n", w.laptop.Netns, "link", "del", fmt.Sprint("eth", w.link))
}

// openLaptop resumes the laptop in a home, or without a network.
func (w *week) openLaptop(h *lab.Home) {
	lab.NoError(w.t, w.laptop.daemon.Cmd.Process.Signal(lab.SigGoOn))
	if h != nil {
		w.connectLaptop(h)
	}
}

func (w *week) connectLaptop(h *lab.Home) {
	w.link++
	w.net.AddInterface(w.laptop.Netns, fmt.Sprint("eth", w.link), h.Address(50+w.link)+"/24", h.Router)
	w.net.Run("ip", "-n", w.laptop.Netns, "route", "add", "default", "via", h.Address(1))
}

// sendNews saves a file, and returns the time until another device has it.
func (w *week) sendNews(from, to *syncDevice) time.Duration {
	w.t.Helper()
	w.texts++
	from.write("news.txt", fmt.Sprint(w.texts))
	return to.awaitText("news.txt", fmt.Sprint(w.texts))
}

func (w *week) measureNews(where string, from, to *syncDevice) {
	w.t.Helper()
	var times []time.Duration
	for range 5 {
		times = append(times, w.sendNews(from, to).Round(10*time.Millisecond))
	}
	slices.Sort(times)
	w.t.Logf("news %s take %v", where, times)
	if times[2] > newsMax {
		w.t.Errorf("news %s take %v, want at most %v", where, times[2], newsMax)
	}
	awaitSameFolder(from, to)
}

// measureArrival measures how long news take from a laptop that has just got a network, to a device in its home and in the other one.
func (w *week) measureArrival(where string, near, far *syncDevice) {
	w.t.Helper()
	const arrivalMax = 30 * time.Second // less than the time after which a silent stream ends
	toNear := w.sendNews(w.laptop, near)
	toFar := toNear + far.awaitText("news.txt", fmt.Sprint(w.texts))
	w.t.Logf("after the arrival %s, news reach this home in %.1f s, and the other one in %.1f s", where, toNear.Seconds(), toFar.Seconds())
	if toFar > arrivalMax {
		w.t.Errorf("news take %v after the arrival %s, want at most %v", toFar, where, arrivalMax)
	}
}
