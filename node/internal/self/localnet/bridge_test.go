package localnet

import "testing"

func TestOnlyTheRouterOfAContainerIsABridge(t *testing.T) {
	uplinks := []string{"eth0"}
	for name, c := range map[string]struct {
		sys  system
		want bool
	}{
		"a container's bridge":          {system{routers: routedBy(0x7a), uplinks: uplinks}, true},
		"a container at a real router":  {system{routers: routedBy(0x3c), uplinks: uplinks}, false},
		"a container without a gateway": {system{uplinks: uplinks}, false},
		"a cable":                       {system{}, false},
	} {
		if n, _ := c.sys.describeNetwork(link(2, "eth0", lan, "172.28.5.2/24")); n.IsBridge != c.want {
			t.Errorf("%s: IsBridge = %v", name, n.IsBridge)
		}
	}
}
