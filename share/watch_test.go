package share

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// watching is a running library with the changes of its watched shares.
type watching struct {
	*Library
	t       *testing.T
	changes chan Change
	stop    func()
}

func startWatching(t *testing.T, l *Library) *watching {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	w := &watching{Library: l, t: t, changes: make(chan Change, 1000)}
	ended := make(chan struct{}, 2)
	changes := l.Changes(ctx)
	go func() {
		for c := range changes {
			w.changes <- c
		}
		ended <- struct{}{}
	}()
	go func() {
		if err := l.Run(ctx); err != nil {
			t.Errorf("Run: %v", err)
		}
		ended <- struct{}{}
	}()
	w.stop = func() {
		cancel()
		<-ended
		<-ended
		w.stop = func() {}
	}
	t.Cleanup(func() { w.stop() })
	return w
}

// becomes waits until the share at path has the content that a new Add would find, and returns what was read
// and found meanwhile.
func (w *watching) becomes(path string, o AddOptions) (now report.Share, hashed, moved int64) {
	w.t.Helper()
	o.Watch = false
	want := addTo(w.t, openLibrary(w.t, Config{}), path, o)
	deadline := time.After(60 * time.Second)
	for {
		is, err := w.Lookup(path)
		if err == nil && is[0].ID == want.ID && is[0].Attrs == want.Attrs {
			for {
				select {
				case c := <-w.changes:
					hashed += c.Hashed
					moved += c.Moved
				default:
					return is[0], hashed, moved
				}
			}
		}
		select {
		case c := <-w.changes:
			if c.Err != nil {
				w.t.Logf("meanwhile: %v", c.Err)
			}
			hashed += c.Hashed
			moved += c.Moved
		case <-deadline:
			w.t.Fatalf("%s is shared as %v (%v), want %v", path, is, err, want.ID)
		}
	}
}

// settle waits until the written files are so old that the next change will change their times.
func settle() {
	for at := time.Now(); time.Since(at) < 2*disk.ClockTick; {
		runtime.Gosched()
	}
}

func (w *watching) scanned(path string) {
	w.t.Helper()
	deadline := time.Now().Add(30 * time.Second)
	for {
		if s, ok := w.Watching(path); ok && !s.Scanned.IsZero() {
			if runtime.GOOS == "linux" && (!s.Events || s.Problem != "") {
				w.t.Fatalf("Watching(%s) = %+v, want events", path, s)
			}
			return
		}
		if time.Now().After(deadline) {
			w.t.Fatalf("%s was not scanned", path)
		}
		runtime.Gosched()
	}
}

func TestWatchSeesANewLineInAnIgnoreFileAbove(t *testing.T) {
	t.Parallel()
	top := t.TempDir()
	dir := filepath.Join(top, "work", "docs")
	sharetest.WriteFile(t, top, disk.IgnoreFile, "*.key\n")
	sharetest.WriteFile(t, dir, "plan.txt", "plan")
	sharetest.WriteFile(t, dir, "tax.txt", "tax")

	o := AddOptions{Watch: true}
	w := startWatching(t, openLibrary(t, Config{}))
	addTo(t, w.Library, dir, o)
	w.scanned(dir)

	sharetest.WriteFile(t, top, disk.IgnoreFile, "*.key\ntax.txt\n")
	if now, _, _ := w.becomes(dir, o); now.Files != 1 {
		t.Errorf("the share has %d files, want 1", now.Files)
	}
}

// Many edits, moves and deletions at the same time. In the end, the share has the content of the disk, and
// files that were only moved were not read.
func TestWatchFollowsAStorm(t *testing.T) {
	testset.Long(t, "changes thousands of files")
	const files, storm, size = 1000, 500, 8 << 10
	dir := t.TempDir()
	random := rand.New(rand.NewPCG(8, 8))
	write := func(path string) {
		data := make([]byte, size)
		for i := 0; i < len(data); i += 8 {
			data[i] = byte(random.Uint32())
		}
		if err := os.WriteFile(path, data, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	var paths []string
	for i := range files {
		path := filepath.Join(dir, fmt.Sprintf("d%d/e%d/f%04d", i%10, i%3, i))
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		write(path)
		paths = append(paths, path)
	}
	settle()
	w := startWatching(t, openLibrary(t, Config{}))
	first := addTo(t, w.Library, dir, AddOptions{Watch: true})
	w.scanned(dir)
	before, _, err := w.catalog.ByPath(dir)
	if err != nil {
		t.Fatal(err)
	}

	edited := map[string]bool{} // by path: files that may be read
	renamed := func(from, to string) {
		if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.Rename(from, to); err != nil {
			t.Fatal(err)
		}
		if edited[from] {
			delete(edited, from)
			edited[to] = true
		}
	}
	edits := 0
	for n := range storm {
		i := random.IntN(len(paths))
		switch path := paths[i]; n % 5 {
		case 0, 1: // edit
			write(path)
			edited[path] = true
			edits++
		case 2: // move, some into new directories
			to := filepath.Join(dir, fmt.Sprintf("d%d/n%d/m%04d", random.IntN(12), random.IntN(4), n))
			renamed(path, to)
			paths[i] = to
		case 3: // save as editors do, by replacing the file
			tmp := filepath.Join(dir, fmt.Sprintf("tmp%d", n))
			write(tmp)
			renamed(tmp, path)
			edited[path] = true
			edits++
		case 4:
			if err := os.Remove(path); err != nil {
				t.Fatal(err)
			}
			delete(edited, path)
			paths = append(paths[:i], paths[i+1:]...)
		}
	}
	// A directory is moved with everything in it.
	renamed(filepath.Join(dir, "d3"), filepath.Join(dir, "moved", "d3"))

	now, hashed, moved := w.becomes(dir, AddOptions{})
	if now.ID == first.ID || now.Files != int64(len(paths)) {
		t.Errorf("Files = %d, want %d of another ID", now.Files, len(paths))
	}
	// Scans during the edits may read an edited file once more afterwards.
	if most := int64(2 * edits * size); hashed > most {
		t.Errorf("%d bytes were read for %d edits of %d bytes", hashed, edits, size)
	}
	if moved < storm/5-storm/50 {
		t.Errorf("%d files were found moved, want about %d and those of a directory", moved, storm/5)
	}
	after, _, err := w.catalog.ByPath(dir)
	if err != nil || after.Seq <= before.Seq || !after.Own || !after.Watched {
		t.Errorf("seq %d → %d, watched %v, %v: want a newer version", before.Seq, after.Seq, after.Watched, err)
	}
	t.Logf("%d edits: %d of %d bytes read, %d files found moved", edits, hashed, files*size, moved)
}

// readByProcess returns how many bytes this process has read, from files and everything else.
func readByProcess(t *testing.T) (n int64) {
	t.Helper()
	b, err := os.ReadFile("/proc/self/io")
	if err != nil {
		t.Skip("the system does not tell what was read: ", err)
	}
	if _, err := fmt.Sscanf(string(b), "rchar: %d", &n); err != nil {
		t.Fatal(err)
	}
	return n
}

// The kernel's counter confirms that moves alone read nothing.
func TestWatchReadsNothingThatWasMoved(t *testing.T) {
	testset.Slow(t)
	const files, size = 64, 1 << 20
	one := t.TempDir()
	for i := range files {
		sharetest.WriteFile(t, one, fmt.Sprintf("a/%d", i), strings.Repeat(fmt.Sprint(i, " "), size)[:size])
	}
	settle()
	w := startWatching(t, openLibrary(t, Config{}))
	addTo(t, w.Library, one, AddOptions{Watch: true})
	w.scanned(one)
	before := readByProcess(t)
	for i := range files {
		if err := os.MkdirAll(filepath.Join(one, "b", fmt.Sprint(i%7)), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.Rename(filepath.Join(one, "a", fmt.Sprint(i)), filepath.Join(one, "b", fmt.Sprint(i%7), fmt.Sprint(i))); err != nil {
			t.Fatal(err)
		}
	}
	for moved := int64(0); moved < files; {
		c := <-w.changes
		if c.Err != nil {
			t.Fatal(c.Err)
		}
		t.Logf("%d moved, %d bytes read", c.Moved, c.Hashed)
		moved += c.Moved + c.Hashed/size
	}
	if read := readByProcess(t) - before; read > files*size/16 {
		t.Errorf("%d bytes were read to follow moves of %d", read, files*size)
	}
	w.becomes(one, AddOptions{})
}

// A new file may look like a moved one, because inode numbers are reused and archives are unpacked with equal
// times. It must be read.
func TestWatchReadsWhatOnlyLooksMoved(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	old := time.Date(1980, 1, 1, 0, 0, 0, 0, time.UTC)
	write := func(name, data string) {
		path := sharetest.WriteFile(t, dir, name, data)
		if err := os.Chtimes(path, old, old); err != nil {
			t.Fatal(err)
		}
	}
	for i := range 20 {
		write(fmt.Sprint("a", i), fmt.Sprintf("old %04d", i))
	}
	settle()
	w := startWatching(t, openLibrary(t, Config{}))
	addTo(t, w.Library, dir, AddOptions{Watch: true})
	w.scanned(dir)
	for i := range 20 {
		if err := os.Remove(filepath.Join(dir, fmt.Sprint("a", i))); err != nil {
			t.Fatal(err)
		}
		write(fmt.Sprint("b", i), fmt.Sprintf("new %04d", i)) // of the same size, and probably with the same inode number
	}
	w.becomes(dir, AddOptions{})
}

// After a restart, a share is still watched, and the changes made meanwhile are found.
func TestWatchOutlivesARestart(t *testing.T) {
	t.Parallel()
	l := openLibrary(t, Config{})
	dir := t.TempDir()
	sharetest.WriteFile(t, dir, "a", "one")
	sharetest.WriteFile(t, dir, ".hidden", "not shared")
	sharetest.WriteFile(t, dir, "x.tmp", "not shared")
	o := AddOptions{Watch: true, Name: "tree", Exclude: []string{"*.tmp"}, Scope: report.Scope{Unlisted: true}}
	w := startWatching(t, l)
	addTo(t, l, dir, o)
	w.scanned(dir)
	w.stop()
	sharetest.WriteFile(t, dir, "sub/b", "two")
	sharetest.WriteFile(t, dir, "y.tmp", "not shared")

	w = startWatching(t, l)
	now, _, _ := w.becomes(dir, o)
	if now.Files != 2 || now.Name != "tree" || !now.Scope.Unlisted || !now.Watched {
		t.Errorf("after the restart: %+v", now)
	}
	w.stop()
	addTo(t, l, dir, AddOptions{}) // not watched any more
	w = startWatching(t, l)
	l.watcher.Reload()
	if _, ok := w.Watching(dir); ok {
		t.Error("it is watched still")
	}
}

// A single file is followed when programs save it in different ways, and when it is missing for a while.
func TestWatchFollowsAFile(t *testing.T) {
	t.Parallel() // it mostly waits
	dir := t.TempDir()
	path := sharetest.WriteFile(t, dir, "report", "one")
	w := startWatching(t, openLibrary(t, Config{}))
	addTo(t, w.Library, path, AddOptions{Watch: true})
	w.scanned(path)
	sharetest.WriteFile(t, dir, "report", "two, in place")
	w.becomes(path, AddOptions{})
	if err := osfile.Rename(sharetest.WriteFile(t, dir, "report.new", "three, renamed over it"), path); err != nil {
		t.Fatal(err)
	}
	w.becomes(path, AddOptions{})
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	for c := range w.changes {
		if errors.Is(c.Err, os.ErrNotExist) {
			break
		}
	}
	sharetest.WriteFile(t, dir, "report", "four, back again")
	w.becomes(path, AddOptions{})
}

// A share that was removed stays removed, whatever a running scan finds.
func TestRescanDoesNotBringBackWhatWasRemoved(t *testing.T) {
	t.Parallel()
	for step := range 2 { // during the walk that compares, and during the one that adds
		l := openLibrary(t, Config{})
		dir := t.TempDir()
		sharetest.WriteFile(t, dir, "a", "one")
		addTo(t, l, dir, AddOptions{Watch: true})
		sharetest.WriteFile(t, dir, "b", "two")
		entered := 0
		_, err := l.rescan(t.Context(), dir, func(string) {
			entered++
			if entered != step+1 {
				return
			}
			if _, err := l.Remove(t.Context(), dir); err != nil {
				t.Error(err)
			}
		})
		if !errors.Is(err, catalog.ErrReplaced) {
			t.Errorf("step %d: rescan = %v, want that it was replaced", step, err)
		}
		if _, err := l.Lookup(dir); !errors.Is(err, report.ErrNotShared) {
			t.Errorf("step %d: Lookup = %v, want it removed", step, err)
		}
	}
}

// A scan that finds nothing new publishes nothing.
func TestRescanLeavesWhatHasNotChanged(t *testing.T) {
	t.Parallel()
	l := openLibrary(t, Config{})
	dir := t.TempDir()
	sharetest.WriteFile(t, dir, "a", "one")
	settle()
	addTo(t, l, dir, AddOptions{Watch: true})
	addTo(t, l, sharetest.WriteFile(t, t.TempDir(), "x", "newer"), AddOptions{})
	before, _, _ := l.catalog.ByPath(dir)
	if got, err := l.rescan(t.Context(), dir, nil); err != nil || got.News {
		t.Errorf("rescan found news %v, %v", got.News, err)
	}
	after, _, _ := l.catalog.ByPath(dir)
	if after.Seq != before.Seq || after.Key != before.Key || !after.Added.Equal(before.Added) {
		t.Errorf("record %d of seq %d → %d of %d", before.Key, before.Seq, after.Key, after.Seq)
	}
}

// The table of inodes has only the files of watched shares.
func TestInodesGoWithTheirShare(t *testing.T) {
	t.Parallel()
	l := openLibrary(t, Config{})
	dir := t.TempDir()
	path := sharetest.WriteFile(t, dir, "a", "one")
	info, err := disk.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	count := func() int {
		found, err := l.catalog.ByInode(disk.IdentityOf(info))
		if err != nil {
			t.Fatal(err)
		}
		return len(found)
	}
	for _, step := range []struct {
		do   func()
		want int
	}{
		{func() { addTo(t, l, dir, AddOptions{}) }, 0},
		{func() { addTo(t, l, dir, AddOptions{Watch: true}) }, 1},
		{func() { addTo(t, l, dir, AddOptions{}) }, 0},
		{func() { addTo(t, l, dir, AddOptions{Watch: true}); l.Remove(t.Context(), dir) }, 0},
	} {
		step.do()
		if runtime.GOOS != "windows" && count() != step.want {
			t.Errorf("%d records of the inode, want %d", count(), step.want)
		}
	}
}
