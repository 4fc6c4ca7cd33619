// Package librarytest runs peers with a share.Library, for the tests of the packages below share/internal. It
// imports package share, so unit tests can't use it; see package integration.
//
// The tests of package share can't import it either, and have their own testPeer. A test belongs there if it needs
// the fields of a Library, or if a search must wait for a second answer on a busy machine.
package librarytest

import (
	"context"
	"errors"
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
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/internal/lookup/publish"
	"github.com/p2pshare/p2pshare/share/internal/shares/serve"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
)

// Peer is a running node with a library, on loopback.
type Peer struct {
	*node.Node
	Lib    *share.Library
	Folder string // a separate directory for its files
	// announcing is held by one of the parallel tests at a time, because each waits a second for records.
	announcing *sync.Mutex
	gate       *gate // nil if the caller runs the library
}

// NewPeer joins a node and its library, which the caller runs and closes.
func NewPeer(n *node.Node, lib *share.Library, folder string) *Peer {
	return &Peer{n, lib, folder, new(sync.Mutex), nil}
}

// Start runs a peer until the test ends, or stop is called. It uses a local network only if a LANPort is
// given.
func Start(t *testing.T, c node.Config) (p *Peer, stop func()) {
	t.Helper()
	return StartWith(t, c, share.Config{})
}

// StartWith is like Start, with a configuration of the library.
func StartWith(t *testing.T, c node.Config, lc share.Config) (p *Peer, stop func()) {
	t.Helper()
	if c.Listen == nil {
		c.Listen = []ma.Multiaddr{ma.StringCast("/ip4/127.0.0.1/tcp/0")}
	}
	if c.Dir == "" {
		c.Dir = t.TempDir()
	}
	c.NoMulticast = c.LANPort == 0
	c.Values = share.ValueRecords()
	ctx, cancel := context.WithCancel(t.Context())
	n, err := peertest.NewNode(ctx, t, c)
	if err != nil {
		t.Fatal(err)
	}
	lib, err := share.Open(n, lc)
	if err != nil {
		t.Fatal(err)
	}
	uploads := new(gate)
	ended := make(chan error, 2)
	go func() { ended <- n.Run(ctx) }()
	go func() { ended <- lib.Run(serve.WithGate(ctx, uploads.admit)) }()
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
	p = NewPeer(n, lib, t.TempDir())
	p.gate = uploads
	return p, stop
}

// Fresh returns the same peer with another download directory, for parallel tests.
func (p *Peer) Fresh(t *testing.T) *Peer {
	return &Peer{p.Node, p.Lib, t.TempDir(), p.announcing, p.gate}
}

// AwaitDHT waits until p has entered the DHT. On a busy machine, the first answers can arrive after WaitDHT has
// returned false.
func AwaitDHT(t *testing.T, p *Peer) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for !p.WaitDHT(ctx) {
		if chans.Await(ctx, time.After(100*time.Millisecond)) != nil {
			t.Fatal("a peer did not enter the DHT")
		}
	}
}

// StartNetwork runs a helper, and peers that use it as their entry.
func StartNetwork(t *testing.T, peers int) []*Peer {
	t.Helper()
	helper, _ := Start(t, node.Config{Role: node.RoleHelper})
	boot := []peer.AddrInfo{helper.AddrInfo()}
	all := []*Peer{helper}
	for range peers {
		p, _ := Start(t, node.Config{Bootstrap: boot})
		AwaitDHT(t, p)
		all = append(all, p)
	}
	return all
}

// StartNeighbor runs a peer that shares one file, and uses no DHT.
func StartNeighbor(t *testing.T, port int, name string, data []byte, o share.AddOptions) (*Peer, report.Share) {
	t.Helper()
	p, _ := Start(t, node.Config{LANPort: port, NoDHT: true})
	path := filepath.Join(p.Folder, name)
	if err := os.WriteFile(path, data, 0o644); err != nil {
		t.Fatal(err)
	}
	s, err := p.Lib.Add(t.Context(), path, o)
	if err != nil {
		t.Fatal(err)
	}
	return p, s
}

// Write creates a file in p.Folder, and returns its path.
func (p *Peer) Write(t *testing.T, name string, data []byte) string {
	t.Helper()
	path := filepath.Join(p.Folder, filepath.FromSlash(name))
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, data, 0o644); err != nil {
		t.Fatal(err)
	}
	return path
}

// Add shares path, and waits until it is announced.
func (p *Peer) Add(t *testing.T, path string, o share.AddOptions) report.Share {
	t.Helper()
	s, err := p.Lib.Add(t.Context(), path, o)
	if err != nil {
		t.Fatalf("Add(%s): %v", path, err)
	}
	p.announcing.Lock()
	defer p.announcing.Unlock()
	a := p.Lib.Announce(t.Context(), s)
	if a == share.AnnouncedPending { // the machine may be busy
		a = p.Lib.Announce(publish.WithAnnounceWait(t.Context(), time.Minute*patience.Factor), s)
	}
	if p.DHTPeers() > 0 && a != share.AnnouncedDHT {
		t.Errorf("Announce(%s) = %s, want dht", path, a)
	}
	return s
}

// Get downloads a name, an ID or a link, by default to p.Folder.
func (p *Peer) Get(t *testing.T, what string, o share.GetOptions) (share.Got, error) {
	t.Helper()
	w, err := names.ParseWhat(what)
	if err != nil {
		t.Fatal(err)
	}
	if o.Dir == "" && o.Target == "" {
		o.Dir = p.Folder
	}
	return p.Lib.Get(t.Context(), w, o)
}
