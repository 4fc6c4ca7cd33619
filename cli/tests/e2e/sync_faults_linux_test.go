package e2e

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/tests/synclab"
)

var syncSeeds = flag.String("sync-seed", "", "of TestSyncSurvivesFaults and TestSyncSurvivesRequests; several, with commas, run side by side; empty: 1, or a random one with TESTS=soak")

// These two tests tell a history of package synclab with real processes, mounts and clocks. With EARLIER_VERSION, the device nas of
// the first seed runs that program. The result also depends on the speed of the daemons, so a failure leaves the history and the logs
// in the directory of go test -artifacts.

func TestSyncSurvivesFaults(t *testing.T) {
	t.Parallel()
	runSyncSeeds(t, testset.Count(0, 1, 10), testset.Count(0, 120, 1000), (*synclab.World).RunFaults)
}

func TestSyncSurvivesRequests(t *testing.T) {
	t.Parallel()
	runSyncSeeds(t, testset.Count(0, 1, 20), testset.Count(0, 30, 60), (*synclab.World).RunRequests)
}

func runSyncSeeds(t *testing.T, rounds, steps int, run func(*synclab.World)) {
	for i, text := range strings.Split(cmp.Or(*syncSeeds, fmt.Sprint(testset.Seed())), ",") {
		seed, err := strconv.ParseUint(text, 10, 64)
		lab.NoError(t, err)
		t.Run("seed "+text, func(t *testing.T) {
			t.Parallel()
			nas := newSyncMachine(t, "nas")
			history := filepath.Join(t.ArtifactDir(), "history")
			if i == 0 {
				nas.Binary = os.Getenv(lab.EarlierVariable)
			}
			w := synclab.NewWorld(t, synclab.Config{
				Seed: seed, Rounds: rounds, Steps: steps, Archived: 10, FreesAtOnce: 5,
				FaultEvery: testset.Count(0, 9, 25), FaultSteps: testset.Count(0, 40, 200),
				FilmSize: 17 * lab.MiB, TightRoom: 12 * lab.MiB, // such a file is hashed and downloaded beside the others
				Pause:    func(d time.Duration) { lab.Pause(t.Context(), d) },
				ThinkMax: 20 * time.Millisecond, PollEvery: 100 * time.Millisecond, WaitMax: lab.CommandMax,
			}, newSyncMachine(t, "ann"), newSyncMachine(t, "bob"), nas)
			defer func() { os.WriteFile(history, w.History(), 0o666) }()
			run(w)
			t.Log(w.Count())
		})
	}
}
