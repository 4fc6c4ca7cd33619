package share

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/patience"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/lookup/publish"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// testPeer is a running node with a library, on loopback.
type testPeer struct {
	*node.Node
	lib *Library
	dir string // a separate directory for its files
	// announcing is held by one of the parallel tests at a time, because each waits a second for records.
	announcing *sync.Mutex
}

func TestMain(m *testing.M) {
	testset.SpeedUp()
	os.Exit(m.Run())
}

// startPeer runs a peer until the test ends, or stop is called. It uses a local network only if a LANPort is
// given.
func startPeer(t *testing.T, c node.Config) (p *testPeer, stop func()) {
	t.Helper()
	return startPeerWith(t, c, Config{})
}

func startPeerWith(t *testing.T, c node.Config, lc Config) (p *testPeer, stop func()) {
	t.Helper()
	if c.Listen == nil {
		c.Listen = []ma.Multiaddr{ma.StringCast("/ip4/127.0.0.1/tcp/0")}
	}
	if c.Dir == "" {
		c.Dir = t.TempDir()
	}
	c.NoMulticast = c.LANPort == 0
	c.Values = ValueRecords()
	ctx, cancel := context.WithCancel(t.Context())
	n, err := peertest.NewNode(ctx, t, c)
	if err != nil {
		t.Fatal(err)
	}
	lib, err := Open(n, lc)
	if err != nil {
		t.Fatal(err)
	}
	if !peertest.IsOnSimulatedLAN(t) {
		lib.resolver.AfterFirst = time.Minute // a busy machine may read the last answer long after the first one
	}
	ended := make(chan error, 2)
	go func() { ended <- n.Run(ctx) }()
	go func() { ended <- lib.Run(ctx) }()
	<-n.Listening()
	stopped := false
	stop = func() {
		if stopped {
			return
		}
		stopped = true
		cancel()
		if err := errors.Join(<-ended, <-ended, lib.Close(), n.Close()); err != nil {
			t.Errorf("stop: %v", err)
		}
	}
	t.Cleanup(stop)
	return &testPeer{n, lib, t.TempDir(), new(sync.Mutex)}, stop
}

// fresh returns the same peer with another download directory, for parallel tests.
func (p *testPeer) fresh(t *testing.T) *testPeer {
	return &testPeer{p.Node, p.lib, t.TempDir(), p.announcing}
}

// awaitDHT waits until p has entered the DHT. On a busy machine, the first answers can arrive after WaitDHT has
// returned false.
func awaitDHT(t *testing.T, p *testPeer) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for !p.WaitDHT(ctx) {
		if chans.Await(ctx, time.After(100*time.Millisecond)) != nil {
			t.Fatal("a peer did not enter the DHT")
		}
	}
}

// startNetwork runs a helper, and peers that use it as their entry.
func startNetwork(t *testing.T, peers int) []*testPeer {
	t.Helper()
	helper, _ := startPeer(t, node.Config{Role: node.RoleHelper})
	boot := []peer.AddrInfo{helper.AddrInfo()}
	all := []*testPeer{helper}
	for range peers {
		p, _ := startPeer(t, node.Config{Bootstrap: boot})
		awaitDHT(t, p)
		all = append(all, p)
	}
	return all
}

func (p *testPeer) write(t *testing.T, name string, data []byte) string {
	t.Helper()
	path := filepath.Join(p.dir, filepath.FromSlash(name))
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, data, 0o644); err != nil {
		t.Fatal(err)
	}
	return path
}

func (p *testPeer) add(t *testing.T, path string, o AddOptions) report.Share {
	t.Helper()
	s, err := p.lib.Add(t.Context(), path, o)
	if err != nil {
		t.Fatalf("Add(%s): %v", path, err)
	}
	p.announcing.Lock()
	defer p.announcing.Unlock()
	a := p.lib.Announce(t.Context(), s)
	if a == AnnouncedPending { // the machine may be busy
		a = p.lib.Announce(publish.WithAnnounceWait(t.Context(), time.Minute*patience.Factor), s)
	}
	if p.DHTPeers() > 0 && a != AnnouncedDHT {
		t.Errorf("Announce(%s) = %s, want dht", path, a)
	}
	return s
}

func (p *testPeer) get(t *testing.T, what string, o GetOptions) (Got, error) {
	t.Helper()
	w, err := names.ParseWhat(what)
	if err != nil {
		t.Fatal(err)
	}
	if o.Dir == "" && o.Target == "" {
		o.Dir = p.dir
	}
	return p.lib.Get(t.Context(), w, o)
}

func TestGetByNameIDAndLinkBringsTheSharedBytes(t *testing.T) {
	testset.Slow(t)
	t.Parallel()
	net := startNetwork(t, 2)
	sharer, getter := net[1], net[2]
	for _, size := range []int{0, 1, 1023, 1024, 1025, content.GroupSize - 1, content.GroupSize, content.GroupSize + 1, 8<<20 + 7} {
		name := fmt.Sprintf("file-%d.bin", size)
		data := sharetest.Bytes(size, name)
		s := sharer.add(t, sharer.write(t, name, data), AddOptions{})
		for _, what := range []string{name, s.ID.String(), sharer.lib.Link(s).String()} {
			getter.dir = t.TempDir()
			got, err := getter.get(t, what, GetOptions{NoServe: true})
			if err != nil {
				t.Fatalf("Get(%s): %v", what, err)
			}
			sharetest.MustHold(t, filepath.Join(getter.dir, name), data)
			if got.ID != s.ID || got.Size != int64(size) || got.BytesFetched != int64(size) {
				t.Errorf("Get(%s) = %+v", what, got)
			}
		}
	}
}
