package integration

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// crash stops the peer, and leaves its journals as they were while it ran.
func (d *device) crash() {
	paths, err := filepath.Glob(filepath.Join(d.home, "synced", "*.journal"))
	if err != nil || len(paths) != 1 {
		d.t.Fatalf("journals in the data directory: %q, %v; want one", paths, err)
	}
	journals := map[string][]byte{}
	for _, path := range append(paths, d.path(".p2pshare-old/.sync")) {
		journals[path], err = os.ReadFile(path)
		must(d.t, err)
	}
	d.stop()
	for path, data := range journals {
		must(d.t, os.WriteFile(path, data, 0o600))
	}
}

// A file gets its new name before its successor is downloaded, as the loser of a conflict does.
func TestFileThatIsMovedBackAfterACrashStays(t *testing.T) {
	t.Parallel()
	ann, bob := startPair(t, with(filler, tree{"plan": "first"}))
	bob.stop()
	ann.Lib.SetLimits(0, 16<<10)
	successor := strings.Repeat("second", 170_000) // from 1 MiB, a system that hides writers would send it later than the rename
	bob.rename("plan", "old plan")
	bob.write(tree{"plan": successor})
	must(t, os.Chtimes(bob.path("plan"), time.Now(), time.Now().Add(time.Minute)))
	bob.start()
	ann.awaitDownload()
	ann.crash()
	ann.rename("old plan", "plan")
	ann.start()
	awaitFiles(t, with(filler, tree{"plan": successor, "plan (ann *)": "first"}), ann, bob)
}
