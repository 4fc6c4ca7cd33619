package e2e

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	p2ppeer "github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// writer is a node in this process that is not a member but may write to the group. It has its own
// connection.
type writer struct {
	node  *node.Node
	coord *coord.Coord
}

// newWriters runs count nodes until the test ends. An admin of the group grants each the role writer.
func newWriters(t testing.TB, admin *member, count int) []*writer {
	t.Helper()
	var all []*writer
	for range count {
		n, err := node.New(t.Context(), node.Config{Listen: []ma.Multiaddr{ma.StringCast("/ip4/127.0.0.1/tcp/0")}, NoDHT: true, NoMulticast: true})
		if err != nil {
			t.Fatal(err)
		}
		c, err := coord.Open(n, coord.Config{Dir: t.TempDir()})
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(context.Background())
		ended := make(chan error, 1)
		go func() { ended <- n.Run(ctx) }()
		<-n.Listening()
		t.Cleanup(func() {
			err := c.Close()
			cancel()
			if err := errors.Join(err, <-ended, n.Close()); err != nil {
				t.Errorf("stop a writer: %v", err)
			}
		})
		if r := admin.RunPlain(t, "group", "grant", n.ID().String(), "writer"); r.Code != 0 {
			t.Fatalf("group grant: exit %d\n%s", r.Code, r.Stderr)
		}
		all = append(all, &writer{n, c})
	}
	return all
}

// ask returns a client for the group that sends its requests to these members, in this order.
func (w *writer) ask(t testing.TB, group coord.GroupID, via ...*member) *coord.Client {
	t.Helper()
	return w.coord.Client(group, addrsOf(t, via)...)
}

// addrsOf returns the addresses of members.
func addrsOf(t testing.TB, all []*member) (infos []p2ppeer.AddrInfo) {
	t.Helper()
	for _, m := range all {
		info, err := p2ppeer.AddrInfoFromString(m.daemon.Addr(t))
		if err != nil {
			t.Fatal(err)
		}
		infos = append(infos, *info)
	}
	return infos
}

// groupID returns the ID of the only group of a member.
func groupID(t testing.TB, m *member) coord.GroupID {
	t.Helper()
	r := m.RunPlain(t, "group", "status")
	if r.Code != 0 || len(r.Events) == 0 {
		t.Fatalf("group status: exit %d\n%s", r.Code, r.Stderr)
	}
	id, err := coord.ParseGroupID(r.Events[0].Text("id"))
	if err != nil {
		t.Fatal(err)
	}
	return id
}

// leaderFirst waits for a leader, and returns the members with the leader first.
func leaderFirst(t testing.TB, all []*member) []*member {
	t.Helper()
	status := awaitGroup(t, all[0], "a leader", func(g lab.Event) bool { return g.Text("leader") != "" })
	i := slices.IndexFunc(all, func(m *member) bool { return m.id == status.Text("leader") })
	if i < 0 {
		t.Fatalf("the leader is none of the members: %v", status)
	}
	list := slices.Clone(all)
	list[0], list[i] = list[i], list[0]
	return list
}

// contentID returns the nth of many unrelated content IDs.
func contentID(n int) content.ID {
	return content.ID(sha256.Sum256(binary.BigEndian.AppendUint64(nil, uint64(n))))
}

// filePin returns the nth pin of a large group, with a typical file name and one of fifty sources with three
// addresses each.
func filePin(n int) coord.PinOptions {
	return coord.PinOptions{
		Name: share.Name(fmt.Sprintf("Report %07d.pdf", n)), ID: contentID(n), Kind: coord.KindFile, Size: int64(n) * 977,
		Source: &coord.Source{Peer: coord.Peer(fmt.Sprintf("12D3KooWSource%02d5oXy8m2ZGwk3nU3y9Nn2nq7vTfLQ2aJpXy", n%50)),
			Addrs: []string{"/ip4/192.168.10.20/tcp/24042", "/ip4/192.168.10.20/udp/24042/quic-v1", "/ip6/2001:db8::1234/tcp/24042"}},
	}
}

// valuePin returns a pin with 256 bytes of data: 32 for the content ID, 52 for the source's peer ID, 28 for
// its address, and 144 for the name.
func valuePin(n int) coord.PinOptions {
	p := filePin(n)
	p.Source.Addrs = p.Source.Addrs[:1]
	rest := 256 - len(p.ID) - len(p.Source.Peer) - len(p.Source.Addrs[0])
	name := fmt.Sprintf("report %012d ", n)
	p.Name = share.Name(name + strings.Repeat("x", rest-len(name)))
	return p
}

// writeLoad is the result of a series of writes.
type writeLoad struct {
	writes  int
	took    time.Duration
	latency []time.Duration // of each write, sorted
}

func (l writeLoad) perSecond() float64 { return float64(l.writes) / l.took.Seconds() }

func (l writeLoad) quantile(q float64) time.Duration {
	if len(l.latency) == 0 {
		return 0
	}
	return l.latency[min(len(l.latency)-1, int(q*float64(len(l.latency))))]
}

func (l writeLoad) String() string {
	return fmt.Sprintf("%d writes in %v, %.0f/s; p50 %v, p99 %v, max %v", l.writes, l.took.Round(10*time.Millisecond), l.perSecond(),
		l.quantile(0.5).Round(10*time.Microsecond), l.quantile(0.99).Round(10*time.Microsecond), l.quantile(1).Round(10*time.Microsecond))
}

// write pins the results of pin(n), with n from next, and with inFlight concurrent writes. It stops after
// count writes or when ctx ends. A failed write is an error.
func write(ctx context.Context, clients []*coord.Client, inFlight, count int, next *atomic.Int64, pin func(int) coord.PinOptions) (writeLoad, error) {
	var (
		mu    sync.Mutex
		total writeLoad
		errs  []error
		left  atomic.Int64
		tasks sync.WaitGroup
	)
	left.Store(int64(count))
	began := time.Now()
	for i := range inFlight {
		cl := clients[i%len(clients)]
		tasks.Go(func() {
			var latency []time.Duration
			var err error
			for ctx.Err() == nil && err == nil && left.Add(-1) >= 0 {
				at := time.Now()
				// Don't use ctx: a write that has begun must end, and is counted.
				if err = pinWhenLed(context.Background(), cl, pin(int(next.Add(1)))); err == nil {
					latency = append(latency, time.Since(at))
				}
			}
			mu.Lock()
			defer mu.Unlock()
			total.latency = append(total.latency, latency...)
			if err != nil {
				errs = append(errs, err)
			}
		})
	}
	tasks.Wait()
	total.took = time.Since(began)
	total.writes = len(total.latency)
	slices.Sort(total.latency)
	return total, errors.Join(errs...)
}

// pinWhenLed pins. If the group has no leader for some seconds, it repeats the write.
func pinWhenLed(ctx context.Context, cl *coord.Client, o coord.PinOptions) error {
	tick := time.NewTicker(askEvery)
	defer tick.Stop()
	for deadline := time.Now().Add(electionMax); ; <-tick.C {
		_, err := cl.Pin(ctx, o)
		if err == nil || !coord.Unavailable(err) || ctx.Err() != nil || time.Now().After(deadline) {
			return err
		}
	}
}
