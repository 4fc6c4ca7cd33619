package control

import (
	"fmt"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/report"
)

func newTestExplainer(cfg Config) *explainer {
	return newExplainer(cfg, newGroupServer(cfg), newTestReachChecker(cfg))
}

func TestKindOfErrorChoosesTheHintOfASearch(t *testing.T) {
	cfg := openOffline(t) // it has no bootstrap peer
	hints := newTestExplainer(cfg)
	withNeighbor := report.SearchReport{LAN: true, DHT: true, DHTPeers: 1, Asked: 1}
	for name, test := range map[string]struct {
		err  error
		want string
	}{
		"a neighbor was asked":    {report.NotFoundBy(cfg.Node, withNeighbor, node.Absent{}, nil), "name a bootstrap peer"},
		"the publisher is absent": {fmt.Errorf("ann: %w", report.ErrPublisherAbsent), fault.OtherNetworksRemedy},
		"a wider network answers": {report.NotFound("asked the wider network", node.Absent{}, nil), "may be offline"},
	} {
		if got := hints.explainSearchError(test.err).Hint; !strings.Contains(got, test.want) {
			t.Errorf("%s: hint = %q, want it to contain %q", name, got, test.want)
		}
	}
}
