package e2e

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// TestDeletionWaitsOnlyForItsSuccessor converts a file into one that does not fit, and deletes another one.
func TestDeletionWaitsOnlyForItsSuccessor(t *testing.T) {
	t.Parallel()
	to := filepath.Join(lab.SmallDisk(t, "tmpfs", 8), "photos")
	f := startFollowing(t, lab.NewPeer(t, lab.FixedLoopback(t)...), lab.NewPeer(t, lab.Loopback...), to)
	f.write(t, "d1/1.tiff", 10*lab.MiB, "converted")
	f.ann.Must(t, "add", "--watch", f.from)
	awaitFollowState(t, f.bob, to, "waiting", "1.tiff does not fit", followMax)
	if err := errors.Join(os.Remove(filepath.Join(f.from, "d1/1.jpg")), os.Remove(filepath.Join(f.from, "d2/2.jpg"))); err != nil {
		t.Fatal(err)
	}
	awaitNoComplaint(t, 200*time.Millisecond, func() string {
		if lab.Exists(filepath.Join(to, "d2/2.jpg")) {
			return "the deletion of another file waits"
		}
		return ""
	})
	if !lab.Exists(filepath.Join(to, "d1/1.jpg")) {
		t.Error("a file is gone before its successor has arrived")
	}
	awaitNoComplaint(t, 200*time.Millisecond, func() string {
		list := f.bob.RunPlain(t, "ls").Events
		if len(list) != 1 || list[0].Number("size") > lab.MiB || list[0].Number("lacking") != 1 {
			return fmt.Sprint("ls must show the size of what is here, and that one file is not: ", list)
		}
		return ""
	})
}

func TestFollowerKeepsTheLastOldVersionOnATightDisk(t *testing.T) {
	t.Parallel()
	to := filepath.Join(lab.SmallDisk(t, "tmpfs", 32), "photos")
	f := startFollowing(t, lab.NewPeer(t, lab.FixedLoopback(t)...), lab.NewPeer(t, lab.Loopback...), to)
	publish := func(film string) {
		f.write(t, "film", 12*lab.MiB, film)
		f.write(t, film+".txt", 10, film)
		f.ann.Must(t, "add", "--watch", f.from)
	}
	for _, film := range []string{"original", "damaged"} {
		publish(film)
		f.agree(t, to, followMax)
	}
	publish("again")
	awaitNoComplaint(t, 200*time.Millisecond, func() string {
		problem := f.bob.Must(t, "follow").Text("problem")
		if !strings.Contains(problem, "film does not fit") || !strings.Contains(problem, lab.OldVersions) || !lab.Exists(filepath.Join(to, "again.txt")) {
			return "want the small file, and a wait for the film with its remedy: " + problem
		}
		return ""
	})
	publish("original") // it fits only by a rename
	f.agree(t, to, followMax)
}
