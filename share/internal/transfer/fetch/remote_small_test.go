package fetch

import (
	"bytes"
	"context"
	"errors"
	"io"
	"maps"
	"testing"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
)

// smallServer returns a server that has all of contents.
func smallServer(t *testing.T, contents map[content.ID][]byte) *peertest.BulkServer {
	t.Helper()
	return &peertest.BulkServer{Liar: peertest.NewLiar(t, []byte("another file"), func(_ *peertest.Liar, tag uint32, q wire.DataRequest) []byte {
		if data, ok := contents[q.ID]; ok && q.Kind == wire.FrameSpan {
			return peertest.Frame(wire.FrameLast, tag, peertest.BE64(0), data)
		}
		return nil
	})}
}

func TestSmallFilesComeOverAllBulkConnections(t *testing.T) {
	contents := smallContents(1000)
	b := smallServer(t, contents)
	b.Stream = func(node.Stream) error { return errors.New("nothing is to come this way") }
	r := openWide(t, peertest.StartBulk(t, b), b.ID)
	saved, lost := getSmall(t, contents, r)
	if !maps.EqualFunc(contents, saved, bytes.Equal) || len(lost) > 0 {
		t.Errorf("%d of %d files were saved, and %d lost", len(saved), len(contents), len(lost))
	}
	for _, l := range r.lanes.bulk {
		if n := l.pendingBytes.Load(); n != 0 {
			t.Errorf("%d bytes count as pending at the end", n)
		}
		if n := l.in.received.Load(); n < 1000 { // the answer to the first request alone has 21 bytes
			t.Errorf("a connection has sent only %d bytes", n)
		}
	}
}

func TestSmallFilesGoToTheLeastBusyConnections(t *testing.T) {
	main := &lane{}
	r := &Remote{lanes: laneSet{main: main}}
	made := files(10)
	for _, f := range made {
		f.Entry.Size = 100
	}
	if got := r.spreadOverLanes(made[:3]); len(got[main]) != 3 {
		t.Errorf("the main connection gets %v of 3 files without bulk connections", got[main])
	}
	r.lanes.bulk = []*lane{{}, {}, {}}
	r.lanes.bulk[0].pendingBytes.Store(700)
	r.lanes.bulk[1].pendingBytes.Store(200)
	got := r.spreadOverLanes(made)
	for i, want := range []int{0, 4, 6} { // then the others have 600 pending bytes each
		if n := len(got[r.lanes.bulk[i]]); n != want {
			t.Errorf("connection %d gets %d files, want %d", i, n, want)
		}
	}
}

// Tiny files weigh nothing beside large ones, but a peer takes only so many requests on one connection.
func TestNoConnectionGetsTooManySmallFiles(t *testing.T) {
	r := &Remote{lanes: laneSet{main: &lane{}, bulk: []*lane{{}, {}}}}
	r.lanes.bulk[0].pendingBytes.Store(1 << 30)
	for _, assigned := range r.spreadOverLanes(files(2 * smallWindowMax)) {
		if len(assigned) != smallWindowMax {
			t.Errorf("a connection gets %d files, want %d", len(assigned), smallWindowMax)
		}
	}
}

func TestEachConnectionToADistantSourceHasItsOwnSmallFiles(t *testing.T) {
	for trip, want := range map[time.Duration]int{time.Millisecond: smallWindowMax, 80 * time.Millisecond: 3 * smallWindowMax} {
		r := &Remote{lanes: laneSet{main: &lane{rtt: trip}, bulk: []*lane{{}, {}, {}}}}
		if got := r.maxPendingFiles(); got != want {
			t.Errorf("with a round trip of %v, %d files are requested at a time, want %d", trip, got, want)
		}
	}
}

// If connections break, the missing files are requested from the same source over those that are left.
func TestSmallFilesOfBrokenConnections(t *testing.T) {
	contents := smallContents(1000)
	b := smallServer(t, contents)
	b.Bulk = func(s node.Stream) error { return b.Answer(&cutStream{s, 250_000}) }
	r := openWide(t, peertest.StartBulk(t, b), b.ID)
	saved, lost := getSmall(t, contents, r)
	if !maps.EqualFunc(contents, saved, bytes.Equal) || len(lost) > 0 {
		t.Errorf("%d of %d files were saved, and %d lost", len(saved), len(contents), len(lost))
	}
	if len(r.lanes.broken) != BulkLanes {
		t.Errorf("%d connections have broken, want %d", len(r.lanes.broken), BulkLanes)
	}
}

// A source may close an idle connection to make room for others.
func TestSmallFilesAfterTheirConnectionWasClosed(t *testing.T) {
	contents := smallContents(20)
	b := smallServer(t, contents)
	opened := make(chan node.Stream, 2)
	b.Stream = func(s node.Stream) error {
		opened <- s
		return b.Answer(s)
	}
	r := openSource(t, peertest.StartBulk(t, b))
	for range 2 {
		saved, lost := getSmall(t, contents, r)
		if !maps.EqualFunc(contents, saved, bytes.Equal) || len(lost) > 0 {
			t.Errorf("%d of %d files were saved, and %d lost", len(saved), len(contents), len(lost))
		}
		(<-opened).Reset()
		<-r.lanes.main.done
	}
}

// The pending files on one connection are a reason to close it only if they are large.
func TestManyTinyFilesDoNotRetireTheirConnection(t *testing.T) {
	const rate = 1e6
	for size, want := range map[int64]bool{1000: false, content.GroupSize: true} {
		near, far := peertest.NewPipe()
		busy := newLane(node.StreamOf(near), nil, nil)
		go io.Copy(io.Discard, far) // until busy is closed
		made := files(100)
		for _, f := range made {
			f.Entry.Size = size
		}
		busy.requestSmallFiles(made, false, func(*SmallFile, []byte, error) {})
		r := &Remote{lanes: laneSet{bulk: []*lane{{}, busy}}}
		if got := r.retireBusiestLane(rate); got != want {
			t.Errorf("a connection with 100 pending files of %d bytes is retired: %v, want %v", size, got, want)
		}
		busy.close()
	}
}

// When a connection is no longer wanted, its peer must not first send all pending files over it.
func TestRetiredConnectionsCancelSmallFiles(t *testing.T) {
	near, far := peertest.NewPipe()
	l := newLane(node.StreamOf(near), nil, nil)
	defer l.close()
	go func() {
		l.requestSmallFiles(files(1), false, func(*SmallFile, []byte, error) {})
		l.drainAndClose()
		near.Reset()
	}()
	for _, want := range []wire.FrameType{wire.FrameSpan, wire.FrameCancel} {
		if _, q := peertest.ReadRequest(t, far); q.Kind != want {
			t.Errorf("received a request of type %v, want %v", q.Kind, want)
		}
	}
}

// Wrong files are requested again from the same source, over the same connections. The readers of these
// connections must not wait for that.
func TestManyWrongSmallFilesDoNotBlockTheirConnection(t *testing.T) {
	contents := smallContents(300)
	wrong := smallServer(t, contents)
	honest := wrong.Lie
	wrong.Lie = func(l *peertest.Liar, tag uint32, q wire.DataRequest) []byte {
		if _, ok := contents[q.ID]; ok && q.Kind == wire.FrameSpan {
			return peertest.Frame(wire.FrameLast, tag, peertest.BE64(0), []byte("wrong"))
		}
		return honest(l, tag, q)
	}
	other := smallServer(t, contents)
	saved, lost := getSmall(t, contents, openWide(t, peertest.StartBulk(t, wrong), wrong.ID), openWide(t, peertest.StartBulk(t, other), other.ID))
	if !maps.EqualFunc(contents, saved, bytes.Equal) || len(lost) > 0 {
		t.Errorf("%d of %d files were saved, and %d lost", len(saved), len(contents), len(lost))
	}
}

func TestLargeDownloadsOpenBulkConnectionsAtOnce(t *testing.T) {
	for _, early := range []bool{true, false} { // whether the size is known before the source is dialled
		for bytes, want := range map[int64]int{bulkMin - 1: 0, bulkMin: BulkLanes} {
			inAwayNet(t, 1, func(t *testing.T, ctx context.Context, a *away) {
				if early {
					a.sources.ExpectBytes(ctx, bytes)
				}
				a.sources.TryPeer(ctx, a.sharers[0].AddrInfo())
				live, more, change := a.sources.Current()
				for ; more; live, more, change = a.sources.Current() {
					<-change
				}
				if !early {
					a.sources.ExpectBytes(ctx, bytes)
				}
				synctest.Wait()
				r := live[len(live)-1].(*Remote)
				r.mu.Lock()
				defer r.mu.Unlock()
				if r.width.planned != want {
					t.Errorf("%d connections are opened for %d bytes, want %d; size known early: %v", r.width.planned, bytes, want, early)
				}
			})
		}
	}
}

type viaStream struct {
	node.Stream
	via node.Via
}

func (s viaStream) Via() node.Via { return s.via }

func TestBulkConnectionsToDistantSourcesAreWorthOpeningEarlier(t *testing.T) {
	for _, test := range []struct {
		via  node.Via
		trip time.Duration // 0: not measured yet
		want int64
	}{
		{node.ViaLAN, 0, bulkMin},
		{node.ViaLAN, farRTT, bulkMinFar}, // a VPN
		{node.ViaDirect, 0, bulkMinFar},
		{node.ViaDirect, farRTT / 2, bulkMin},
	} {
		r := &Remote{lanes: laneSet{main: &lane{stream: viaStream{via: test.via}, rtt: test.trip}}}
		if got := r.bulkThreshold(); got != test.want {
			t.Errorf("the threshold for a source via %s at %s is %d bytes, want %d", test.via, test.trip, got, test.want)
		}
	}
}
