package e2e

import (
	"fmt"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// TestLimitsChangeMidway starts a download with a rate limit that would make it take minutes, and then
// removes the limit.
func TestLimitsChangeMidway(t *testing.T) {
	t.Parallel()
	const rate, size = 64 << 10, 12 << 20
	sharer := lab.NewPeer(t, lab.Loopback...)
	getter := lab.NewPeer(t, lab.Loopback...)
	film := filepath.Join(sharer.Dir, "film.mkv")
	lab.WriteRandom(t, film, size, "film")
	serving := sharer.Serve(t, "daemon", "--max-up", fmt.Sprint(rate))
	link := sharer.Must(t, "add", film).Text("link")
	get := getter.Start(t, "get", link, "-o", "film.mkv", "--peer", serving.Addr(t))
	get.Await(t, "the first bytes", func(e lab.Event) bool { return e.Text("phase") == "fetching" && e.Number("done") > 0 })
	began := time.Now()
	limits := sharer.RunPlain(t, "limits", "--max-up", "0")
	if limits.Code != 0 || len(limits.Events) != 1 || limits.Events[0].Number("max_up") != 0 {
		t.Fatalf("limits: exit %d: %v %s", limits.Code, limits.Events, limits.Stderr)
	}
	get.Await(t, "its end", func(e lab.Event) bool { return e.Text("event") == "done" })
	if took, limited := time.Since(began), size/rate*time.Second; took > limited/4 {
		t.Errorf("without a limit, the rest took %s, and with it %s", took, limited)
	}
	lab.CheckSameFile(t, film, filepath.Join(getter.Dir, "film.mkv"))
}

// TestLimitsOfProcesses checks the upload and download limits with the progress events of a download. It
// measures the rate between two events. With TESTS=soak they are 5 s apart, and the rate must match within 5
// %; otherwise 2 s and 15 %.
func TestLimitsOfProcesses(t *testing.T) {
	testset.Long(t, "takes some seconds")
	length := 2 * time.Second
	tolerance := 0.15
	if testset.Soak() {
		length = 5 * time.Second
		tolerance = 0.05
	}
	const rate = 8 << 20
	sharer := lab.NewPeer(t, lab.Loopback...)
	film := filepath.Join(sharer.Dir, "film.mkv")
	lab.WriteRandom(t, film, int64(rate*(length.Seconds()+1.5)), "film")
	measure := func(t *testing.T, up, down []string) (part float64) {
		serving := sharer.Serve(t, append([]string{"daemon"}, up...)...)
		link := sharer.Must(t, "add", film).Text("link")
		getter := lab.NewPeer(t, lab.Loopback...)
		get := getter.Start(t, append([]string{"get", link, "-o", "/dev/null", "--peer", serving.Addr(t)}, down...)...)
		var first, last int64
		var begin time.Time
		get.Await(t, "bytes for some seconds", func(e lab.Event) bool {
			if e.Text("event") == "done" {
				t.Fatalf("the get was done %s after its first bytes", time.Since(begin))
			}
			if e.Text("phase") != "fetching" || e.Number("done") < rate/2 { // skip the initial burst
				return false
			}
			if begin.IsZero() {
				begin = time.Now()
				first = e.Number("done")
			}
			last = e.Number("done")
			return time.Since(begin) >= length
		})
		part = float64(last-first) / time.Since(begin).Seconds() / rate
		serving.End(t, syscall.SIGTERM)
		return part
	}
	check := func(t *testing.T, up, down []string) {
		testset.Mostly(t, fmt.Sprintf("1 to %.0f %% of the limit", tolerance*100), func() (any, bool) {
			part := measure(t, up, down)
			t.Logf("%.3f of the limit", part)
			return part, part >= 1-tolerance && part <= 1+tolerance
		})
	}
	t.Run("up", func(t *testing.T) { check(t, []string{"--max-up", "8M"}, nil) })
	t.Run("down", func(t *testing.T) { check(t, nil, []string{"--max-down", "8M"}) })
}
