package nodetest

import (
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/internal/discovery/ipfstest"
)

// IPFS runs a small network of IPFS servers on loopback until the test ends. It returns the address of one of them.
func IPFS(t *testing.T) string {
	t.Helper()
	entry := ipfstest.AddrInfo(ipfstest.Servers(t, 5)[0])
	addrs, err := peer.AddrInfoToP2pAddrs(&entry)
	if err != nil {
		t.Fatal(err)
	}
	return addrs[0].String()
}
