package capacity

import (
	"fmt"
	"testing"

	"github.com/libp2p/go-libp2p/core/network"
	ma "github.com/multiformats/go-multiaddr"
)

// callUntilRefused opens connections from all addresses of a network. Silent ones never finish their handshake.
func callUntilRefused(resources network.ResourceManager, from int, areSilent bool) (conns []network.ConnManagementScope) {
	for {
		c, err := resources.OpenConnection(network.DirInbound, true, ma.StringCast(fmt.Sprintf("/ip4/44.0.%d.%d/tcp/1", from, len(conns)%256)))
		if err != nil {
			return conns
		}
		if !areSilent {
			c.SetPeer("caller")
		}
		conns = append(conns, c)
	}
}

func TestFloodLocksNobodyElseOut(t *testing.T) {
	const plan = Plan(6000)
	for name, test := range map[string]struct {
		isSilent  bool
		floodsGet int
		refusals  int64
	}{
		"connections": {false, 5000, 2},
		"handshakes":  {true, 300, 0},
	} {
		var refusals Refusals
		resources := plan.DivideAmongNetworks(&network.NullResourceManager{}, &refusals)
		flood := callUntilRefused(resources, 1, test.isSilent)
		others := callUntilRefused(resources, 2, test.isSilent)
		if len(flood) < test.floodsGet || len(others) < 20 || len(flood)+len(others) > int(plan) {
			t.Errorf("%s: one network has got %d, and the next one %d", name, len(flood), len(others))
		}
		if got, _ := refusals.Read(); got != test.refusals {
			t.Errorf("%s: %d refusals, want %d", name, got, test.refusals)
		}

		for _, c := range append(others, flood...) {
			c.Done()
			c.Done() // libp2p does that
		}
		if again := callUntilRefused(resources, 1, test.isSilent); len(again) != len(flood) {
			t.Errorf("%s: after all have left, one network gets %d, want %d", name, len(again), len(flood))
		}
	}
}
