package share

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"
)

func TestFollowerKeepsNoVersionBeforeReportedWrites(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("needs a report of each write")
	}
	t.Parallel()
	f := startFollowing(t)
	times := map[string]time.Time{}
	for i, name := range []string{"twice", "replaced", "renamed", "rots-first", "rots-later"} {
		times[name] = longAgo.Add(time.Duration(i) * time.Hour)
		f.rewrite(f.from, name, "0 "+name, times[name])
	}
	f.must(f.update(t.Context()))
	addTo(t, f.ann.lib, f.from, AddOptions{Watch: true})
	await := func(isDone func() bool) {
		t.Helper()
		for end := time.Now().Add(time.Minute); !isDone(); <-time.After(10 * time.Millisecond) {
			if time.Now().After(end) {
				t.Fatal("the condition stays false")
			}
		}
	}
	await(func() bool {
		status, _ := f.ann.lib.watcher.Status(f.from)
		return status.Events
	})
	awaitScan := func() Share {
		want := addTo(t, openLibrary(t, Config{}), f.from, AddOptions{})
		await(func() bool {
			is, _, _ := f.ann.lib.catalog.ByPath(f.from)
			return is.ID == want.ID && is.Attrs == want.Attrs
		})
		return want
	}
	replaceFrom := func(dir, name, text string) {
		f.rewrite(dir, ".new", text, times[name])
		f.must(os.Rename(filepath.Join(dir, ".new"), filepath.Join(f.from, name)))
	}
	unwatched := t.TempDir()

	replaceFrom(unwatched, "rots-first", "1 rots-first")
	replaceFrom(f.from, "replaced", "1 replaced")
	for _, name := range []string{"twice", "rots-later", "renamed"} {
		f.rewrite(f.from, name, "1 "+name, times[name])
	}
	f.must(os.Rename(f.from+"/renamed", f.from+"/waltz"))
	awaitScan()
	await(func() bool { return !f.ann.lib.watcher.IsWritten(f.from, f.from+"/rots-later") })
	replaceFrom(unwatched, "rots-later", "2 rots-later")
	for _, name := range []string{"twice", "rots-first"} {
		f.rewrite(f.from, name, "2 "+name, times[name])
	}
	want := awaitScan()
	_, err := f.bob.lib.follower.UpdateDir(t.Context(), &f.record, 0, nil)
	if err != nil || f.record.Version != want.ID {
		t.Fatalf("the update brings the version %s (%v), want %s", f.record.Version.Short(), err, want.ID.Short())
	}
	f.keeps("rots-first", "rots-later")
}
