package download_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/download"
	"github.com/p2pshare/p2pshare/share/report"
)

// TestGetsWaitForTheirTurn starts 60 downloads at once. Only the allowed number runs, and the others report
// that they wait. They start when a running one ends, or makes no progress.
func TestGetsWaitForTheirTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const gets = 60
		var all download.Queue
		var last [gets]report.Progress
		leave := make(chan func(), gets)
		for i := range gets {
			m := report.NewMeter(func(p report.Progress) { last[i] = p }, report.PhaseLocal)
			go func() {
				if done, err := all.AwaitTurn(t.Context(), m); err == nil {
					leave <- done
				}
			}()
		}
		count := func(want int, when string) {
			t.Helper()
			synctest.Wait()
			if len(leave) != want {
				t.Errorf("%s %d gets have had their turn, want %d", when, len(leave), want)
			}
		}
		count(download.RunningMax, "at first")
		queued := 0
		for _, p := range last {
			if p.Phase == report.PhaseQueued && strings.Contains(p.Waits, "24 other downloads") {
				queued++
			}
		}
		if queued != gets-download.RunningMax {
			t.Errorf("%d gets say that they wait for their turn, want %d", queued, gets-download.RunningMax)
		}
		(<-leave)()
		count(download.RunningMax, "when one is over")
		time.Sleep(download.IdleMax + download.IdleCheckEvery)
		count(2*download.RunningMax, "when nothing comes")
		for range 2 * download.RunningMax {
			(<-leave)()
		}
		count(gets-2*download.RunningMax-1, "at last")
	})
}

// A client that does not read its progress any more, for example because it was suspended, blocks only its
// own download.
func TestAGetWhoseReportsWaitHoldsUpNoOther(t *testing.T) {
	t.Parallel()
	var all download.Queue
	reports := make(chan struct{})
	read := make(chan struct{})
	defer close(read)
	deaf := report.NewMeter(func(p report.Progress) {
		if p.Phase == report.PhaseFetching {
			close(reports)
			<-read
		}
	}, report.PhaseLocal)
	if _, err := all.AwaitTurn(t.Context(), deaf); err != nil {
		t.Fatal(err)
	}
	go deaf.Phase(report.PhaseFetching)
	<-reports
	turn := make(chan error, 1)
	go func() {
		leave, err := all.AwaitTurn(t.Context(), report.NewMeter(nil, report.PhaseLocal))
		if err == nil {
			leave()
		}
		turn <- err
	}()
	select {
	case err := <-turn:
		if err != nil {
			t.Error(err)
		}
	case <-time.After(time.Minute):
		t.Error("another get waits for the one whose reports nobody reads")
	}
}
