package fetch

import (
	"bytes"
	"context"
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// openSource opens n as a source without bulk connections.
func openSource(t *testing.T, n *node.Node) *Remote {
	t.Helper()
	self, getter := startEngine(t)
	if err := self.Connect(t.Context(), n.AddrInfo()); err != nil {
		t.Fatal(err)
	}
	r, err := getter.OpenRemote(t.Context(), n.ID(), nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.Close)
	r.width.adjusting = true // prevents a call of adjustLaneCount, because a busy machine looks like a long line
	return r
}

// openWide opens n as a source and waits for all bulk connections.
func openWide(t *testing.T, n *node.Node, id content.ID) *Remote {
	t.Helper()
	r := openSource(t, n)
	r.OpenBulkConns(t.Context(), id)
	r.opening.Wait()
	return r
}

// mustBring downloads all of data from r, in spans of 16 groups.
func mustBring(t *testing.T, r *Remote, id content.ID, data []byte) {
	t.Helper()
	got := make([]byte, len(data))
	size := int64(len(data))
	var wg sync.WaitGroup
	for first := int64(0); first < content.GroupCount(size); first += 16 {
		wg.Go(func() {
			span := content.Span{First: first, Count: min(16, content.GroupCount(size)-first)}
			err := r.Span(t.Context(), id, size, span, func(i int64, b []byte) error {
				copy(got[i*content.GroupSize:], b)
				return nil
			})
			if err != nil {
				t.Errorf("span %v: %v", span, err)
			}
		})
	}
	wg.Wait()
	if !bytes.Equal(got, data) {
		t.Error("the downloaded data differs from the original")
	}
}

func TestSpansComeOverBulkConnections(t *testing.T) {
	data := sharetest.Bytes(16<<20, "bulk")
	b := &peertest.BulkServer{Liar: peertest.NewLiar(t, data, peertest.NoLie)}
	b.Stream = func(node.Stream) error { return errors.New("nothing is to come this way") }
	r := openWide(t, peertest.StartBulk(t, b), b.ID)
	if len(r.lanes.bulk) != BulkLanes {
		t.Fatalf("there are %d bulk connections, want %d", len(r.lanes.bulk), BulkLanes)
	}
	mustBring(t, r, b.ID, data)
	// Small requests also use them once the first stream has broken.
	if size, err := r.Size(t.Context(), b.ID); size != int64(len(data)) || err != nil {
		t.Errorf("size = %d, %v", size, err)
	}
	values, err := r.Values(t.Context(), b.ID, 0, 0, content.GroupCount(int64(len(data))))
	if err != nil || !bytes.Equal(values, b.Outboard) {
		t.Errorf("the outboard is wrong or missing: %v", err)
	}
}

// cutStream breaks after a number of bytes.
type cutStream struct {
	node.Stream
	left int
}

func (c *cutStream) Write(p []byte) (int, error) {
	c.left -= len(p)
	if c.left < 0 {
		c.Stream.Write(p[:len(p)/2]) // in the middle of a frame
		return 0, io.ErrClosedPipe
	}
	return c.Stream.Write(p)
}

func TestBrokenBulkConnectionsAreReplaced(t *testing.T) {
	data := sharetest.Bytes(32<<20, "cut")
	b := &peertest.BulkServer{Liar: peertest.NewLiar(t, data, peertest.NoLie)}
	b.Bulk = func(s node.Stream) error { return b.Answer(&cutStream{s, 5 << 20}) }
	r := openWide(t, peertest.StartBulk(t, b), b.ID)
	mustBring(t, r, b.ID, data)
	if len(r.lanes.bulk) > 0 || len(r.lanes.broken) != BulkLanes {
		t.Errorf("%d connections are left and %d broken, want all broken", len(r.lanes.bulk), len(r.lanes.broken))
	}
}

func TestRefusedBulkConnectionsAreTriedAgain(t *testing.T) {
	data := sharetest.Bytes(2*bulkMin, "refused")
	b := &peertest.BulkServer{Liar: peertest.NewLiar(t, data, peertest.NoLie)}
	var asked atomic.Int64
	b.Bulk = func(s node.Stream) error {
		if asked.Add(1) <= BulkLanes {
			return errors.New("busy")
		}
		return b.Answer(s)
	}
	r := openWide(t, peertest.StartBulk(t, b), b.ID)
	r.OpenBulkConns(t.Context(), b.ID) // has no effect so soon
	r.opening.Wait()
	if n := asked.Load(); n != BulkLanes || len(r.lanes.bulk) > 0 {
		t.Errorf("%d connections were tried, and %d work, want %d and none", n, len(r.lanes.bulk), BulkLanes)
	}
	mustBring(t, r, b.ID, data)
	r.opening.Wait()
	if len(r.lanes.bulk) != BulkLanes {
		t.Errorf("%d connections work at the end, want %d", len(r.lanes.bulk), BulkLanes)
	}
}

// A better connection may replace the first one while bulk connections are being opened.
func TestBulkConnectionsAreOpenedAfterReplacement(t *testing.T) {
	first, _ := peertest.NewPipe()
	second, _ := peertest.NewPipe()
	third, _ := peertest.NewPipe()
	replaced := make(chan struct{})
	r := NewRemote("other", node.StreamOf(first), func(context.Context) (node.Stream, error) {
		<-replaced
		return nil, errors.New("refused")
	})
	defer r.Close()
	r.OpenBulkConns(t.Context(), content.ID{})
	old := r.lanes.main
	if !r.replaceMainConn(t.Context(), old, newLane(node.StreamOf(second), nil, nil)) || !r.replaceMainConn(t.Context(), old, newLane(node.StreamOf(third), nil, nil)) {
		t.Error("there is no usable connection after the replacement")
	}
	close(replaced)
	r.opening.Wait()
	if r.width.opensFrom != 0 {
		t.Errorf("bulk connections are only opened after %d bytes, want at once", r.width.opensFrom)
	}
}

// While OpenBulkConns opens bulk connections, adjustLaneCount may want to have as many.
func TestOpeningConnectionsAreCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := peertest.NewLiar(t, []byte("data"), peertest.NoLie)
		gate := make(chan struct{})
		var opened atomic.Int32
		ours, _ := peertest.NewPipe()
		r := NewRemote("other", node.StreamOf(ours), func(context.Context) (node.Stream, error) {
			opened.Add(1)
			<-gate
			ours, theirs := peertest.NewPipe()
			go l.Answer(theirs)
			return node.StreamOf(ours), nil
		})
		r.OpenBulkConns(t.Context(), l.ID)
		synctest.Wait()
		r.opening.Go(func() { r.setLaneCount(t.Context(), l.ID, BulkLanes) })
		synctest.Wait()
		if n := opened.Load(); n != BulkLanes {
			t.Errorf("%d bulk connections are being opened, want %d", n, BulkLanes)
		}
		close(gate)
		r.opening.Wait()
		if len(r.lanes.bulk) != BulkLanes || r.lanes.opening != 0 {
			t.Errorf("%d bulk connections are open, and %d count as being opened, want %d and none", len(r.lanes.bulk), r.lanes.opening, BulkLanes)
		}
		r.Close()
	})
}

// A source that closes each connection must not be dialled forever.
func TestIdleConnectionsAreRenewedAFewTimes(t *testing.T) {
	b := &peertest.BulkServer{Liar: peertest.NewLiar(t, []byte("data"), peertest.NoLie)}
	b.Stream = func(s node.Stream) error {
		tag, q := peertest.ReadRequest(t, s)
		_, err := s.Write(b.Honest(tag, q))
		return err
	}
	r := openSource(t, peertest.StartBulk(t, b))
	for n := 0; ; n++ {
		if _, err := r.Size(t.Context(), b.ID); err != nil || n > turnedAwayMax {
			if n != turnedAwayMax+1 || err == nil {
				t.Errorf("%d requests were answered, and then: %v; want %d", n, err, turnedAwayMax+1)
			}
			return
		}
		<-r.lanes.main.done
	}
}

// A busy source may close idle connections as often as it likes, because the next request is sent after a pause.
func TestConnectionsToABusySourceAreRenewed(t *testing.T) {
	b := &peertest.BulkServer{Liar: peertest.NewLiar(t, []byte("data"), peertest.NoLie)}
	b.Stream = func(s node.Stream) error {
		tag, _ := peertest.ReadRequest(t, s)
		text := "busy"
		_, err := s.Write(append(wire.AppendHeader(nil, wire.FrameError, tag, 1+len(text)), byte(wire.CodeBusy)))
		if err == nil {
			_, err = io.WriteString(s, text)
		}
		return err
	}
	r := openSource(t, peertest.StartBulk(t, b))
	for n := range 2 * turnedAwayMax {
		if _, err := r.Size(t.Context(), b.ID); !errors.Is(err, ErrBusy) {
			t.Fatalf("request %d: %v, want busy", n, err)
		}
		<-r.lanes.main.done
	}
}

func TestSourceIsLostWithItsLastLane(t *testing.T) {
	data := sharetest.Bytes(32<<20, "lost")
	b := &peertest.BulkServer{Liar: peertest.NewLiar(t, data, peertest.NoLie)}
	cut := func(s node.Stream) error { return b.Answer(&cutStream{s, 5 << 20}) }
	b.Stream = cut
	b.Bulk = cut
	r := openWide(t, peertest.StartBulk(t, b), b.ID)
	var err error
	for range 8 {
		if err == nil {
			err = r.Span(t.Context(), b.ID, int64(len(data)), content.Span{Count: 16}, func(int64, []byte) error { return nil })
		}
	}
	if err == nil || errors.Is(err, report.ErrCorrupt) {
		t.Errorf("span = %v, want the network's error", err)
	}
}

func TestDepthFollowsRateAndRoundTrip(t *testing.T) {
	for _, test := range []struct {
		rate      float64 // MB/s
		roundTrip time.Duration
		want      int
	}{
		{0, 0, spansMin}, // no measurement yet
		{0, 80 * time.Millisecond, 16},
		{2000, 500 * time.Microsecond, spansMin}, // loopback
		{10, 300 * time.Millisecond, spansMin},
		{200, 80 * time.Millisecond, 8}, // 16 MiB are in transit, so twice as much is requested
		{280, 80 * time.Millisecond, 11},
		{1000, 80 * time.Millisecond, spansMax},
	} {
		var f flowMeter
		start := time.Now()
		f.addBytes(0, start)
		f.addBytes(int64(test.rate*1e6/10), start.Add(100*time.Millisecond))
		if got := f.maxPendingRequests(test.roundTrip); got != test.want {
			t.Errorf("depth at %.0f MB/s and %s = %d, want %d", test.rate, test.roundTrip, got, test.want)
		}
	}
}
