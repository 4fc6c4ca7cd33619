package connect

import (
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/finding"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/share"
)

func TestCommandWaitsOnlyWhileItsCodeIsBeingPosted(t *testing.T) {
	nearby := func(findings ...api.Finding) *control.Status {
		return &control.Status{Mainline: true, Reach: share.LinkNetwork, Obstacles: finding.AsObstacles(findings)}
	}
	unposted := nearby(finding.ReachUnposted.Report(nil))
	posted := &control.Status{Mainline: true, Reach: share.LinkAnywhere}
	for name, row := range map[string]struct {
		answers []*control.Status // the last one is repeated, and is the result
		wait    time.Duration
	}{
		"confirmed":         {[]*control.Status{nearby(), unposted, posted}, 2 * postingEvery},
		"never confirmed":   {[]*control.Status{unposted}, postingMax},
		"no public network": {[]*control.Status{{Reach: share.LinkNetwork}}, 0},
		"no node answers":   {[]*control.Status{nearby(), nearby(finding.MainlineSilent.Report(nil))}, postingEvery},
		"only loopback":     {[]*control.Status{nearby(finding.ReachOnlyLoopback.Report(nil))}, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			reads := 0
			last := len(row.answers) - 1
			got := awaitPosting(t.Context(), func() (control.Status, error) {
				reads++
				return *row.answers[min(reads-1, last)], nil
			})
			if waited := time.Since(began); !reflect.DeepEqual(got, row.answers[last]) || waited != row.wait {
				t.Errorf("%s: got %+v after %v, want the last answer after %v", name, got, waited, row.wait)
			}
		})
	}
	if got := awaitPosting(t.Context(), func() (control.Status, error) { return control.Status{}, fault.ErrGone }); got != nil {
		t.Errorf("got %+v from a daemon that has stopped, want nil", got)
	}
}
