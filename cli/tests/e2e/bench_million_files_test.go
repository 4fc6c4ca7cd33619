package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// rowMillionFiles adds a directory with a million files in one level to a daemon, and then downloads some of
// them with another daemon.
func rowMillionFiles(x *trial) {
	const downloads = 20 // because the kernel counts processor time in steps of 10 ms
	count := x.scaled(1_000_000, 1_000)
	dir := filepath.Join(x.TempDir(), "files")
	if err := os.Mkdir(dir, 0o755); err != nil {
		x.Fatal(err)
	}
	for i := range count {
		if err := os.WriteFile(filepath.Join(dir, fmt.Sprintf("f%07d", i)), fmt.Append(nil, i), 0o644); err != nil {
			x.Fatal(err)
		}
	}
	bob := lab.NewPeer(x, lab.Loopback...)
	getter := bob.Serve(x, "daemon")
	var after, anonymousPeak, peak, one values
	x.contest(0, contender{"p2pshare add", func(round int) time.Duration {
		ann := lab.NewPeer(x, lab.Loopback...)
		daemon := ann.Serve(x, "daemon")
		defer daemon.End(x, syscall.SIGTERM)
		anonymous := func() float64 { // without the pages of the catalog, which the system can drop
			return float64(daemon.StatusBytes(x, "RssAnon")) / lab.MiB
		}
		highest := 0.0
		r, err := watch(ann.Command(x.Context(), "add", dir), func(lab.Event) { highest = max(highest, anonymous()) })
		if err != nil || r.last.Number("files") != count {
			x.Fatalf("added %v: %v", r.last, err)
		}
		after = append(after, anonymous())
		anonymousPeak = append(anonymousPeak, highest)
		peak = append(peak, float64(daemon.MemoryPeak(x))/lab.MiB)

		before := daemon.CPU(x) + getter.CPU(x)
		for i := range downloads {
			n := int64(i) * count / downloads
			name := fmt.Sprintf("f%07d", n)
			to := filepath.Join(bob.Dir, fmt.Sprint(n, "-", round))
			r := bob.RunPlain(x, "get", r.last.Text("link"), "--path", name, "-o", to)
			if data, err := os.ReadFile(to); r.Code != 0 || err != nil || string(data) != fmt.Sprint(n) {
				x.Errorf("get %s: exit %d, %q, %v\n%s", name, r.Code, data, err, r.Stderr)
			}
		}
		one = append(one, (daemon.CPU(x)+getter.CPU(x)-before).Seconds()/downloads)
		return r.took
	}})
	x.atMost("memory after add", after.median(), 200, "MiB")
	x.atMost("memory at the peak", peak.median(), 500, "MiB")
	x.note("without the pages of the catalog", "%.0f MiB", anonymousPeak.median())
	x.atMost("get of one file: processor time of both daemons", one.median(), 0.05, "s")
}
