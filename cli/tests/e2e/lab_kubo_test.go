package e2e

import (
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// TestPublicIPFSNetwork checks that one node finds in the DHT what another one provides.
func TestPublicIPFSNetwork(t *testing.T) {
	t.Parallel()
	nodes := lab.NewNetwork(t).Internet().StartIPFS(4)
	added := nodes[2].Run(t, "add", "-Q", "lab/kubo.go")
	nodes[2].Run(t, "routing", "provide", added)
	found := nodes[3].Run(t, "routing", "findprovs", "-n", "1", added)
	if !strings.HasSuffix(nodes[2].Addr, "/"+found) {
		t.Errorf("findprovs = %q, want the peer of %s", found, nodes[2].Addr)
	}
}
