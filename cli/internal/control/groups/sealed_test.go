package groups

import (
	"context"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/seal"
)

// startGroup returns a client of a group with one member.
func startGroup(t *testing.T) *coord.Client {
	t.Helper()
	n, err := node.New(t.Context(), node.Config{Dir: filepath.Join(t.TempDir(), "home"), NoDHT: true, NoMulticast: true, Values: share.ValueRecords(),
		Listen: []ma.Multiaddr{ma.StringCast("/ip4/127.0.0.1/tcp/0")}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { n.Close() })
	c, err := coord.Open(n, coord.Config{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { n.Run(ctx) })
	running.Go(func() { c.Run(ctx) })
	t.Cleanup(func() { cancel(); running.Wait() })
	g, _, err := c.Create(t.Context(), "office", coord.MemberOptions{})
	if err != nil {
		t.Fatal(err)
	}
	return c.Client(g.ID())
}

// After an error other than ErrExists, the recovery key may have no permission.
func TestFailedGrantIsReported(t *testing.T) {
	cl := startGroup(t)
	p, err := peer.Decode("12D3KooWFjzS6epMbrroYwsvcZKy4DqbKzmmDqBogU8h4D35tQuW")
	if err != nil {
		t.Fatal(err)
	}
	stopped, cancel := context.WithCancel(t.Context())
	cancel()
	if ensureReaderRole(stopped, cl, p) {
		t.Error("a peer without a role counts as a reader")
	}
	for range 2 {
		if !ensureReaderRole(t.Context(), cl, p) {
			t.Error("an admin can't admit a reader")
		}
	}
}

func TestRemedyForLostSealedPin(t *testing.T) {
	for name, sealed := range map[string]bool{"taxes": false, seal.PinPrefix + strings.Repeat("a", 26): true} {
		text, _ := coord.SuggestRemedy(coord.Pin{Names: []string{name}}, coord.PinHealth{Health: coord.HealthLost}, false)
		if strings.Contains(text.String(), "--sealed") != sealed {
			t.Errorf("%s: %s", name, text)
		}
	}
}
