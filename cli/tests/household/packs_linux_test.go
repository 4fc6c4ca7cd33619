package household

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// TestEncryptedVersions pins a changing folder whose encrypted versions share their packs, while devices are killed, damaged and
// lost. Each version that is listed with a copy must restore what the folder had.
func TestEncryptedVersions(t *testing.T) {
	testset.Slow(t)
	testHistories(t, runVault, testset.Count(1, 3, 400))
}

const (
	// mailboxSize gives one file about six parts, in bytes.
	mailboxSize = 2500 << 10
	// smallGrowthMax is what the edit of one document may add to a store, in MiB.
	smallGrowthMax = 0.25
)

// A vault is the history of Ann's encrypted folder Documents. The NAS has the only vote. Rita is sometimes a reader.
type vault struct {
	*family
	ann, rita *device
	spare     *device // restores with the recovery phrase alone
	storers   []*device

	pinName    string // as the members see it
	isRepeated bool   // Ann's daemon pins the folder each night
	ritaReads  bool

	states   []vaultState          // oldest first
	versions map[string]vaultState // by the IDs that have been listed
}

// A vaultState is what a version must have that was pinned from a certain time on.
type vaultState struct {
	since     time.Time
	files     snapshot
	ritaReads bool
}

// vaultNights lists what may happen in a night. Each history has all of them, as far as its nights suffice.
var vaultNights = []func(*vault){
	(*vault).pinWhileMembersSleep,
	(*vault).pinWhileMembersSleep,
	(*vault).pinWhileMembersSleep,
	(*vault).disturbPin,
	(*vault).disturbPin,
	(*vault).disturbPin,
	(*vault).measureSmallEdit,
	(*vault).unpinEarlier,
	(*vault).goBack,
	(*vault).changeReaders,
	(*vault).changeReaders,
	(*vault).damageStore,
	(*vault).loseMember,
	(*vault).loseRecords,
	(*vault).loseLaptop,
}

// runVault has one, two or three members that store copies. With one, a damage or a loss takes the only copy.
func runVault(t *testing.T, seed uint64) *Story {
	w := newWorld(t, seed)
	defer w.switchOffAll()
	w.moveTo(time.UTC)

	v := &vault{family: w.foundFamily("--no-store"), isRepeated: seed%2 == 0, versions: map[string]vaultState{}}
	for range 1 + seed%3 {
		v.storers = append(v.storers, v.addServer("storage"))
	}
	v.ann = v.addLaptop("ann", "")
	v.rita = v.addLaptop("rita", "")
	v.spare = v.addDevice("spare", v.home)
	v.pinFirst()

	began := time.Now()
	count := testset.Count(9, 30, 60)
	nights := slices.Repeat(vaultNights, 1+(count-1)/len(vaultNights))
	v.random.Shuffle(len(nights), func(i, j int) { nights[i], nights[j] = nights[j], nights[i] })
	for n, passNight := range nights[:count] {
		if len(v.story.Faults) > 0 {
			return v.story
		}
		for _, d := range v.devices {
			d.switchOff()
		}
		time.Sleep(time.Until(began.Add(time.Duration(n+1) * (day + time.Hour))))
		v.story.beginChapter(fmt.Sprint("night ", n+1))

		for range v.random.IntN(4) {
			v.changeFolder()
		}
		passNight(v)
		if rows := v.listCopied(); len(rows) > 0 {
			v.checkVersion(pick(w, rows))
		}
	}

	v.restoreKeptVersions()
	return v.story
}

func (v *vault) pathOf(name string) string { return filepath.Join(v.ann.dir, "Documents", name) }

func (v *vault) pinFirst() {
	v.writeDocument(v.pathOf("mailbox"), mailboxSize)
	for range 30 { // enough for several leaves
		v.writeDocument(v.pathOf(v.nameNewDocument()), documentSize/4)
	}
	v.recordState()
	v.pinAnew()

	for _, pin := range pinPattern.FindAllStringSubmatch(v.arrange(v.nas, "pins"), -1) {
		v.pinName = pin[2]
	}
	v.checkNewest()
}

// pinAnew is the first pin of a laptop.
func (v *vault) pinAnew() {
	flags := []string{"--name", "Documents", "--recovery-file", "../paper", "--reader", v.nameReader()}
	if v.isRepeated {
		flags = append(flags, "--every", "1d")
	}
	for _, line := range findAll(grantPattern, v.pin(flags...).screen.String()) {
		v.arrange(v.nas, strings.Fields(line)...)
	}
}

func (v *vault) nameReader() string {
	if v.ritaReads {
		return v.rita.id
	}
	return "none"
}

// changeFolder makes one change.
func (v *vault) changeFolder() {
	files := takeSnapshot(v.pathOf(""))
	name := pick(v.world, files.sortedPaths())
	if v.happens(0.4) {
		name = files.findLargest()
	}
	text := string(files[name].content)
	at := v.random.IntN(len(text))

	switch choice := v.random.IntN(6); {
	case choice == 0:
		v.story.tell("ann overwrites a place in %s", name)
		v.saveFile(v.ann, "Documents/"+name, text[:at]+"edited"+text[min(at+6, len(text)):])
	case choice == 1:
		v.story.tell("ann inserts into %s", name)
		v.saveFile(v.ann, "Documents/"+name, text[:at]+"inserted"+text[at:])
	case choice == 2:
		renamed := fmt.Sprint("renamed", len(v.states))
		v.story.tell("ann renames %s to %s", name, renamed)
		v.must(os.Rename(v.pathOf(name), v.pathOf(renamed)))
	case choice == 3 && name != files.findLargest():
		v.story.tell("ann deletes %s", name)
		v.must(os.Remove(v.pathOf(name)))
	default:
		v.addDocument()
	}
	v.recordState()
}

func (s snapshot) findLargest() string {
	return slices.MaxFunc(s.sortedPaths(), func(a, b string) int { return len(s[a].content) - len(s[b].content) })
}

func (v *vault) addDocument() {
	name := v.nameNewDocument()
	v.story.tell("ann saves %s", name)
	v.writeDocument(v.pathOf(name), documentSize)
}

// recordState lets time pass, so that the date of a version tells its state.
func (v *vault) recordState() {
	time.Sleep(2 * time.Second)
	v.states = append(v.states, vaultState{time.Now(), takeSnapshot(v.pathOf("")), v.ritaReads})
	time.Sleep(2 * time.Second)
}

// switchOn starts the NAS, some members and Ann's laptop, and waits for the daemon's own run.
func (v *vault) switchOn(members []*device) {
	for _, d := range slices.Concat([]*device{v.nas}, members, []*device{v.ann}) {
		v.wake(d)
	}
	time.Sleep(settleTime)
	if v.isRepeated {
		time.Sleep(runTime)
	}
}

func (v *vault) beginPin(flags ...string) *command {
	return v.begin(v.ann, strings.NewReader(""), append([]string{"pin", "Documents", "--sealed", "--replace"}, flags...)...)
}

// pin must end with a copy on each member, unless a flag asks for fewer.
func (v *vault) pin(flags ...string) *command {
	c := v.beginPin(append(flags, "--replicas", strconv.Itoa(len(v.storers)))...)
	v.await(c)
	if c.isRunning() || c.exit != exitDone {
		v.story.fail(commandFails, c, "%s fails", c)
	}
	return c
}

// pinWithAll checks that one pin is enough when all members are back.
func (v *vault) pinWithAll(flags ...string) {
	v.switchOn(v.storers)
	v.pin(flags...)
	v.checkNewest()
}

func (v *vault) pinWhileMembersSleep() {
	awake := []*device{pick(v.world, v.storers)}
	v.story.tell("only %s is on", awake[0].name)
	v.switchOn(awake)
	if !v.isRepeated || v.happens(0.3) {
		v.pin("--copies", "1")
	}
	v.checkNewest()
}

// disturbPin kills a device or cuts it off during a pin. Half of the time, the next night has to deal with the rest.
func (v *vault) disturbPin() {
	v.switchOn(v.storers)
	v.addDocument()
	v.changeFolder()
	v.arrange(v.ann, "limits", "--max-up", pick(v.world, []string{uploadLimit, "500K"}))

	c := v.beginPin()
	v.waitAMoment()
	if c.isRunning() {
		v.story.Counts["pins that were disturbed"]++
	}
	victim := pick(v.world, []*device{v.ann, v.ann, v.nas, pick(v.world, v.storers)})
	switch v.random.IntN(4) {
	case 0:
		v.story.tell("the connections of %s break", victim.name)
		victim.machine.ResetConnections()
	case 1:
		v.story.tell("%s is cut off for 20 s", victim.name)
		victim.machine.Silence(20 * time.Second)
	default:
		v.story.tell("%s is killed", victim.name)
		v.loseDevice(victim)
	}
	time.Sleep(30 * time.Second)
	v.ann.switchOff()

	if v.happens(0.5) {
		v.pinWithAll()
	}
	v.wake(v.nas)
	time.Sleep(settleTime)
}

func (v *vault) measureSmallEdit() { v.measureEdits(func() {}) }

// measureEdits takes the smaller of two edits, because one may also replace a pack that is mostly dead.
func (v *vault) measureEdits(beforePin func()) {
	v.pinWithAll()
	store := filepath.Join(pick(v.world, v.storers).getenv("P2PSHARE_HOME"), "store")

	var growths []float64
	var c *command
	for range 2 {
		before := v.measureDisk(store)
		v.writeDocument(v.pathOf("diary"), documentSize)
		v.recordState()
		beforePin()
		c = v.pin()
		growths = append(growths, v.measureDisk(store)-before)
	}

	v.story.Counts["small edits that were measured"]++
	if slices.Min(growths) > smallGrowthMax {
		v.story.fail(editCostsMuch, c, "two edits of a small file add %.2f MiB to a store", growths)
	}
}

// pickEarlier returns a version with a copy that this laptop has pinned, and that is neither the first nor the current one.
func (v *vault) pickEarlier() (_ versionRow, found bool) {
	v.listCopied()
	all := v.listName(v.ann, "Documents")
	rows := slices.DeleteFunc(slices.Clone(all.rows), func(r versionRow) bool {
		return r.By != v.ann.id || r.First || r.Leaving || len(r.Copies) == 0 || r.ID == all.findCurrent().ID
	})
	if len(rows) == 0 {
		return versionRow{}, false
	}
	return pick(v.world, rows), true
}

func (v *vault) unpinEarlier() {
	v.pinWithAll()
	if row, found := v.pickEarlier(); found {
		v.story.tell("the admin unpins %s", row)
		v.arrange(v.nas, "unpin", v.pinName+"#"+strings.TrimPrefix(row.ID, "b3:")[:8]) // only an admin may
		v.story.Counts["versions that were unpinned"]++
		time.Sleep(cleaningTime)
		v.checkNewest()
	}
}

func (v *vault) goBack() {
	v.pinWithAll()
	row, found := v.pickEarlier()
	if !found {
		return
	}

	v.story.tell("ann goes back to %s", row)
	v.arrange(v.ann, "pin", row.What, "--replace", "--wait")
	v.story.Counts["ways back"]++
	v.checkRestore(v.versions[row.ID].files)

	v.addDocument() // a daemon leaves that version current until the folder changes
	v.recordState()
}

// changeReaders adds Rita, or removes her. She knows the keys of the earlier packs, so all must then be encrypted again.
func (v *vault) changeReaders() {
	v.switchOn(v.storers)
	store := filepath.Join(v.storers[0].getenv("P2PSHARE_HOME"), "store")
	before := v.measureDisk(store)

	v.ritaReads = !v.ritaReads
	v.addDocument()
	v.recordState()
	c := v.pin("--reader", v.nameReader())
	if growth := v.measureDisk(store) - before; !v.ritaReads && growth < mailboxSize>>20 {
		v.story.fail(leakToOtherPeople, c, "the version without rita adds only %.2f MiB, so it has her packs", growth)
	}

	v.checkNewest()
	v.checkReader()
}

// checkReader lets Rita try the name, and each version.
func (v *vault) checkReader() {
	v.wake(v.rita)
	time.Sleep(settleTime)
	c, got := v.restore(v.rita, "get", "@family/Documents")
	switch hasFolder := got.equals(takeSnapshot(v.pathOf(""))); {
	case v.ritaReads && !hasFolder:
		v.story.fail(promiseBroken, c, "a reader does not get the folder")
	case !v.ritaReads && hasFolder:
		v.story.fail(leakToOtherPeople, c, "a removed reader gets the folder")
	}

	listed := v.listName(v.rita, v.pinName)
	for _, row := range listed.rows {
		if !v.findState(row).ritaReads {
			v.story.Counts["versions that are closed to a former reader"]++
			if row.Sealed != nil {
				v.story.fail(leakToOtherPeople, listed.command, "rita opens %s, of which she is no reader", row)
			}
		}
	}
}

// damageStore deletes or changes a file of a member, who then verifies the store. Until that, no screen can know of the damage.
func (v *vault) damageStore() {
	member := pick(v.world, v.storers)
	var stored []string
	v.must(filepath.WalkDir(filepath.Join(member.getenv("P2PSHARE_HOME"), "store"), func(path string, e fs.DirEntry, err error) error {
		if info, _ := os.Lstat(path); err == nil && e.Type().IsRegular() && info.Size() >= 4<<10 {
			stored = append(stored, path)
		}
		return err
	}))

	for range min(len(stored), 1+v.random.IntN(3)) {
		v.damageFile(member, pick(v.world, stored))
	}
	v.switchOn(v.storers)
	v.runUnattended(member, "verify")
	v.pinWithAll()
}

func (v *vault) damageFile(member *device, path string) {
	data, err := os.ReadFile(path)
	if err != nil { // it was picked twice
		return
	}
	v.story.Counts["stored files that were damaged"]++

	if v.happens(0.5) {
		v.story.tell("%s loses a file of %d bytes", member.name, len(data))
		v.must(os.Remove(path))
		return
	}
	v.story.tell("a bit flips on %s, in a file of %d bytes", member.name, len(data))
	data[v.random.IntN(len(data))] ^= 1
	v.must(os.Chmod(path, 0o600))
	v.must(os.WriteFile(path, data, 0o600))
}

func (v *vault) loseMember() {
	i := v.random.IntN(len(v.storers))
	v.story.tell("%s is lost", v.storers[i].name)
	v.wake(v.nas)
	v.arrange(v.nas, "group", "remove", v.storers[i].id, "--force")
	v.storers[i] = v.addServer("storage")
	v.pinWithAll()
}

func (v *vault) loseRecords() {
	v.deleteRecords()
	v.measureEdits(v.deleteRecords)
}

func (v *vault) deleteRecords() {
	records, err := filepath.Glob(filepath.Join(v.ann.getenv("P2PSHARE_HOME"), "sealed", "*", "known-*"))
	v.must(err)
	for _, path := range records {
		v.story.tell("ann's laptop loses its record of the last version")
		v.story.Counts["records that were lost"]++
		v.must(os.Remove(path))
	}
}

// loseLaptop restores the folder on a new laptop, which then goes on with the pin.
func (v *vault) loseLaptop() {
	v.pinWithAll()
	v.story.tell("%s is lost", v.ann.name)
	v.loseDevice(v.ann)
	v.arrange(v.nas, "group", "remove", v.ann.id, "--force")

	v.ann = v.addDevice(fmt.Sprint("ann", len(v.devices)), v.home)
	v.must(os.Chdir(v.ann.dir))
	v.arrange(v.ann, "group", "restore", "--sealed", "--key", "../paper")
	v.wake(v.ann)
	v.readID(v.ann)
	v.arrange(v.ann, v.inviteAs("writer")...)

	v.changeFolder()
	v.pinAnew()
	v.checkNewest()
}

// listCopied returns the versions of which a member that is online has a copy.
func (v *vault) listCopied() []versionRow {
	rows := v.listName(v.nas, v.pinName).rows
	for _, row := range slices.Backward(rows) {
		v.versions[row.ID] = v.findState(row)
	}
	return slices.DeleteFunc(rows, func(r versionRow) bool { return len(r.Copies) == 0 || r.Leaving })
}

// findState knows a version by its ID, because it gets a new date when Ann goes back to it.
func (v *vault) findState(row versionRow) vaultState {
	if s, isKnown := v.versions[row.ID]; isKnown {
		return s
	}
	later := slices.IndexFunc(v.states, func(s vaultState) bool { return s.since.After(row.Date) })
	if later < 0 {
		later = len(v.states)
	}
	return v.states[later-1]
}

func (v *vault) checkNewest() {
	v.listCopied()
	v.checkRestore(takeSnapshot(v.pathOf("")))
}

func (v *vault) checkVersion(row versionRow) {
	v.story.Counts["kept versions that were restored"]++
	v.checkRestore(v.versions[row.ID].files, "--at", row.Date.Format(time.RFC3339Nano))
}

func (v *vault) checkRestore(want snapshot, flags ...string) {
	v.spare.machine.Plug(v.home.wires, v.spare.host)
	c, got := v.restore(v.spare, append([]string{"group", "restore", "--sealed", "--key", "../paper"}, flags...)...)
	if !got.equals(want) { // the exit code also counts second names, whose holders may be off
		v.story.fail(versionBroken, c, "%s brings %.300s, want %.300s", c, got.describeBeside(want), want.describeBeside(got))
	}
}

func (v *vault) restore(d *device, args ...string) (*command, snapshot) {
	c, folders := v.download(d, args...)
	got := snapshot{}
	for _, folder := range folders {
		if filepath.Base(folder) == "Documents" { // the last version of a lost laptop stays under a second name
			got = takeSnapshot(folder)
		}
		v.must(os.RemoveAll(folder)) // the next restore must not copy from it
	}
	return c, got
}

// restoreKeptVersions lets the members delete what they have thinned out, and restores all the rest without Ann's laptop.
func (v *vault) restoreKeptVersions() {
	v.story.beginChapter("the end")
	v.pinWithAll()
	v.checkReader()
	v.loseDevice(v.ann)
	time.Sleep(cleaningTime)

	kept := v.listCopied()
	for _, row := range kept {
		v.checkVersion(row)
	}
	v.story.Counts["versions that have gone"] += len(v.versions) - len(kept)
}
