package liveness

import (
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
)

const testRelay = "/p2p/12D3KooWKnDdG3iXw9eTFijk3EWSunZcFi54Zka4wmtqtt6rPxc8/p2p-circuit"

func TestElsewhereIsAnotherLocalNetwork(t *testing.T) {
	for _, c := range []struct {
		addrs []string
		want  bool
	}{
		{nil, false},
		{[]string{"/ip4/192.168.254.253/tcp/1"}, true}, // unless the test runs there
		{[]string{"/ip4/192.168.254.253/tcp/1", "/ip4/44.0.0.1/tcp/1"}, false},
		{[]string{"/ip4/192.168.254.253/tcp/1", "/ip4/44.0.0.1/tcp/1" + testRelay}, false},
		{[]string{"/ip4/127.0.0.1/tcp/1"}, false},
	} {
		var addrs []ma.Multiaddr
		for _, a := range c.addrs {
			addrs = append(addrs, ma.StringCast(a))
		}
		if got := areAllOnOtherLANs(nil, addrs); got != c.want {
			t.Errorf("elsewhere(%q) = %v", c.addrs, got)
		}
	}
}

func TestSilenceIsRememberedForAWhile(t *testing.T) {
	var s silenceProbes
	s.recordResult("a", true)
	if !s.wasSilentRecently("a") || s.wasSilentRecently("b") {
		t.Error("who was silent is not who is remembered")
	}
	s.recordResult("a", false)
	if s.wasSilentRecently("a") {
		t.Error("who has answered counts as silent")
	}
	for i := range 2 * silentMax {
		s.recordResult(peer.ID([]byte{byte(i), byte(i >> 8)}), true)
	}
	if len(s.last) != silentMax {
		t.Errorf("%d are remembered, want at most %d", len(s.last), silentMax)
	}
}
