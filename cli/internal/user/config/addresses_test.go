package config

import (
	"strings"
	"testing"
)

func TestBootstrapPeerMayBeHostAndPort(t *testing.T) {
	for text, want := range map[string]string{
		"192.0.2.7:4001":     "/ip4/192.0.2.7/tcp/4001",
		"[2001:db8::7]:4001": "/ip6/2001:db8::7/tcp/4001",
		"boot.example:443":   "/dns/boot.example/tcp/443",
	} {
		s, err := readSettingsWith(t, `bootstrap = ["`+text+`"]`, nil)
		if err != nil || len(s.Bootstrap) != 1 || s.Bootstrap[0].String() != want {
			t.Errorf("bootstrap %s = %+v, %v, want %s", text, s, err, want)
		}
	}
}

func TestIPFSPeersAreValidated(t *testing.T) {
	good := "/ip4/127.0.0.1/tcp/4001/p2p/" + testID
	for _, tt := range []struct{ name, given, want string }{
		{"no address", "127.0.0.1:4001", "not a multiaddr"},
		{"no ID", "/ip4/127.0.0.1/tcp/4001", "end with /p2p/ID"},
		{"an ID alone", "/p2p/" + testID, "it must have an address"},
		{"more behind the ID", good + "/p2p-circuit", "end with /p2p/ID"},
		{"an unset variable", "", "it is empty"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			_, err := readSettingsWith(t, "", nil, "--ipfs", "--ipfs-peer", tt.given)
			if err == nil || !strings.Contains(err.Error(), tt.want) || strings.Contains(err.Error(), "\n") {
				t.Errorf("--ipfs-peer %q: %v, want one line with %q", tt.given, err, tt.want)
			}
		})
	}
	s, err := readSettingsWith(t, `ipfs_peer = ["/ip4/127.0.0.1/tcp/1/p2p/`+testID+`"]`, map[string]string{"P2PSHARE_IPFS": "true"}, "--ipfs-peer", good, "--ipfs-peer", strings.Replace(good, "tcp/4001", "udp/4001/quic-v1", 1))
	if err != nil {
		t.Fatal(err)
	}
	if !s.IPFS || len(s.IPFSPeers) != 1 || len(s.IPFSPeers[0].Addrs) != 2 {
		t.Errorf("ipfs = %t through %v, want one peer with two addresses", s.IPFS, s.IPFSPeers)
	}
	if _, err := readSettingsWith(t, "", nil, "--ipfs", "--no-dht"); err == nil {
		t.Error("--ipfs and --no-dht are taken together")
	}
}
