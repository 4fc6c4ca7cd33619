package household

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/tests/synclab"
)

// The group has no second member, because the heartbeats of a day would take minutes.
func TestIdleDay(t *testing.T) {
	testset.Slow(t)
	countIdleWrites(t, time.Duration(testset.Count(1, 2, 24))*time.Hour)
}

func TestIdleHourOfThreeMembers(t *testing.T) {
	testset.Long(t, "takes much processor time")
	countIdleWrites(t, time.Hour, "eve", "nas")
}

// countIdleWrites gives Ann and the other members a group with a pin. Bob follows it and her watched folder, and they sync another one.
func countIdleWrites(t *testing.T, length time.Duration, members ...string) {
	const (
		settling = 15 * time.Minute
		step     = 10 * time.Minute
		// Clocks are stored twice a day, and manifests are signed again once.
		quietMin, wakeUpsMax = 10 * time.Hour, 3
	)
	synclab.SilenceNotifications(t)
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		var others []*device
		for _, name := range members {
			others = append(others, w.addServer(name))
		}
		w.createGroup(ann, others...)
		w.expect(ann, exitDone, "group grant "+bob.id+" reader")
		w.expect(bob, exitDone, "group follow "+w.capture(ann, "group link", `^p2pshare-group-\S+`))
		for _, name := range []string{"plan.txt", "Site/index.html", "Notes/list.txt"} {
			w.saveFile(ann, name, name)
		}
		w.expect(ann, exitDone, fmt.Sprintf("pin plan.txt --copies %d --expire 30d", 1+len(others)))
		w.expect(ann, exitDone, "add --watch Site")
		w.expect(bob, exitDone, "follow "+ann.id+"/Site Site")
		code := w.awaitText(w.launch(ann, "sync Notes"), `p2pshare sync (\d\S+)`)
		w.expect(bob, exitDone, "sync "+code+" Notes")
		time.Sleep(settling)
		if got := bob.readFiles(); !got.has("Site/index.html") || !got.has("Notes/list.txt") {
			w.t.Fatalf("Bob has only %q", got.sortedPaths())
		}

		readLogs := func() string { return ann.commands[0].screen.String() + bob.commands[0].screen.String() }
		logged := readLogs()
		writes := w.beginWriteLog()
		wakeUps := map[*device]int{}
		for idle := step; idle <= length; idle += step {
			time.Sleep(step)
			paths := writes.takePaths()
			if len(paths) == 0 {
				continue
			}
			w.t.Logf("after %s: %q", idle, paths)
			paths = slices.DeleteFunc(paths, isInDHTStore)
			if len(paths) > 0 && idle < quietMin {
				w.t.Errorf("%d files are written after %s, want none for %s", len(paths), idle, quietMin)
			}
			for _, d := range w.devices {
				if slices.ContainsFunc(paths, func(path string) bool { return strings.HasPrefix(path, d.name) }) {
					wakeUps[d]++
				}
			}
		}
		for d, count := range wakeUps {
			if count > wakeUpsMax {
				w.t.Errorf("%s has woken the disk %d times, want at most %d", d.name, count, wakeUpsMax)
			}
		}
		if now := readLogs(); now != logged {
			w.t.Errorf("the logs have grown by %d bytes:\n%s", len(now)-len(logged), now)
		}
	})
}

// isInDHTStore reports whether a write belongs to the renewal of announcements. Its time depends on the random IDs of the devices,
// so it is only logged.
func isInDHTStore(path string) bool { return strings.Contains(path, ".data/dht/") }
