package node

import (
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
	ma "github.com/multiformats/go-multiaddr"
)

// TestNoKindOfAddressIsGivenUp dials IPv6 and UDP in vain more often than it takes libp2p to refuse them. It
// runs without any network, so that each dial fails at once.
func TestNoKindOfAddressIsGivenUp(t *testing.T) {
	const inside = "P2PSHARE_TEST_WITHOUT_NETWORK"
	if os.Getenv(inside) == "" {
		again := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$", "-test.v")
		again.Env = append(os.Environ(), inside+"=1")
		again.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWUSER | syscall.CLONE_NEWNET}
		out, err := again.CombinedOutput()
		if err != nil && len(out) == 0 {
			t.Skipf("no network namespace: %v", err)
		}
		if err != nil {
			t.Errorf("%v\n%s", err, out)
		}
		return
	}
	n, err := New(t.Context(), Config{NoDHT: true, NoMulticast: true})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	other, err := peer.Decode("12D3KooWD3eckifWpRn9wQpMG9R9hX3sD158z7EqHWmweQAJU5SA")
	if err != nil {
		t.Fatal(err)
	}
	for _, at := range []string{"/ip6/64:ff9b:1::1/tcp/1", "/ip4/44.5.0.1/udp/1/quic-v1"} {
		for i := range 120 {
			n.host.Network().(*swarm.Swarm).Backoff().Clear(other)
			err := n.host.Connect(network.WithForceDirectDial(t.Context(), "test"), peer.AddrInfo{ID: other, Addrs: []ma.Multiaddr{ma.StringCast(at)}})
			if err == nil || strings.Contains(err.Error(), "black hole") {
				t.Fatalf("dial %d of %s: %v", i, at, err)
			}
		}
		n.host.Peerstore().ClearAddrs(other)
	}
}
