package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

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
	if !s.ipfs || len(s.ipfsPeers) != 1 || len(s.ipfsPeers[0].Addrs) != 2 {
		t.Errorf("ipfs = %t through %v, want one peer with two addresses", s.ipfs, s.ipfsPeers)
	}
	if _, err := readSettingsWith(t, "", nil, "--ipfs", "--no-dht"); err == nil {
		t.Error("--ipfs and --no-dht are taken together")
	}
}

func TestSwitchIPFSChangesOneLine(t *testing.T) {
	const before = "# mine\nipfs = false # for now\nalias = \"ann\"\n"
	s, err := readSettingsWith(t, before, nil)
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(s.home, configName)
	for _, tt := range []struct {
		on   bool
		want string
	}{
		{false, before},
		{true, "# mine\nipfs = true # for now\nalias = \"ann\"\n"},
		{false, before},
	} {
		next, err := s.readOrSaveIPFSSetting(&tt.on)
		text, _ := os.ReadFile(path)
		if err != nil || next != tt.on || string(text) != tt.want {
			t.Errorf("readOrSaveIPFSSetting(%t) = %t, %v, and %s is %q, want %q", tt.on, next, err, configName, text, tt.want)
		}
	}
	on := true
	if s, err = readSettingsWith(t, "", nil, "--ipfs=false"); err != nil {
		t.Fatal(err)
	}
	if _, err := s.readOrSaveIPFSSetting(&on); err == nil {
		t.Error("readOrSaveIPFSSetting accepts a change that a flag overrides, without an error")
	}
	if s, err = readSettingsWith(t, "", nil); err != nil {
		t.Fatal(err)
	}
	if next, err := s.readOrSaveIPFSSetting(&on); !next || err != nil {
		t.Errorf("readOrSaveIPFSSetting without a file = %t, %v", next, err)
	}
}
