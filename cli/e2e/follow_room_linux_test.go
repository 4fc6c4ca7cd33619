package e2e

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/e2e/lab"
)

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
