package household

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// The parts of a troubledFolder with a special role.
const (
	innerDisk  = "photos"
	liveLog    = "work/session.log" // a program may rewrite it all night
	notesDB    = ".app/notes.db"    // has a write-ahead log
	ledgerDB   = "ledger.db"        // has no log on the disk, so half a transaction can't be undone
	ignoreFile = ".p2pignore"       // is p2pshare's own, and so in no pin
)

// A troubledFolder is a folder of which parts are busy, unreadable or not mounted. It knows its files from what its owner did,
// because the test can't read those parts either.
type troubledFolder struct {
	*world
	path     string
	files    snapshot // a database has its committed rows as its content, and no time
	rules    ignoreRules
	troubles map[string]func() // by the path; each function ends its trouble
	programs map[string]*databaseProgram

	disk      string // where the inner disk is always mounted, or "" if Ann has none
	isDiskNew bool   // no run has seen it, so that nobody could miss it
}

// ignoreRules are lines of the forms *.SUFFIX and /PATH.
type ignoreRules []string

func (r ignoreRules) covers(name string) bool {
	return slices.ContainsFunc(r, func(rule string) bool {
		suffix, isPattern := strings.CutPrefix(rule, "*")
		return (isPattern && strings.HasSuffix(name, suffix)) || isWithin("/"+name, rule)
	})
}

func (w *world) makeTroubledFolder(at string) *troubledFolder {
	f := &troubledFolder{world: w, path: at, files: snapshot{}, troubles: map[string]func(){}, programs: map[string]*databaseProgram{}}
	f.addDisk()
	for _, name := range []string{"diary.txt", ".env", "work/plan.odt", "private/tax.pdf", "private/draft.tmp", "photos/raw/first.jpg", liveLog} {
		f.save(name)
	}
	f.commitRow(notesDB)
	return f
}

func (f *troubledFolder) close() {
	for name := range f.troubles {
		f.endTrouble(name)
	}
	for _, p := range f.programs {
		p.crash()
	}
	f.removeDisk()
}

func (f *troubledFolder) locate(name string) string { return filepath.Join(f.path, name) }

// passDay ends some troubles, and then does some random things.
func (f *troubledFolder) passDay() {
	for _, name := range slices.Sorted(maps.Keys(f.troubles)) {
		if f.happens(0.4) {
			f.endTrouble(name)
		}
	}

	steps := []func(){
		f.saveAnyFile, f.saveAnyFile, f.saveAnyFile, f.deleteAnyFile, f.deleteAnyFolder, f.toggleRule, f.useNotes, f.useNotes,
		f.forbidFile, f.forbidFolder, f.lockFile, f.startLog, f.holdLedger, f.unmountDisk, f.replaceDisk,
	}
	for range f.random.IntN(7) {
		pick(f.world, steps)()
	}
}

// recordNight returns the folder as a run should find it.
func (f *troubledFolder) recordNight() *night {
	n := &night{began: time.Now(), files: map[string][]fileState{}, troubled: slices.Collect(maps.Keys(f.troubles)), rules: slices.Clone(f.rules)}
	for name, state := range f.files {
		if !f.rules.covers(name) {
			n.files[name] = []fileState{state}
		}
	}
	f.isDiskNew = false
	return n
}

// isFree reports whether no trouble is at, above or inside a path.
func (f *troubledFolder) isFree(name string) bool {
	for other := range f.troubles {
		if isWithin(name, other) || isWithin(other, name) {
			return false
		}
	}
	return f.disk != "" || !isWithin(name, innerDisk)
}

func (f *troubledFolder) beginTrouble(name, what string, end func()) {
	f.story.tell("%s %s", name, what)
	f.story.Counts["times that a part "+what]++
	f.troubles[name] = end
}

func (f *troubledFolder) endTrouble(name string) {
	if end := f.troubles[name]; end != nil {
		f.story.tell("%s can be read again", name)
		delete(f.troubles, name)
		end()
	}
}

func (f *troubledFolder) pickFolder() string {
	return pick(f.world, []string{"work", "work/old", "private", ".git", ".git/objects", "photos/raw"})
}

// pickFile returns the path of a document, which may not exist yet.
func (f *troubledFolder) pickFile() string {
	folder := pick(f.world, []string{"", innerDisk, f.pickFolder(), f.pickFolder()})
	return path.Join(folder, pick(f.world, []string{"diary.txt", ".env", "draft.tmp", "annual report.pdf"}))
}

func (f *troubledFolder) save(name string) {
	f.story.tell("Ann saves %s", name)
	f.writeDocument(f.locate(name), pick(f.world, []int{10, 1000, 1000, 300_000}))
	f.noteFile(name)
}

func (f *troubledFolder) noteFile(name string) {
	data, err := os.ReadFile(f.locate(name))
	info, errStat := os.Stat(f.locate(name))
	f.must(errors.Join(err, errStat))
	f.files[name] = fileState{content(data), info.Mode(), info.ModTime().Unix()}
}

func (f *troubledFolder) saveAnyFile() {
	if name := f.pickFile(); f.isFree(name) {
		f.save(name)
	}
}

// deleteAnyFile prefers a file that can't be read. The folder never becomes empty, because .env stays.
func (f *troubledFolder) deleteAnyFile() {
	name := pick(f.world, append(slices.Sorted(maps.Keys(f.troubles)), pick(f.world, f.files.sortedPaths())))
	if _, isFile := f.files[name]; !isFile || name == ".env" || path.Ext(name) == ".db" {
		return
	}

	f.endTrouble(name)
	if f.isFree(name) {
		f.deletePath(name)
	}
}

func (f *troubledFolder) deleteAnyFolder() {
	name := f.pickFolder()
	f.endTrouble(name)
	if f.isFree(name) {
		f.deletePath(name)
	}
}

func (f *troubledFolder) deletePath(root string) {
	f.story.tell("Ann deletes %s", root)
	f.must(os.RemoveAll(f.locate(root)))
	maps.DeleteFunc(f.files, func(name string, _ fileState) bool { return isWithin(name, root) })
}

func (f *troubledFolder) toggleRule() {
	rule := pick(f.world, []string{"*.tmp", "*.pdf", "/private", "/photos/raw", "/" + ledgerDB})
	if i := slices.Index(f.rules, rule); i >= 0 {
		f.rules = slices.Delete(f.rules, i, i+1)
	} else {
		f.rules = append(f.rules, rule)
	}

	f.story.tell("%s has %q", ignoreFile, f.rules)
	file := f.locate(ignoreFile)
	f.must(errors.Join(os.WriteFile(file, []byte(strings.Join(f.rules, "\n")+"\n"), 0o600), os.Chtimes(file, time.Now(), time.Now())))
}

// prepareFile returns a document for a trouble, which Ann may just have saved, or "".
func (f *troubledFolder) prepareFile() string {
	name := pick(f.world, []string{f.pickFile(), "diary.txt", "work/plan.odt"})
	if !f.isFree(name) {
		return ""
	}
	if _, exists := f.files[name]; !exists || f.happens(0.7) {
		f.save(name)
	}
	return name
}

func (f *troubledFolder) forbidFile() {
	if name := f.prepareFile(); name != "" {
		f.forbid(name, 0)
	}
}

// forbidFolder makes a folder unreadable. With one of the modes, its names can still be listed.
func (f *troubledFolder) forbidFolder() {
	if name := f.pickFolder(); f.isFree(name) {
		f.save(path.Join(name, path.Base(f.pickFile())))
		f.forbid(name, pick(f.world, []fs.FileMode{0, 0, 0o600}))
	}
}

func (f *troubledFolder) forbid(name string, mode fs.FileMode) {
	info, err := os.Stat(f.locate(name))
	f.must(errors.Join(err, os.Chmod(f.locate(name), mode)))
	f.beginTrouble(name, fmt.Sprintf("has the mode %03o", mode), func() { f.must(os.Chmod(f.locate(name), info.Mode())) })
}

// lockFile takes the kind of lock that also counts within this process.
func (f *troubledFolder) lockFile() {
	name := f.prepareFile()
	if name == "" {
		return
	}

	file, err := os.OpenFile(f.locate(name), os.O_RDWR, 0)
	f.must(err)
	f.must(unix.FcntlFlock(file.Fd(), unix.F_OFD_SETLK, &unix.Flock_t{Type: unix.F_WRLCK}))
	f.beginTrouble(name, "is open and locked", func() { f.must(file.Close()) })
}

func (f *troubledFolder) startLog() {
	if f.isFree(liveLog) {
		f.save(liveLog)
		f.beginTrouble(liveLog, "keeps changing", func() {})
	}
}

// keepWriting rewrites the log, if that is in trouble, until stop is called. Meanwhile the night may be checked: the writer runs only
// when the virtual time advances.
func (f *troubledFolder) keepWriting(n *night) (stop func()) {
	if f.troubles[liveLog] == nil {
		return func() {}
	}
	file, err := os.OpenFile(f.locate(liveLog), os.O_WRONLY|os.O_TRUNC, 0)
	f.must(err)

	state := f.files[liveLog]
	write := func() {
		state.content = content(time.Now().Format(time.StampMilli))
		state.modified = time.Now().Unix()
		_, err := file.WriteAt([]byte(state.content), 0)
		if err := errors.Join(err, os.Chtimes(file.Name(), time.Now(), time.Now())); err != nil {
			f.t.Error(err)
		}
		n.files[liveLog] = append(n.files[liveLog], state)
	}
	write()

	stopped := make(chan struct{})
	go func() {
		for ticks := time.Tick(250 * time.Millisecond); ; {
			select {
			case <-ticks:
				write()
			case stopped <- struct{}{}:
				return
			}
		}
	}()
	return func() {
		<-stopped
		f.must(file.Close())
		f.noteFile(liveLog)
	}
}

func (f *troubledFolder) addDisk() {
	disk, err := os.MkdirTemp(f.dir, "disk")
	f.must(errors.Join(err, unix.Mount("disk", disk, "tmpfs", 0, "mode=755"), os.MkdirAll(f.locate(innerDisk), 0o755)))
	f.disk = disk
	f.isDiskNew = true
	f.mountDisk()
}

func (f *troubledFolder) mountDisk() {
	f.must(unix.Mount(f.disk, f.locate(innerDisk), "", unix.MS_BIND, ""))
}

func (f *troubledFolder) unmountDisk() {
	if f.isFree(innerDisk) && !f.isDiskNew {
		f.save(path.Join(innerDisk, path.Base(f.pickFile())))
		f.must(unix.Unmount(f.locate(innerDisk), unix.MNT_DETACH))
		f.beginTrouble(innerDisk, "is not mounted", f.mountDisk)
	}
}

// replaceDisk sometimes gives up the disk, and deletes its mount point. Its next call brings a new one.
func (f *troubledFolder) replaceDisk() {
	if f.disk == "" {
		f.story.tell("Ann mounts a new disk")
		f.addDisk()
		return
	}
	if f.happens(0.3) {
		f.endTrouble(innerDisk)
		if f.isFree(innerDisk) {
			f.removeDisk()
		}
	}
}

func (f *troubledFolder) removeDisk() {
	if f.disk != "" {
		f.must(errors.Join(unix.Unmount(f.locate(innerDisk), unix.MNT_DETACH), unix.Unmount(f.disk, unix.MNT_DETACH)))
		f.disk = ""
		f.deletePath(innerDisk)
	}
}

// useNotes commits a row, which stays in the log unless the program then ends well. None of this is a trouble.
func (f *troubledFolder) useNotes() {
	p := f.commitRow(notesDB)
	if p == nil {
		return
	}

	if f.happens(0.4) {
		f.story.tell("a transaction in %s stays open", notesDB)
		f.must(p.run(halfTransaction))
		p.isInTransaction = true
	}
	if f.happens(0.4) {
		f.story.tell("the program of %s ends or crashes", notesDB)
		pick(f.world, []func(){p.quit, p.crash})()
		delete(f.programs, notesDB)
	}
}

func (f *troubledFolder) holdLedger() {
	if !f.isFree(ledgerDB) {
		return
	}
	if p := f.commitRow(ledgerDB); p != nil && f.happens(0.7) {
		f.must(p.run(halfTransaction))
		f.beginTrouble(ledgerDB, "has half a transaction", func() { f.must(p.run("ROLLBACK;")) })
	}
}

// halfTransaction is too large for the cache, so that SQLite writes it to the disk before the commit.
const halfTransaction = "BEGIN; UPDATE note SET n = -n; INSERT INTO note SELECT 0, randomblob(1000) FROM generate_series(1, 40);"

// commitRow returns the program that has the database open, or nil if sqlite3 is not installed.
func (f *troubledFolder) commitRow(name string) *databaseProgram {
	if _, err := exec.LookPath("sqlite3"); err != nil {
		return nil
	}

	p := f.programs[name]
	if p == nil {
		p = f.startDatabaseProgram(f.locate(name))
		f.programs[name] = p
		mode := map[string]string{notesDB: "wal", ledgerDB: "memory"}[name]
		f.must(p.run("PRAGMA cache_size=2; PRAGMA journal_mode=" + mode + "; CREATE TABLE IF NOT EXISTS note(n, data);"))
		f.must(os.Chmod(f.locate(name), 0o600))
	}
	if p.isInTransaction {
		f.must(p.run("ROLLBACK;"))
		p.isInTransaction = false
	}

	f.versions++
	f.story.tell("Ann commits row %d to %s", f.versions, name)
	f.must(p.run(fmt.Sprintf("INSERT INTO note VALUES(%d, zeroblob(1000));", f.versions)))
	f.files[name] = fileState{content: f.files[name].content + content(fmt.Sprintln(f.versions)), mode: 0o600}
	return p
}

// A databaseProgram is a running sqlite3. It needs no goroutine, which would stop the virtual time.
type databaseProgram struct {
	cmd             *exec.Cmd
	in              io.WriteCloser
	out             *bufio.Reader
	isInTransaction bool
}

func (w *world) startDatabaseProgram(database string) *databaseProgram {
	cmd := exec.Command("sqlite3", "-batch", "-bail", "-init", os.DevNull, database)
	in, errIn := cmd.StdinPipe()
	out, errOut := cmd.StdoutPipe()
	cmd.Stderr = cmd.Stdout
	w.must(errors.Join(errIn, errOut, os.MkdirAll(filepath.Dir(database), 0o755), cmd.Start()))
	return &databaseProgram{cmd: cmd, in: in, out: bufio.NewReader(out)}
}

func (p *databaseProgram) run(sql string) error {
	fmt.Fprintf(p.in, "%s\nSELECT 'done';\n", sql) // if the program has ended, reading fails

	for said := ""; !strings.HasSuffix(said, "done\n"); {
		line, err := p.out.ReadString('\n')
		if said += line; err != nil {
			return fmt.Errorf("sqlite3 has ended with %q", said)
		}
	}
	return nil
}

func (p *databaseProgram) quit() {
	p.in.Close()
	p.cmd.Wait() // run has reported all errors
}

func (p *databaseProgram) crash() {
	p.cmd.Process.Kill()
	p.quit()
}

// takeSnapshotWithRows is takeSnapshot, but describes a database as a troubledFolder does. A damaged one has its errors as well.
func takeSnapshotWithRows(folder string) snapshot {
	found := takeSnapshot(folder)
	for name, state := range found {
		if path.Ext(name) == ".db" {
			const query = "PRAGMA integrity_check; SELECT n FROM note"
			out, _ := exec.Command("sqlite3", "-batch", "-init", os.DevNull, filepath.Join(folder, name), query).CombinedOutput()
			found[name] = fileState{content: content(strings.TrimPrefix(string(out), "ok\n")), mode: state.mode}
		}
	}
	return found
}
