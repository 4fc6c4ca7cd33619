package household

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
	"golang.org/x/sys/unix"
)

// TestWholeBackup changes a folder with pin --every for 60 nights, while parts of it can't be read. Each version must restore what
// the folder had in its night, or name the difference.
func TestWholeBackup(t *testing.T) {
	testset.Slow(t)
	if enterNamespaces(t) {
		testHistories(t, runBackup, testset.Count(1, 4, 400))
	}
}

// enterNamespaces returns true in a process that may mount disks, and that modes bind even if root has started it. Otherwise it
// runs the test in such a process, and returns false.
func enterNamespaces(t *testing.T) bool {
	const inside, cannotMount = "P2PSHARE_TEST_IN_NAMESPACES", "can't mount a disk"
	if os.Getenv(inside) != "" {
		if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
			t.Skipf("%s: %v", cannotMount, err)
		}
		return true
	}

	again := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$", "-test.v",
		fmt.Sprint("-seed=", *firstSeed), fmt.Sprint("-histories=", *histories), fmt.Sprint("-screens=", *allScreens))
	again.Env = append(os.Environ(), inside+"=1")
	again.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags:  unix.CLONE_NEWUSER | unix.CLONE_NEWNS | unix.CLONE_NEWNET,
		UidMappings: []syscall.SysProcIDMap{{ContainerID: 1000, HostID: os.Getuid(), Size: 1}},
		GidMappings: []syscall.SysProcIDMap{{ContainerID: 1000, HostID: os.Getgid(), Size: 1}},
		AmbientCaps: []uintptr{unix.CAP_SYS_ADMIN},
		Pdeathsig:   syscall.SIGKILL,
	}

	out, err := again.CombinedOutput()
	switch {
	case (err != nil && again.Process == nil) || strings.Contains(string(out), cannotMount):
		t.Skipf("needs user namespaces with mounts: %v %s", err, out)
	case err != nil:
		t.Errorf("%v\n%s", err, out)
	default:
		t.Logf("%s", out)
	}
	return false
}

// runTime is how long the devices are on in a night.
const runTime = 4 * time.Minute

// A backup is the history of Ann's folder Documents. The NAS has the only vote.
type backup struct {
	*family
	ann      *device
	folder   *troubledFolder
	isSealed bool
	storers  []*device

	nights   []*night        // those with a run, oldest first
	newestOn map[*device]int // the last of these nights in which a storer was on
}

// runBackup seals the pin for an even seed. For half of the seeds the NAS stores nothing, so that the newest version may be offline.
func runBackup(t *testing.T, seed uint64) *Story {
	w := newWorld(t, seed)
	defer w.switchOffAll()
	w.moveTo(time.UTC)

	b := &backup{isSealed: seed%2 == 0, newestOn: map[*device]int{}}
	if (seed-1)%4 < 2 {
		b.family = w.foundFamily()
		b.storers = []*device{b.nas, b.addLaptop("bob", "1G")}
	} else {
		b.family = w.foundFamily("--no-store")
		b.storers = []*device{b.addLaptop("bob", "1G"), b.addLaptop("cat", "1G")}
	}
	b.ann = b.addLaptop("ann", "")
	b.folder = w.makeTroubledFolder(filepath.Join(b.ann.dir, "Documents"))
	defer b.folder.close()

	began := time.Now()
	b.pinFirst()
	for n := 1; n < testset.Count(4, 60, 60) && len(w.story.Faults) == 0; n++ {
		b.switchOffDevices()
		time.Sleep(time.Until(began.Add(time.Duration(n)*day + time.Hour)))
		w.story.beginChapter(fmt.Sprint("night ", n))
		b.folder.passDay()
		b.passNight()
	}

	if len(w.story.Faults) == 0 {
		b.restoreKeptVersions()
	}
	return w.story
}

func (b *backup) switchOffDevices() {
	for _, d := range b.devices {
		d.switchOff()
	}
}

func (b *backup) pinFirst() {
	args := []string{"pin", "Documents", "--every", "1d", "--wait"}
	if b.isSealed {
		args = append(args, "--sealed", "--recovery-file", "../paper")
	}

	tonight := b.beginRun(b.storers)
	pin := b.runUnattended(b.ann, args...)
	for _, line := range findAll(grantPattern, pin.screen.String()) {
		b.arrange(b.nas, strings.Fields(line)...)
	}
	b.checkNewest(tonight, pin)
}

// passNight switches some devices on. If the daemon can make its run, the name must then bring tonight's folder.
func (b *backup) passNight() {
	awake := slices.DeleteFunc([]*device{b.nas, b.ann}, func(*device) bool { return b.happens(0.07) })
	for _, d := range b.storers {
		if d != b.nas && b.happens(0.7) {
			awake = append(awake, d)
		}
	}
	storers := slices.DeleteFunc(slices.Clone(b.storers), func(d *device) bool { return !slices.Contains(awake, d) })
	if len(storers) == 0 { // a version without a copy could not be restored
		awake = slices.DeleteFunc(awake, func(d *device) bool { return d == b.ann })
	}

	hasRun := slices.Contains(awake, b.nas) && slices.Contains(awake, b.ann)
	var tonight *night
	if hasRun {
		tonight = b.beginRun(storers)
		defer b.folder.keepWriting(tonight)()
	}
	for _, d := range awake {
		b.story.tell("%s is on", d.name)
		b.wake(d)
	}
	time.Sleep(runTime)
	if !hasRun {
		return
	}

	var pin *command
	if len(storers) == len(b.storers) && b.happens(0.3) {
		args := []string{"pin", "Documents", "--replace", "--wait"}
		if b.isSealed {
			args = append(args, "--sealed")
		}
		pin = b.runUnattended(b.ann, args...)
	}
	b.checkNewest(tonight, pin)
}

// beginRun records the folder, and which nights a run may carry files over from.
func (b *backup) beginRun(storers []*device) *night {
	base := 0
	for _, d := range storers {
		base = max(base, b.newestOn[d])
		b.newestOn[d] = len(b.nights)
	}

	tonight := b.folder.recordNight()
	tonight.sources = slices.Clone(b.nights[base:])
	b.nights = append(b.nights, tonight)
	return tonight
}

// checkNewest restores the name. pin is Ann's own command of this night, or nil.
func (b *backup) checkNewest(tonight *night, pin *command) {
	reader := b.nas
	if b.isSealed {
		reader = b.ann
	}

	got := b.restore(reader, "get", "@family/Documents")
	tonight.restored = got.files
	tonight.check(b.story, got)
	if pin != nil {
		checkPinScreen(b.story, pin, got)
	}
}

// restoreKeptVersions loses Ann's laptop, and restores each listed version on a new one.
func (b *backup) restoreKeptVersions() {
	b.story.beginChapter("the laptop is lost")
	for _, d := range b.devices {
		b.wake(d)
	}
	time.Sleep(cleaningTime)
	kept := b.listName(b.ann, "Documents")
	b.loseDevice(b.ann)

	if len(kept.rows) < min(len(b.nights)/2, 10) {
		b.story.fail(lostToCalendar, kept.command, "only %d versions of %d nights are kept", len(kept.rows), len(b.nights))
	}

	var laptop *device
	if b.isSealed {
		laptop = b.addDevice("new", b.home)
	} else {
		laptop = b.addLaptop("new", "")
	}

	for i, row := range kept.rows {
		date := row.Date.Format(time.RFC3339Nano)
		args := []string{"get", row.What}
		switch {
		case b.isSealed:
			args = []string{"group", "restore", "--sealed", "--key", "../paper", "--at", date}
		case slices.ContainsFunc(kept.rows[:i], func(newer versionRow) bool { return newer.What == row.What }):
			args = []string{"get", "@family/Documents", "--at", date} // an ID means the newest version with these bytes
		}

		for _, n := range slices.Backward(b.nights) {
			if !n.began.After(row.Date.Add(time.Second)) {
				n.check(b.story, b.restore(laptop, args...))
				b.story.Counts["kept versions that were restored"]++
				break
			}
		}
	}
}

func (b *backup) restore(d *device, args ...string) restoration {
	c, folders := b.download(d, args...)
	got := restoration{command: c, files: snapshot{}}
	for _, folder := range folders {
		got.files = takeSnapshotWithRows(folder)
		b.must(os.RemoveAll(folder)) // the next restore must not copy from it
	}
	return got
}
