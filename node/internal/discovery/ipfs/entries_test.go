package ipfs

import (
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
)

func TestBuiltInEntriesWorkWithoutDNS(t *testing.T) {
	networks := map[netip.Prefix]bool{}
	for _, e := range builtInEntries() {
		for _, a := range e.Addrs {
			if netaddr.IsPrivate(a) {
				t.Errorf("%s is private", a)
			}
			if ip, ok := netaddr.IPOf(a); ok && ip.Is4() {
				networks[netip.PrefixFrom(ip, 16).Masked()] = true
			}
		}
	}
	if len(networks) < 3 {
		t.Errorf("the entries have IPv4 addresses in %v, want at least three networks", networks)
	}
}

func TestRememberedServersOutliveTheEntryList(t *testing.T) {
	const server = `"peers":["/ip4/44.0.0.1/tcp/4001/p2p/12D3KooWCiKfdhJ8k19ixx1TE4aRX2HvknBKBG5wiudpLrJtdVxS"]`
	for _, c := range []struct {
		file    string
		private bool
		want    int
	}{
		{`{"entries":["other"],` + server + `}`, false, 1},
		{`{"entries":["other"],` + server + `}`, true, 0},
		{`{"entries":["other"],"private":true,` + server + `}`, false, 0},
	} {
		p := &Client{Config: Config{Dir: t.TempDir(), Entries: builtInEntries(), Log: slog.New(slog.DiscardHandler)}, private: c.private}
		if err := os.WriteFile(filepath.Join(p.Dir, metFile), []byte(c.file), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := p.loadSavedPeers(); len(got) != c.want {
			t.Errorf("in a private network: %v: %s has the servers %v, want %d", c.private, c.file, got, c.want)
		}
	}
}
