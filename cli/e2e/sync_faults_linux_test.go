package e2e

import (
	"cmp"
	"crypto/sha256"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/e2e/lab"
	"github.com/p2pshare/p2pshare/node/testset"
	"github.com/p2pshare/p2pshare/share"
)

var syncSeeds = flag.String("sync-seed", "", "of TestSyncSurvivesFaults and TestSyncSurvivesRequests; several, with commas, run side by side; empty: a random one")

// TestSyncSurvivesFaults lets people work in a folder on three devices, while daemons are killed, disks fill up or go away,
// clocks jump, backups are restored, and devices leave and join. After each step:
//
//  1. a device that says "up to date" holds nothing back,
//  2. no ignored file has left its device, and
//  3. no copy is more open than its original, or than it was before.
//
// After each quiet phase:
//
//  4. each content that nobody has replaced or deleted is in the folder, and what a device had in the last quiet phase is still
//     in its folder or its old versions,
//  5. all folders are equal, rights that people have taken away are gone everywhere, and a restart changes nothing,
//  6. what people have deleted is gone, and nothing has come back that was gone in an earlier quiet phase,
//  7. an emptied folder has asked, and neither it nor a missing disk has deleted anything elsewhere, and
//  8. an open file, or one that does not fit, has held up no other one.
//
// With EARLIER_VERSION, one device of the first seed runs that program.
//
// The seed decides what people try. The result also depends on the speed of the daemons, so a failure leaves the history and the
// logs in the directory of go test -artifacts.
//
//	sync_person*_test.go         what people do: with any file, with open ones, with ignored ones, and with modes
//	sync_faults_machine_*.go     what happens to daemons, clocks and memberships
//	sync_faults_disk_*.go        what happens to disks and whole folders
//	sync_faults_check_*.go       the checks
func TestSyncSurvivesFaults(t *testing.T) {
	t.Parallel()
	runSyncSeeds(t, (*syncWorld).run)
}

func runSyncSeeds(t *testing.T, run func(*syncWorld)) {
	for i, text := range strings.Split(cmp.Or(*syncSeeds, fmt.Sprint(rand.Uint64())), ",") {
		seed, err := strconv.ParseUint(text, 10, 64)
		lab.NoError(t, err)
		earlier := os.Getenv(lab.EarlierVariable)
		if i > 0 {
			earlier = ""
		}
		t.Run("seed "+text, func(t *testing.T) {
			t.Parallel()
			run(newSyncWorld(t, seed, earlier))
		})
	}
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
	log            string
	clockError     time.Duration
	held           map[text]bool   // was in its folder, and its person has not destroyed it
	secrets        map[string]bool // names of the ignored files that its person has saved, and has not destroyed
	open           []*openFile
	backups        []string        // directories with the copies "folder" and "home"
	seen           map[uint64]item // by inode: what its folder had at the last look

	repair   func() // ends the present fault; nil: there is none
	repairAt int    // the step for that
	onAt     int    // the step at which it is turned on again
	full     bool   // the folder's disk has no room for the person
	tight    bool   // that disk has room for the daemon's small files
	gone     bool   // the folder is away or was emptied, so nobody works here
	left     bool   // it has stopped syncing the folder
	outdated bool   // its data directory was restored, and it has not caught up with another device since
	joins    bool   // it has joined, and has not been up to date since
}

// isEarlier reports whether the machine runs an earlier version, which knows no modes and can't be trusted with ignored files.
func (m *machine) isEarlier() bool { return m.Binary != "" }

const machineDiskMiB = 512

func newSyncWorld(t *testing.T, seed uint64, earlier string) *syncWorld {
	w := &syncWorld{Rand: rand.New(rand.NewPCG(seed, 0)), t: t, count: map[string]int{}, expectations: newExpectations()}
	artifacts := t.ArtifactDir()
	for _, name := range []string{"ann", "bob", "nas"} {
		m := &machine{disk: lab.SmallDisk(t, "tmpfs", machineDiskMiB), homeDisk: lab.SmallDisk(t, "tmpfs", machineDiskMiB),
			held: map[text]bool{}, secrets: map[string]bool{}}
		m.syncDevice = newSyncDevice(t, name, lab.NewPeer(t, lab.FixedLoopback(t)...))
		m.folder, m.Home, m.ignored = filepath.Join(m.disk, "notes"), filepath.Join(m.homeDisk, "home"), secretPrefix
		m.log = filepath.Join(artifacts, name+".log")
		m.Env = append(m.Env, "P2PSHARE_LOG_FILE="+m.log)
		w.machines, w.devices = append(w.machines, m), append(w.devices, m.syncDevice)
	}
	w.machines[2].Binary = earlier
	t.Cleanup(func() {
		for _, m := range w.machines {
			if w.closeFiles(m); t.Failed() {
				exec.Command("cp", "-a", m.folder, filepath.Join(artifacts, m.name)).Run()
			}
		}
		os.WriteFile(filepath.Join(artifacts, "history"), w.history, 0o666)
	})
	w.filling = make([]byte, filmSize+4*lab.ChunkGroup)
	rand.NewChaCha8([32]byte{}).Read(w.filling)
	return w
}

func (w *syncWorld) beginFolder() {
	first := w.machines[0]
	w.makeDir(first, ".", pickOne(w.Rand, dirModes))
	for i := range 3 * archived {
		w.saveFile(first, fmt.Sprintf("%s/%d", []string{archive, "g", "h"}[i%3], i), w.pickSize(), func() {})
	}
	w.beginProject(first)
	joinDevices(w.devices...)
	awaitSameFolder(w.devices...)
	w.makeBackups()
	clear(w.precious)
	for i := 1; i < 12; i += 3 { // the backups are outdated from the start
		w.saveFile(first, fmt.Sprint("g/", i), w.pickSize(), func() {})
	}
	for _, m := range w.machines { // and ignore files have a conflict
		w.hideSecret(m, w.nameProject())
	}
	awaitSameFolder(w.devices...)
	w.checkQuietPhase()
}

func (w *syncWorld) run() {
	w.beginFolder()
	steps, round := testset.Count(0, 120, 10_000), testset.Count(0, 120, 1000)
	for w.step = 1; w.step <= steps && !w.t.Failed(); w.step++ {
		w.takeStep()
		if w.checkStep(); w.step%round == 0 && !w.t.Failed() {
			w.settleAndCheck()
		}
	}
	w.t.Logf("%d steps: %v", w.step-1, w.count)
}

func (w *syncWorld) takeStep() {
	for _, m := range w.machines {
		if m.repair != nil && w.step >= m.repairAt {
			w.endFault(m)
		}
		if m.daemon == nil && w.step >= m.onAt {
			w.startMachine(m)
		}
		w.closeDueFiles(m)
	}
	switch m, k := pickOne(w.Rand, w.machines), w.IntN(100); {
	case w.step%testset.Count(0, 9, 25) == 0:
		w.causeFault(m)
	case k < 2:
		lab.Pause(w.t.Context(), 600*time.Millisecond) // daemons wait for half a second without changes
	case k < 4:
		w.answerQuestion(m)
	case !m.gone:
		w.actAsPerson(m)
		lab.Pause(w.t.Context(), time.Duration(w.IntN(10))*time.Millisecond)
	}
}

// causeFault causes the next fault. Each kind has its turn, so that a short run has all of them.
func (w *syncWorld) causeFault(m *machine) {
	if len(w.faults) == 0 {
		w.faults = []func(*machine){w.killDaemon, w.killDaemon, w.killDaemon, w.killDaemon, w.leaveOff, w.moveClock, w.forgetDeletions,
			w.leaveFolder, w.fillDisks, w.saveTooLargeFile, w.removeDisk, w.emptyFolder, w.restoreBackup}
		w.Shuffle(len(w.faults), func(i, j int) { w.faults[i], w.faults[j] = w.faults[j], w.faults[i] })
	}
	w.faults[0](m)
	w.faults = w.faults[1:]
}

func (w *syncWorld) noteFault(m *machine, kind string, details ...any) {
	w.count[kind]++
	w.record(m, "FAULT %s %v", kind, details)
}

// beginFault ends the present fault of a machine, and begins one that lasts for some steps.
func (w *syncWorld) beginFault(m *machine, fault func() (repair func())) {
	w.endFault(m)
	m.repair, m.repairAt = fault(), w.step+w.IntN(testset.Count(0, 40, 200))
}

func (w *syncWorld) endFault(m *machine) {
	if repair := m.repair; repair != nil {
		m.repair = nil
		repair()
		m.full, m.tight, m.gone = false, false, false
		w.record(m, "is repaired")
	}
}

// settleAndCheck ends all faults, waits until the devices agree, and checks the rules. Open files and files that do not
// fit end last, because only in a folder that is otherwise at rest can they be told from other causes of waiting.
func (w *syncWorld) settleAndCheck() {
	for _, m := range w.machines {
		if !m.tight {
			w.endFault(m)
		}
		w.startMachine(m)
	}
	for _, m := range w.machines {
		w.checkSmallFileFits(m)
		w.endFault(m)
	}
	took := w.awaitAnswering(w.describeWork)
	took += w.awaitAnswering(w.describeMissingOpenFile)
	for _, m := range w.machines {
		w.closeFiles(m)
	}
	took += w.awaitAnswering(func() string { return describeDifference(w.devices...) })
	checkCalm(func() {
		m := pickOne(w.Rand, w.machines)
		m.turnOff(syscall.SIGTERM)
		w.startMachine(m)
		awaitSameFolder(w.devices...)
		lab.Pause(w.t.Context(), time.Duration(testset.Count(0, 1, 3))*time.Second)
	}, w.devices...)
	s := w.machines[0].readStatus()
	w.t.Logf("step %d: equal after %.1f s, with %d files and %d conflict copies", w.step, took.Seconds(), s.Files, s.Copies)
	if w.checkQuietPhase(); !w.t.Failed() {
		w.makeBackups()
	}
	w.unlucky, w.emptied = nil, false
}

// awaitAnswering waits until there is no complaint. Meanwhile people answer questions, and the checks of each step go on.
func (w *syncWorld) awaitAnswering(complaint func() string) time.Duration {
	w.t.Helper()
	return awaitNoComplaint(w.t, 300*time.Millisecond, func() string {
		for _, m := range w.machines {
			w.answerQuestion(m)
		}
		found := complaint()
		if w.checkStep(); w.t.Failed() {
			w.t.FailNow()
		}
		return found
	}, w.devices...)
}

// describeWork names a device that has something to do, or returns "".
func (w *syncWorld) describeWork() string {
	for _, m := range w.machines {
		if s := m.readStatus(); s.State != share.FollowCurrent && s.State != share.FollowWaiting {
			return m.name + " is not at rest while files are open"
		}
	}
	return ""
}

// record adds a line to the history.
func (w *syncWorld) record(m *machine, format string, args ...any) {
	w.history = fmt.Appendf(w.history, "%s step %d: %s %s\n", time.Now().Format("15:04:05.000"), w.step, m.name, fmt.Sprintf(format, args...))
}

// expectations are what people know about their texts.
type expectations struct {
	saved    map[[sha256.Size]byte]text
	alive    map[text]bool     // nobody has replaced or deleted it, so it must be in the folder
	precious map[text]bool     // nobody will replace or delete it before the next quiet phase
	agreed   map[text]int      // how often the folder had it in the last quiet phase
	moved    map[text]bool     // since then, a person has moved or copied it
	chmodded map[text]bool     // since then, a person has changed its mode, which outlasts a forgotten deletion
	restored map[text]bool     // since then, a backup has brought it to one device
	deleted  map[text]*machine // since then, it was replaced or deleted there, and nobody has asked to get it back
	dead     map[text]bool     // it was missing in a quiet phase, and must not come back
	brought  map[string]bool   // the paths that joining devices had since the last quiet phase
	rights   map[original]*rights
}

func newExpectations() expectations {
	return expectations{saved: map[[sha256.Size]byte]text{}, alive: map[text]bool{}, precious: map[text]bool{}, moved: map[text]bool{},
		chmodded: map[text]bool{}, restored: map[text]bool{}, deleted: map[text]*machine{}, dead: map[text]bool{}, brought: map[string]bool{}, rights: map[original]*rights{}}
}
