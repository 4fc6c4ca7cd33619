package download_test

import (
	"io"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// TestLimitsHold downloads a file for about 2 s with a limit on either side, and then with both. A busy machine
// can only make a download slower, so one of several must reach the limit. Package limit tests the limiter
// itself with a fake clock, and cli/tests/e2e tests whole processes for 5 s. If a limit is removed during a download,
// the rest must arrive at once.
func TestLimitsHold(t *testing.T) {
	testset.Long(t, "measures rates on the real clock")
	if testing.Short() {
		t.Skip("takes some seconds")
	}
	const rate, size = 8 << 20, 16 << 20
	sharer, _ := librarytest.Start(t, node.Config{NoDHT: true})
	getter, _ := librarytest.Start(t, node.Config{NoDHT: true})
	s := sharer.Add(t, sharer.Write(t, "film.mkv", sharetest.Bytes(size, "film")), share.AddOptions{})
	get := func(onProgress func(report.Progress)) time.Duration {
		t.Helper()
		got, err := getter.Get(t, sharer.Lib.Link(s).String(), share.GetOptions{Output: io.Discard, Progress: onProgress})
		if err != nil {
			t.Fatal(err)
		}
		return got.Took
	}
	for _, c := range []struct {
		name     string
		up, down int64
	}{{"up", rate, 0}, {"down", 0, rate}, {"both", rate, rate}} {
		sharer.Lib.SetLimits(c.up, 0)
		getter.Lib.SetLimits(0, c.down)
		part := 0.0
		for tries := 0; part < 0.8 && tries < 5; tries++ {
			part = size / get(nil).Seconds() / rate
		}
		if part < 0.8 || part > 1.1 {
			t.Errorf("limit %s: %.3f of the rate, want about 1", c.name, part)
		}
	}
	testset.MeasuredWithin(t, 1500*time.Millisecond, "a download of two seconds whose limits are removed", func() time.Duration {
		sharer.Lib.SetLimits(rate, 0)
		getter.Lib.SetLimits(0, rate)
		return get(func(p report.Progress) {
			if p.Phase == report.PhaseFetching && p.Done > 0 {
				sharer.Lib.SetLimits(0, 0)
				getter.Lib.SetLimits(0, 0)
			}
		})
	})
}
