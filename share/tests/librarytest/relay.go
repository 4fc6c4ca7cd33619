package librarytest

import (
	"testing"

	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node"
)

// StartRelay runs a helper that relays connections, and uses no DHT.
func StartRelay(t *testing.T, c node.RelayConfig, listen string) *Peer {
	t.Helper()
	r, _ := Start(t, node.Config{Role: node.RoleHelper, Relay: c, NoDHT: true, Listen: []ma.Multiaddr{ma.StringCast(listen)}})
	return r
}
