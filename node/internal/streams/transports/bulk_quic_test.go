package transports

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	rcmgr "github.com/libp2p/go-libp2p/p2p/host/resource-manager"
	"github.com/p2pshare/p2pshare/node/internal/streams/serving"
)

const testProtocol = "/test/1"

// runBulk serves the bulk connections of a host until the test ends.
func runBulk(t *testing.T, h host.Host, set *Set, fn func(context.Context, *BulkConn) error) *Bulk {
	log := slog.New(slog.DiscardHandler)
	handlers := serving.New(log)
	b, err := NewBulk(h, set, handlers, log)
	if err != nil {
		t.Fatal(err)
	}
	b.Handle(testProtocol, serving.HandlerConfig{}, fn)
	var running sync.WaitGroup
	running.Go(func() { b.Run(t.Context()) })
	t.Cleanup(func() {
		handlers.Drain()
		running.Wait()
	})
	return b
}

func sayHello(_ context.Context, c *BulkConn) error {
	_, err := io.WriteString(c, "hello")
	return err
}

// readAll returns what a peer sends over a new bulk connection.
func readAll(t *testing.T, from *Bulk, p peer.ID, r quicRoute) (string, error) {
	c, err := from.dialQUIC(t.Context(), p, testProtocol, r)
	if err != nil {
		return "", err
	}
	defer c.Reset()
	got, err := io.ReadAll(c)
	return string(got), err
}

// connect returns when both hosts know of their connection.
func connect(t *testing.T, from, to host.Host) {
	t.Helper()
	if err := from.Connect(t.Context(), peer.AddrInfo{ID: to.ID(), Addrs: to.Addrs()}); err != nil {
		t.Fatal(err)
	}
}

func TestBulkConnectionsUseThePathOfTheFirstOne(t *testing.T) {
	p := newPathPair(t, time.Hour)
	callers := make(chan string, 2)
	tellCaller := func(ctx context.Context, c *BulkConn) error {
		callers <- c.carrier.(quicCaller).remoteAddr().String()
		return sayHello(ctx, c)
	}
	strict := runBulk(t, p.strict, p.set, tellCaller)
	other := runBulk(t, p.other, p.otherSet, tellCaller)
	connect(t, p.strict, p.other)
	for _, way := range []struct {
		from     *Bulk
		to       peer.ID
		wantFrom string
	}{{strict, p.other.ID(), p.addr.String()}, {other, p.strict.ID(), p.other.Addrs()[0].String()}} {
		route, _ := way.from.findQUICRoute(way.to)
		if got, err := readAll(t, way.from, way.to, route); err != nil || got != "hello" {
			t.Fatalf("the peer has sent %q: %v", got, err)
		}
		if from := <-callers; from != way.wantFrom {
			t.Errorf("the connection comes from %s, want %s", from, way.wantFrom)
		}
	}
}

func TestBulkConnectionOverQUICNeedsTheRightPeerAndOneOfLibp2p(t *testing.T) {
	server, serverSet := newQUICHost(t)
	client, clientSet := newQUICHost(t)
	runBulk(t, server, serverSet, sayHello)
	from := runBulk(t, client, clientSet, sayHello)
	route := quicRoute{to: server.Addrs()[0]}
	if got, _ := readAll(t, from, server.ID(), route); got != "" {
		t.Errorf("a peer that is not connected gets %q", got)
	}
	connect(t, client, server)
	stranger, _ := newQUICHost(t)
	if got, err := readAll(t, from, stranger.ID(), route); err == nil {
		t.Errorf("another peer than the wanted one has sent %q", got)
	}
	if got, err := readAll(t, from, server.ID(), route); got != "hello" {
		t.Errorf("a connected peer gets %q: %v", got, err)
	}
}

// The first congestion window of each connection has about 40 KiB.
func TestWindowsOfOnePeerCountAgainstItsMemory(t *testing.T) {
	limits := rcmgr.PartialLimitConfig{PeerDefault: rcmgr.ResourceLimits{Memory: 512 << 10}}
	resources, err := rcmgr.NewResourceManager(rcmgr.NewFixedLimiter(limits.Build(rcmgr.InfiniteLimits)), rcmgr.WithMetricsDisabled())
	if err != nil {
		t.Fatal(err)
	}
	server, serverSet := newQUICHost(t, libp2p.ResourceManager(resources))
	client, clientSet := newQUICHost(t, libp2p.ResourceManager(&network.NullResourceManager{}))
	results := make(chan error, 1)
	runBulk(t, server, serverSet, func(ctx context.Context, c *BulkConn) error {
		results <- sayHello(ctx, c)
		<-ctx.Done()
		return nil
	})
	from := runBulk(t, client, clientSet, sayHello)
	connect(t, client, server)
	for open := range 8 {
		c, err := from.dialQUIC(t.Context(), server.ID(), testProtocol, quicRoute{to: server.Addrs()[0]})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Reset()
		if err := <-results; err != nil {
			if open == 0 || !errors.Is(err, network.ErrResourceLimitExceeded) {
				t.Errorf("beside %d connections, Write = %v", open, err)
			}
			return
		}
	}
	t.Error("the peer's connections may hold any memory")
}

func TestPreferredDialWinsUnlessItIsLateOrFails(t *testing.T) {
	preferred := &BulkConn{}
	second := &BulkConn{}
	opens := func(c *BulkConn) bulkDial { return func(context.Context) (*BulkConn, error) { return c, nil } }
	fails := func(context.Context) (*BulkConn, error) { return nil, io.EOF }
	hangs := func(ctx context.Context) (*BulkConn, error) {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	isSlow := func(context.Context) (*BulkConn, error) {
		time.Sleep(2 * time.Second)
		return preferred, nil
	}
	for name, test := range map[string]struct {
		preferred, second bulkDial
		want              *BulkConn
		after             time.Duration
	}{
		"it opens":                  {opens(preferred), opens(second), preferred, 0},
		"it fails":                  {fails, opens(second), second, 0},
		"it hangs":                  {hangs, opens(second), second, time.Second},
		"it is slow, the other too": {isSlow, hangs, preferred, 2 * time.Second},
		"both hang":                 {hangs, hangs, nil, BulkDialTimeout},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			got, err := dialFirstOf(t.Context(), test.preferred, test.second, time.Second)
			if got != test.want || (err == nil) != (got != nil) || time.Since(began) != test.after {
				t.Errorf("%s: the right one: %t, error %v, after %v", name, got == test.want, err, time.Since(began))
			}
		})
	}
}
