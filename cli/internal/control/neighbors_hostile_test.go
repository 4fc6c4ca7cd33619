package control

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net/http/httptest"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
)

func runLANNode(t *testing.T, c node.Config, before func(*node.Node)) *node.Node {
	t.Helper()
	c.Listen = []ma.Multiaddr{ma.StringCast("/ip4/127.0.0.1/tcp/0")}
	c.NoDHT = true
	n, err := node.New(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	before(n)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- n.Run(ctx) }()
	t.Cleanup(func() { cancel(); <-ended; n.Close() })
	<-n.Listening()
	return n
}

// If the client disconnects, the request ends without waiting for neighbors that do not answer.
func TestNeighborsEndWithTheirRequest(t *testing.T) {
	port := lanPort(t)
	runLANNode(t, node.Config{LANPort: port}, func(n *node.Node) {
		n.Handle("/p2pshare/meta/1", node.HandlerConfig{}, func(ctx context.Context, _ network.Stream) error { <-ctx.Done(); return nil })
	})
	home := t.TempDir()
	n := runLANNode(t, node.Config{LANPort: port, Dir: home}, func(*node.Node) {})
	l, err := share.Open(n, share.Config{})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	s := newNeighborServer(Config{Node: n, Library: l, Service: api.ServiceServing}, time.Now(), new(chans.Bell).Next)
	for range n.WatchNeighbors(t.Context()) {
		if len(n.Neighbors()) == 1 {
			break
		}
	}
	testset.Within(t, 2*time.Second, "a request that ends after 300 ms", func() {
		ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
		defer cancel()
		defer func() { recover() }() // the handler panics with http.ErrAbortHandler
		api.Streams(s.listNeighbors)(httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, "GET", pathNeighbors, nil))
	})
}

// A neighbor that is too busy at first is asked again while the client watches.
func TestSilentNeighborIsAskedAgain(t *testing.T) {
	testset.Long(t, "waits ten seconds")
	port := lanPort(t)
	var asked atomic.Int32
	runLANNode(t, node.Config{LANPort: port}, func(n *node.Node) {
		n.Handle("/p2pshare/meta/1", node.HandlerConfig{}, func(_ context.Context, s network.Stream) error {
			if asked.Add(1) <= 3 { // one question has three attempts
				return errors.New("busy")
			}
			for lines := bufio.NewScanner(s); lines.Scan(); {
				if _, err := io.WriteString(s, `{"end":true,"total":0}`+"\n"); err != nil {
					return err
				}
			}
			return nil
		})
	})
	ann := startWhole(t, port)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var problems []bool
	for n, err := range connect(t, ann.home).Neighbors(ctx, ProbeRequest{Watch: true}) {
		if err != nil {
			t.Fatalf("after %v: %v", problems, err)
		}
		problems = append(problems, n.Problem != "")
		if n.Problem == "" {
			break
		}
	}
	if !slices.Equal(problems, []bool{true, false}) {
		t.Errorf("the neighbor has a problem: %v, want first one and then none", problems)
	}
}
