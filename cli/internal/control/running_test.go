package control

import (
	"context"
	"crypto/sha256"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/coord/sealed"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
)

// running is a running peer on loopback with its control API.
type running struct {
	home, dir string
	node      *node.Node
	lib       *share.Library
	coord     *coord.Coord  // nil, unless started with startWhole
	sealed    *sealed.Index // nil if coord is nil
	server    *Server
	desk      desk
}

// startRunning starts a peer that asks the others first.
func startRunning(t testing.TB, others ...*running) *running {
	t.Helper()
	return startPeer(t, node.Config{NoMulticast: true}, false, others...)
}

// startWhole starts a peer that can have neighbors and join groups. Neighbors use the same lanPort.
func startWhole(t testing.TB, lanPort int, others ...*running) *running {
	t.Helper()
	return startPeer(t, node.Config{LANPort: lanPort}, true, others...)
}

// lanPort returns a port for the multicast messages of a test's peers.
func lanPort(t testing.TB) int {
	t.Helper()
	c, err := net.ListenUDP("udp4", &net.UDPAddr{})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	return c.LocalAddr().(*net.UDPAddr).Port
}

// meet waits until p has a neighbor.
func meet(t testing.TB, p *running) {
	t.Helper()
	for range p.node.WatchNeighbors(t.Context()) {
		if len(p.node.Neighbors()) > 0 {
			return
		}
	}
}

func startPeer(t testing.TB, c node.Config, groups bool, others ...*running) *running {
	t.Helper()
	p := &running{home: filepath.Join(t.TempDir(), "home"), dir: t.TempDir(), desk: desk{make(chan string, 16)}}
	c.Dir = p.home
	c.NoDHT = true
	c.Values = share.ValueRecords()
	if c.Listen == nil && c.Machine == nil {
		c.Listen = []ma.Multiaddr{ma.StringCast("/ip4/127.0.0.1/tcp/0")}
	}
	var err error
	p.node, err = node.New(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	p.lib, err = share.Open(p.node, share.Config{})
	if err != nil {
		t.Fatal(err)
	}
	runs := []func(context.Context) error{p.node.Run, p.lib.Run}
	if groups {
		// With the timing for a LAN, a leader steps down whenever a busy machine delays the members by 250 ms.
		p.coord, err = coord.Open(p.node, coord.Config{Store: p.lib})
		if err != nil {
			t.Fatal(err)
		}
		p.sealed = sealed.New(sealed.Config{Node: p.node, Library: p.lib, Coord: p.coord, Dir: filepath.Join(p.home, "sealed")})
		p.lib.SetIndex(p.sealed.Resolve, func() bool { return len(p.coord.Known()) > 0 })
		p.lib.SetSealed(p.sealed.ByID)
		p.lib.SetVersionIndex(p.sealed.Versions)
		p.lib.SetSearchIndex(p.coord.Search)
		runs = append(runs, p.coord.Run)
	}
	var peers []peer.AddrInfo
	for _, o := range others {
		peers = append(peers, o.node.AddrInfo())
	}
	p.server, err = Listen(Config{Home: p.home, Node: p.node, Library: p.lib, Coord: p.coord, Sealed: p.sealed, Service: api.ServiceServing, TCP: true,
		Values: []ConfigValue{{Key: "max_up", From: "default"}},
		Peers:  peers, Folder: filepath.Join(p.dir, "folder"), Web: testWeb, Version: "test", Machine: c.Machine,
		Settings: p.desk, PrepareStop: p.desk.prepareStop, ShowFile: p.desk.showFile, TryNetwork: p.desk.tryNetwork, RestoreSealed: failEachGroup})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	for _, run := range append(runs, p.server.Run) {
		wg.Go(func() {
			if err := run(ctx); err != nil {
				t.Errorf("run: %v", err)
			}
		})
	}
	<-p.node.Listening()
	t.Cleanup(func() {
		cancel()
		wg.Wait()
		p.server.Close()
		if p.coord != nil {
			p.coord.Close()
		}
		p.lib.Close()
		p.node.Close()
	})
	return p
}

func (p *running) add(t testing.TB, name string, data []byte) share.Share {
	t.Helper()
	path := filepath.Join(p.dir, name)
	if err := os.WriteFile(path, data, 0o644); err != nil {
		t.Fatal(err)
	}
	s, err := p.lib.Add(t.Context(), path, share.AddOptions{})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// get sends one request on its own connection, with the token if it is needed.
func (p *running) get(t testing.TB, method, path string, headers ...string) (*http.Response, []byte, error) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, p.server.Listeners.URL()+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	if !strings.HasPrefix(path, "/b3/") {
		r.Header.Set("Authorization", "Bearer "+p.server.Listeners.token)
	}
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}

	transport := &http.Transport{DisableKeepAlives: true, DisableCompression: true}
	if m := p.server.cfg.Machine; m != nil {
		transport.DialContext = m.Dial
	}
	client := &http.Client{Transport: conforming(t, transport)}
	resp, err := client.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	return resp, body, err
}

func seeded(n int, seed string) []byte {
	b := make([]byte, n)
	rand.NewChaCha8(sha256.Sum256([]byte(seed))).Read(b)
	return b
}
