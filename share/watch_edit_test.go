package share

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// Programs for music and photos edit a file in place, restore its time, and rename it. Then it looks as if it
// was only moved.
func TestWatchSeesAnEditBehindAMove(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for i := range 4 {
		sharetest.WriteFile(t, dir, fmt.Sprint("track", i), fmt.Sprintf("title OLD %d", i))
	}
	settle()
	w := startWatching(t, openLibrary(t, Config{}))
	addTo(t, w.Library, dir, AddOptions{Watch: true})
	w.scanned(dir)
	edit := func(from, between, to string) {
		t.Helper()
		path := func(name string) string { return filepath.Join(dir, name) }
		info, err := os.Stat(path(from))
		if err != nil {
			t.Fatal(err)
		}
		if err := os.Rename(path(from), path(between)); err != nil {
			t.Fatal(err)
		}
		f, err := os.OpenFile(path(between), os.O_WRONLY, 0)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := f.WriteAt([]byte("title NEW"), 0); err != nil {
			t.Fatal(err)
		}
		f.Close()
		if err := os.Chtimes(path(between), info.ModTime(), info.ModTime()); err != nil {
			t.Fatal(err)
		}
		if err := os.Rename(path(between), path(to)); err != nil {
			t.Fatal(err)
		}
	}
	edit("track0", "track0", "Song 0")
	edit("track1", "Song 1", "Song 1")
	edit("track2", "track2.tmp", "Song 2")
	w.becomes(dir, AddOptions{})
	w.stop()
	edit("track3", "track3", "Song 3") // while the share is not watched
	w = startWatching(t, w.Library)
	w.becomes(dir, AddOptions{})
}

// TestWatchFollowsARenamedDirectory: edits below a directory are noticed at once, even after it was renamed
// or exchanged with another one.
func TestWatchFollowsARenamedDirectory(t *testing.T) {
	t.Parallel() // it mostly waits
	dir := t.TempDir()
	sharetest.MakeFiles(t, dir, "draft/part/text", "old/part/text", "new/part/text")
	w := startWatching(t, openLibrary(t, Config{}))
	addTo(t, w.Library, dir, AddOptions{Watch: true})
	w.scanned(dir)
	rename := func(pairs ...[2]string) {
		t.Helper()
		last, _ := w.Watching(dir)
		for _, pair := range pairs {
			if err := os.Rename(filepath.Join(dir, pair[0]), filepath.Join(dir, pair[1])); err != nil {
				t.Fatal(err)
			}
		}
		w.becomes(dir, AddOptions{})
		for is := last; !is.Scanned.After(last.Scanned); { // until the scan has ended too
			is, _ = w.Watching(dir)
			runtime.Gosched()
		}
	}
	rename([2]string{"draft", "report"})
	sharetest.WriteFile(t, dir, "report/part/text", "edited")
	w.becomes(dir, AddOptions{})
	rename([2]string{"old", "between"}, [2]string{"new", "old"}, [2]string{"between", "new"})
	for i, name := range []string{"old", "new"} {
		sharetest.WriteFile(t, dir, name+"/part/text", fmt.Sprint("edited, too: ", i))
		w.becomes(dir, AddOptions{})
	}
}
