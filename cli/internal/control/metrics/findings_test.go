package metrics

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/finding"
)

func TestScrapesShareOneSlowExamination(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		results := make(chan []api.Finding)
		f := NewFindings(func(context.Context) []api.Finding { return <-results }, nil)
		go f.Run(t.Context())
		scrape := func(wantWait time.Duration) (text string) {
			start := time.Now()
			f.collect(func(name, _ string, value float64, labels ...string) { text += fmt.Sprintln(name, labels, value) })
			if waited := time.Since(start); waited != wantWait {
				t.Errorf("the scrape took %v, want %v", waited, wantWait)
			}
			return text
		}
		scrape(findingsWait)
		scrape(findingsWait)
		results <- []api.Finding{finding.PinsLost.About("diary").Report(nil), finding.PinsLost.About("taxes").Report(nil)}
		synctest.Wait()
		const want = "findings [check group key group.pins_lost state fail group ] 2"
		if got := scrape(0); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}
