package nodetest

import (
	"testing"

	"github.com/p2pshare/p2pshare/node/internal/discovery/ipfstest"
)

// SimulatedIPFS is a large IPFS network in virtual time. Its method Join returns the host for a node, and Entries the
// IPFS servers for node.Config.
type SimulatedIPFS = ipfstest.Crowd

// SimulateIPFS starts an IPFS network with this number of servers. A third of them can't be reached, some give wrong
// answers, and a round trip takes 50 to 300 ms. Call it in synctest.Test, and Close before the test ends.
func SimulateIPFS(t testing.TB, servers int, seed uint64) *SimulatedIPFS {
	t.Helper()
	return ipfstest.NewCrowd(t, servers, seed)
}
