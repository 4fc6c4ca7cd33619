package e2e

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/testset"
	"github.com/p2pshare/p2pshare/share"
	"golang.org/x/sys/unix"
)

var syncSeed = flag.Uint64("sync-seed", 0, "of TestSyncSurvivesFaults; 0: a random one")

// TestSyncSurvivesFaults lets people change a folder on three devices, while daemons are killed, disks fill up or go away,
// clocks jump, and backups are restored. After each quiet phase:
//
//  1. each content that nobody has replaced or deleted is in the folder, and each that has left a device's folder without its
//     person is in its old versions,
//  2. all folders are equal, and a restart changes nothing,
//  3. what people have deleted is gone, and nothing has come back that was gone in an earlier quiet phase, and
//  4. an emptied folder has asked, and neither it nor a missing disk has deleted anything elsewhere.
//
// The seed decides what people try. The result also depends on the speed of the daemons, so a failure leaves the history and the
// logs in the directory of go test -artifacts.
func TestSyncSurvivesFaults(t *testing.T) {
	t.Parallel()
	seed := *syncSeed
	if seed == 0 {
		seed = rand.Uint64()
	}
	t.Logf("seed %d", seed)
	w := newSyncWorld(t, seed)
	steps, round := testset.Count(0, 120, 10_000), testset.Count(0, 120, 1000)
	for w.step = 1; w.step <= steps && !t.Failed(); w.step++ {
		w.takeStep()
		if w.step%round == 0 {
			w.settleAndCheck()
		}
	}
	t.Logf("%d steps: %v", w.step-1, w.count)
}

// syncWorld is three machines and their people.
type syncWorld struct {
	*rand.Rand
	expectations
	t        *testing.T
	machines []*machine
	devices  []*syncDevice
	step     int
	faults   []func(*machine) // the next ones
	unlucky  *machine
	emptied  bool // its folder was emptied since the last quiet phase
	filling  []byte
	history  []byte
	count    map[string]int
}

// machine is a device whose folder and data directory have disks of their own.
type machine struct {
	*syncDevice
	disk, homeDisk string
	clockError     time.Duration
	held           map[text]bool // was in its folder, and its person has not destroyed it
	backups        []string      // directories with the copies "folder" and "home"

	repair   func() // ends the fault of its disks; nil: there is none
	repairAt int    // the step for that
	onAt     int    // the step at which it is turned on again
	full     bool   // the folder's disk is full
	gone     bool   // the folder is away or was emptied, so nobody works here
}

const machineDiskMiB = 512

func newSyncWorld(t *testing.T, seed uint64) *syncWorld {
	w := &syncWorld{Rand: rand.New(rand.NewPCG(seed, 0)), t: t, filling: make([]byte, 4*group), count: map[string]int{},
		expectations: expectations{saved: map[[sha256.Size]byte]text{}, alive: map[text]bool{}, precious: map[text]bool{}, dead: map[text]bool{}}}
	rand.NewChaCha8([32]byte{}).Read(w.filling)
	artifacts := t.ArtifactDir()
	for _, name := range []string{"ann", "bob", "nas"} {
		m := &machine{disk: smallDisk(t, "tmpfs", machineDiskMiB), homeDisk: smallDisk(t, "tmpfs", machineDiskMiB), held: map[text]bool{}}
		m.syncDevice = newSyncDevice(t, name, newPeer(t, fixedLoopback(t)...))
		m.folder, m.home = filepath.Join(m.disk, "notes"), filepath.Join(m.homeDisk, "home")
		m.env = append(m.env, "P2PSHARE_LOG_FILE="+filepath.Join(artifacts, name+".log"))
		w.machines, w.devices = append(w.machines, m), append(w.devices, m.syncDevice)
	}
	t.Cleanup(func() {
		for _, m := range w.machines {
			if t.Failed() {
				exec.Command("cp", "-a", m.folder, filepath.Join(artifacts, m.name)).Run()
			}
		}
		os.WriteFile(filepath.Join(artifacts, "history"), w.history, 0o666)
	})
	first := w.machines[0]
	for i := range 3 * archived {
		local := fmt.Sprintf("%s/%d", []string{archive, "g", "h"}[i%3], i)
		first.write(local, string(w.makeText(first, local)))
	}
	joinDevices(w.devices...)
	awaitSameFolder(w.devices...)
	w.makeBackups()
	for i := 1; i < 12; i += 3 { // the backups are outdated from the start
		local := fmt.Sprint("g/", i)
		delete(w.alive, readText(first.path(local)))
		delete(first.held, readText(first.path(local)))
		first.write(local, string(w.makeText(first, local)))
	}
	awaitSameFolder(w.devices...)
	w.checkTexts()
	return w
}

func (w *syncWorld) takeStep() {
	for _, m := range w.machines {
		if m.repair != nil && w.step >= m.repairAt {
			w.repairDisks(m)
		}
		if m.daemon == nil && w.step >= m.onAt {
			w.startMachine(m)
		}
	}
	switch m, k := pickOne(w.Rand, w.machines), w.IntN(100); {
	case w.step%testset.Count(0, 11, 25) == 0:
		w.causeFault(m)
	case k < 2:
		pause(w.t.Context(), 600*time.Millisecond) // daemons wait for half a second without changes
	case k < 4:
		w.answerQuestion(m)
	case !m.gone:
		w.actAsPerson(m)
		pause(w.t.Context(), time.Duration(w.IntN(10))*time.Millisecond)
	}
}

// causeFault causes the next fault. Each kind has its turn, so that a short run has all of them.
func (w *syncWorld) causeFault(m *machine) {
	if len(w.faults) == 0 {
		w.faults = []func(*machine){w.killDaemon, w.killDaemon, w.killDaemon, w.killDaemon, w.leaveOff, w.moveClock, w.fillDisks, w.removeDisk, w.emptyFolder, w.restoreBackup}
		w.Shuffle(len(w.faults), func(i, j int) { w.faults[i], w.faults[j] = w.faults[j], w.faults[i] })
	}
	w.faults[0](m)
	w.faults = w.faults[1:]
}

func (w *syncWorld) noteFault(m *machine, kind string, details ...any) {
	w.count[kind]++
	w.record(m, "FAULT %s %v", kind, details)
}

// startMachine starts a daemon. Its clock is right until it is ready.
func (w *syncWorld) startMachine(m *machine) {
	if m.daemon != nil {
		return
	}
	resizeDisk(w.t, m.homeDisk, false)
	if m.turnOn(); m.clockError != 0 {
		defer m.haltDaemon()()
		m.daemon.setClock(w.t, m.clockError)
	}
	w.record(m, "is on")
}

// killDaemon kills a daemon, if possible in the middle of an update.
func (w *syncWorld) killDaemon(m *machine) {
	if m.daemon == nil {
		return
	}
	kind := "kills"
	for began := time.Now(); time.Since(began) < time.Duration(testset.Count(0, 200, 800))*time.Millisecond && kind == "kills"; pause(w.t.Context(), 3*time.Millisecond) {
		if m.readStatus().State == share.FollowUpdating {
			kind = "kills in an update"
		}
	}
	m.turnOff(os.Kill)
	m.onAt = w.step + w.IntN(10)
	w.noteFault(m, kind)
}

func (w *syncWorld) leaveOff(m *machine) {
	m.turnOff(syscall.SIGTERM)
	m.onAt = w.step + w.IntN(testset.Count(0, 60, 400))
	w.noteFault(m, "absences", m.onAt)
}

func (w *syncWorld) moveClock(m *machine) {
	const day = 24 * time.Hour
	if !canSetClock {
		return
	}
	m.clockError = pickOne(w.Rand, []time.Duration{0, 0, 5 * time.Minute, -3 * time.Hour, 2 * day, -400 * day, 400 * day})
	if m.daemon != nil {
		defer m.haltDaemon()()
		m.daemon.setClock(w.t, m.clockError)
	}
	w.noteFault(m, "clock jumps", m.clockError)
}

// breakDisks ends the present fault of a machine's disks, and begins one that lasts for some steps. The daemon is halted
// while fault runs.
func (w *syncWorld) breakDisks(m *machine, fault func() (repair func())) {
	w.repairDisks(m)
	defer m.haltDaemon()()
	m.repair, m.repairAt = fault(), w.step+w.IntN(testset.Count(0, 40, 200))
}

func (w *syncWorld) repairDisks(m *machine) {
	if m.repair != nil {
		m.repair()
		m.repair, m.full, m.gone = nil, false, false
		w.record(m, "is repaired")
	}
}

// resizeDisk makes a tmpfs as small as its files, or large again.
func resizeDisk(t testing.TB, disk string, full bool) {
	size := uint64(machineDiskMiB * mib)
	if full {
		var s unix.Statfs_t
		noError(t, unix.Statfs(disk, &s))
		size = max(1, s.Blocks-s.Bfree) * uint64(s.Bsize)
	}
	noError(t, unix.Mount("", disk, "", unix.MS_REMOUNT, fmt.Sprint("size=", size)))
}

// fillDisks fills the disk of the folder, that of the data directory, or both.
func (w *syncWorld) fillDisks(m *machine) {
	w.breakDisks(m, func() func() {
		which := w.IntN(3)
		m.full = which != 0
		resizeDisk(w.t, m.disk, m.full)
		resizeDisk(w.t, m.homeDisk, which != 1)
		w.noteFault(m, "full disks", which)
		return func() {
			resizeDisk(w.t, m.disk, false)
			resizeDisk(w.t, m.homeDisk, false)
			if m.full {
				clear(m.held) // old versions make room for downloads
			}
		}
	})
}

// removeDisk unmounts the disk of the folder, or takes the folder away, or leaves an empty directory in its place.
func (w *syncWorld) removeDisk(m *machine) {
	w.breakDisks(m, func() func() {
		how, away := w.IntN(3), filepath.Join(m.dir, "away")
		m.gone = true
		w.noteFault(m, "disks away", how)
		if how == 0 {
			noError(w.t, os.MkdirAll(away, 0o777))
			moveMount(w.t, m.disk, away)
			return func() {
				if left, err := os.ReadDir(m.disk); err != nil || len(left) > 0 {
					w.t.Errorf("the empty mount point has got %v, %v", left, err)
				}
				moveMount(w.t, away, m.disk)
			}
		}
		noError(w.t, os.Rename(m.folder, m.folder+"-away"))
		if how == 1 {
			noError(w.t, os.Mkdir(m.folder, 0o777))
		}
		return func() {
			defer m.haltDaemon()()
			noError(w.t, errors.Join(os.RemoveAll(m.folder), os.Rename(m.folder+"-away", m.folder)))
		}
	})
}

func moveMount(t testing.TB, from, to string) {
	noError(t, errors.Join(unix.Mount(from, to, "", unix.MS_BIND, ""), unix.Unmount(from, unix.MNT_DETACH)))
}

// chooseUnlucky returns the only machine that may lose its files until the next quiet phase. The others must have what it forgets.
func (w *syncWorld) chooseUnlucky(m *machine) *machine {
	w.unlucky = cmp.Or(w.unlucky, m)
	return w.unlucky
}

// forgetDevice records that a person destroys a device's folder, with the changes that may not have left it.
func (w *syncWorld) forgetDevice(m *machine) {
	for _, n := range listTexts(m.folder) {
		if w.agreed[n] == 0 {
			delete(w.alive, n)
		}
	}
	for n := range w.deleted {
		w.moved[n] = true
	}
	clear(m.held)
}

// emptyFolder deletes all files by mistake. The device must ask, and its person answers with --restore.
func (w *syncWorld) emptyFolder(m *machine) {
	m = w.chooseUnlucky(m)
	w.repairDisks(m)
	if w.emptied && (m.daemon == nil || len(listTexts(m.path(archive))) < archived || m.readStatus().State == share.FollowUpdating) {
		return // its files are not back yet, so there may be nothing to ask about
	}
	w.emptied = true
	w.breakDisks(m, func() func() {
		w.forgetDevice(m)
		entries, err := os.ReadDir(m.folder)
		noError(w.t, err)
		withOld := w.IntN(2) == 0
		for _, e := range entries {
			if withOld || e.Name() != oldVersions {
				noError(w.t, os.RemoveAll(m.path(e.Name())))
			}
		}
		m.gone = true
		w.noteFault(m, "emptied folders", withOld)
		return func() {
			w.startMachine(m)
			awaitNoComplaint(w.t, 100*time.Millisecond, func() string {
				if m.readStatus().State != share.FollowAsking {
					return m.name + " does not ask about its empty folder"
				}
				return ""
			}, w.devices...)
			w.checkArchives()
			w.answer(m, "restore")
		}
	})
}

// checkArchives checks that the devices without a fault have the files that nobody deletes on purpose.
func (w *syncWorld) checkArchives() {
	for _, m := range w.machines {
		if n := len(listTexts(m.path(archive))); !m.gone && m != w.unlucky && n != archived {
			w.t.Errorf("step %d: %s has %d of the %d files in %s", w.step, m.name, n, archived, archive)
		}
	}
}

// answerQuestion accepts if a device asks about what its person has done on purpose.
func (w *syncWorld) answerQuestion(m *machine) {
	if m.daemon != nil && m.repair == nil && m.readStatus().State == share.FollowAsking {
		w.answer(m, "accept")
	}
}

// answer answers the question of a device. It may have ended by itself, because a disk is back.
func (w *syncWorld) answer(m *machine, answer string) {
	w.record(m, "answers %s to %q", answer, m.readStatus().Problem)
	if !strings.Contains(string(m.callSync("POST", event{"dir": m.folder, "answer": answer})), "sync.no_question") {
		w.count["answers "+answer]++
	}
}

func copyTree(t testing.TB, from, to string) {
	noError(t, os.RemoveAll(to))
	if out, err := exec.Command("cp", "-a", from, to).CombinedOutput(); err != nil {
		t.Fatalf("cp: %v: %s", err, out)
	}
}

// makeBackups copies the folders and data directories while the daemons run. It first deletes the old versions, as a person may.
func (w *syncWorld) makeBackups() {
	for _, m := range w.machines {
		resume, backup := m.haltDaemon(), w.t.TempDir()
		old, _ := filepath.Glob(m.path(oldVersions + "/[^.]*"))
		for _, dir := range old {
			noError(w.t, os.RemoveAll(dir))
		}
		copyTree(w.t, m.folder, filepath.Join(backup, "folder"))
		copyTree(w.t, m.home, filepath.Join(backup, "home"))
		resume()
		m.backups = append(m.backups, backup)
	}
}

// restoreBackup restores the folder, the data directory, or both. If it is only the folder, the daemon keeps running.
func (w *syncWorld) restoreBackup(m *machine) {
	m = w.chooseUnlucky(m)
	w.repairDisks(m)
	which, backup := pickOne(w.Rand, []string{"folder", "home", "folder and home"}), w.IntN(len(m.backups))
	if strings.Contains(which, "home") {
		m.turnOff(os.Kill)
		copyTree(w.t, filepath.Join(m.backups[backup], "home"), m.home)
	}
	if strings.Contains(which, "folder") {
		defer m.haltDaemon()()
		w.forgetDevice(m)
		copyTree(w.t, filepath.Join(m.backups[backup], "folder"), m.folder)
	}
	w.noteFault(m, "restored "+which, backup)
}

// settleAndCheck ends all faults, waits until the devices agree, and checks the rules.
func (w *syncWorld) settleAndCheck() {
	for _, m := range w.machines {
		w.repairDisks(m)
		w.startMachine(m)
	}
	took := awaitNoComplaint(w.t, 300*time.Millisecond, func() string {
		for _, m := range w.machines {
			w.answerQuestion(m)
		}
		return describeDifference(w.devices...)
	}, w.devices...)
	checkCalm(func() {
		m := pickOne(w.Rand, w.machines)
		m.turnOff(syscall.SIGTERM)
		w.startMachine(m)
		awaitSameFolder(w.devices...)
		pause(w.t.Context(), time.Duration(testset.Count(0, 1, 3))*time.Second)
	}, w.devices...)
	s := w.machines[0].readStatus()
	w.t.Logf("step %d: equal after %.1f s, with %d files and %d conflict copies", w.step, took.Seconds(), s.Files, s.Copies)
	if w.checkTexts(); !w.t.Failed() {
		w.makeBackups()
	}
	w.unlucky, w.emptied = nil, false
}
