package share

import (
	"net/netip"
	"os"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
)

// neighbor runs a peer that shares one file, and uses no DHT.
func neighbor(t *testing.T, port int, name string, data []byte, o AddOptions) (*testPeer, report.Share) {
	t.Helper()
	p, _ := startPeer(t, node.Config{LANPort: port, NoDHT: true})
	path := filepath.Join(p.dir, name)
	if err := os.WriteFile(path, data, 0o644); err != nil {
		t.Fatal(err)
	}
	s, err := p.lib.Add(t.Context(), path, o)
	if err != nil {
		t.Fatal(err)
	}
	return p, s
}

// TestScopesHoldOnTheLocalNetwork sends requests as a neighbor does, with the beginning of a digest.
func TestScopesHoldOnTheLocalNetwork(t *testing.T) {
	t.Parallel()
	port := peertest.LANPort(t)
	stranger := peertest.NewPublisher(t).ID
	friend := peertest.NewPublisher(t).ID
	for name, test := range map[string]struct {
		scope            report.Scope
		stranger, friend bool
	}{
		"public":   {report.Scope{}, true, true},
		"lan only": {report.Scope{LANOnly: true}, true, true},
		"unlisted": {report.Scope{Unlisted: true}, true, true},
		"to one":   {report.Scope{To: friend}, false, true},
	} {
		p, s := neighbor(t, port, "talk.mp4", []byte("talk"), AddOptions{Scope: test.scope})
		digest := s.Name.Digest()
		for _, prefix := range [][]byte{digest[:8], s.ID[:8]} {
			if got := p.lib.server.Matches(stranger, netip.Addr{}, prefix); got != test.stranger {
				t.Errorf("%s: a stranger is told %v, want %v", name, got, test.stranger)
			}
			if got := p.lib.server.Matches(friend, netip.Addr{}, prefix); got != test.friend {
				t.Errorf("%s: the one it is for is told %v, want %v", name, got, test.friend)
			}
		}
		if p.lib.server.Matches(friend, netip.Addr{}, []byte("nothing ")) {
			t.Errorf("%s: it matches what is not there", name)
		}
	}
}
