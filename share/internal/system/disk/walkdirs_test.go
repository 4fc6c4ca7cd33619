package disk

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func TestWalkSeesChangesAfterItsSurvey(t *testing.T) {
	t.Parallel()
	dir := sharetest.MakeFiles(t, t.TempDir(), "a", "b/old", "c/old", "d/old", "e/old")
	outside := sharetest.MakeFiles(t, t.TempDir(), "secret")
	sharetest.Symlink(t, outside, filepath.Join(dir, ".link"))
	for at := time.Now(); time.Since(at) < 2*ClockTick; { // so that the survey keeps the names
		runtime.Gosched()
	}

	got := walkDir(t, dir, func(w *Walker) {
		visit := w.Visit
		w.Visit = func(e WalkEntry) error {
			if e.Local == "a" {
				sharetest.MakeFiles(t, dir, "b/new")
				sharetest.WriteFile(t, dir, "c/"+IgnoreFile, "old")
				os.RemoveAll(filepath.Join(dir, "d"))
				os.Rename(filepath.Join(dir, ".link"), filepath.Join(dir, "d"))
			}
			return visit(e)
		}
	})

	got.warnings = nil // the text about d depends on the system
	wantWalk(t, got, []string{"a", "b/new", "b/old", "e/old"})
}
