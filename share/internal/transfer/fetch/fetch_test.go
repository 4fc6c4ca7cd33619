package fetch

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// The tests in this file run a Fetch with sources in memory and with peers at the other end of a pipe, on a
// fake clock.

// madeSource is a source with data in memory. onSpan, if set, may delay a request or make it fail.
type madeSource struct {
	id       peer.ID
	data     []byte
	outboard *content.Outboard
	notHeld  bool
	onSpan   func(context.Context) error
}

func (s *madeSource) Peer() peer.ID        { return s.id }
func (s *madeSource) Via() node.Via        { return node.ViaLAN }
func (s *madeSource) Close()               {}
func (s *madeSource) isDisconnected() bool { return false }
func (s *madeSource) maxPendingFiles() int { return smallWindowMax }

func (s *madeSource) Size(context.Context, content.ID) (int64, error) {
	if s.notHeld {
		return 0, ErrNotHeld
	}
	return int64(len(s.data)), nil
}

func (s *madeSource) Values(_ context.Context, _ content.ID, _ byte, first, count int64) ([]byte, error) {
	if content.GroupCount(int64(len(s.data))) < first+count {
		return nil, errors.New("out of range")
	}
	return s.outboard.Bytes()[32*first:][:32*count], nil
}

func (s *madeSource) Span(ctx context.Context, _ content.ID, size int64, span content.Span, fn func(int64, []byte) error) error {
	if s.notHeld {
		return ErrNotHeld
	}
	if s.onSpan != nil {
		if err := s.onSpan(ctx); err != nil {
			return err
		}
	}
	if size > int64(len(s.data)) {
		return errors.New("out of range")
	}
	for i := span.First; i < span.End(); i++ {
		if err := fn(i, s.data[i*content.GroupSize:][:content.GroupLen(size, i)]); err != nil {
			return err
		}
	}
	return nil
}

var errDisk = errors.New("the disk is gone")

// startEngine starts a peer without content that downloads.
func startEngine(t *testing.T) (*node.Node, *Engine) {
	t.Helper()
	n := peertest.Start(t, nil, nil)
	return n, NewEngine(n, func(peer.ID) bool { return false }, func(bool) Source { return &madeSource{id: n.ID(), notHeld: true} })
}

func newFetch(id content.ID, c *SourceSet, s Sink) *Fetch {
	return &Fetch{Sources: c, Meter: c.Meter, ID: id, Size: -1, Sink: s}
}

// A group counts as arrived while it is still being written. So the download must also wait for the last
// write.
func TestFetchFailsWhenTheLastWriteFails(t *testing.T) {
	data := sharetest.Bytes(3*content.GroupSize, "last write")
	id, o := peertest.HashOf(t, data)
	synctest.Test(t, func(t *testing.T) {
		writing := make(chan struct{})
		broken := make(chan struct{})
		sink := &peertest.Memory{OnWrite: func(index int64) error {
			switch index {
			case 0:
				<-writing // settled only after the other group has arrived
			case 1:
				close(writing)
				<-broken
				return errDisk
			}
			return nil
		}}
		result := make(chan error, 1)
		// The other source also has pending requests. When all groups have arrived, its request is the first
		// one to end with an error, because it was cancelled.
		asked := make(chan struct{})
		once := sync.OnceFunc(func() { close(asked) })
		slow := &madeSource{id: "slow", data: data, outboard: o, onSpan: func(ctx context.Context) error {
			once()
			<-ctx.Done()
			return ctx.Err()
		}}
		var spans atomic.Int64
		fast := &madeSource{id: "fast", data: data, outboard: o, onSpan: func(context.Context) error {
			if spans.Add(1) > 1 { // the first request proves the size
				<-asked
			}
			return nil
		}}
		go func() {
			_, err := newFetch(id, SourceSetOf(id, fast, slow), sink).Run(t.Context())
			result <- err
		}()
		synctest.Wait() // all groups have arrived, and all writes but one are done
		close(broken)
		if err := <-result; !errors.Is(err, errDisk) {
			t.Errorf("run = %v, want %v", err, errDisk)
		}
	})
}

// If a source leaves because the disk is full or the download was cancelled, the error must say so, and not
// that no source was found.
func TestFetchReportsWhyItEnded(t *testing.T) {
	t.Parallel()
	data := sharetest.Bytes(3*content.GroupSize, "ended")
	id, o := peertest.HashOf(t, data)
	// The first span proves the size. It arrives before any source is added.
	fetchFrom := func(ctx context.Context, onLater func() error, onWrite func(int64) error) error {
		var spans atomic.Int64
		only := &madeSource{id: "only", data: data, outboard: o, onSpan: func(context.Context) error {
			if spans.Add(1) > 1 {
				return onLater()
			}
			return nil
		}}
		_, err := newFetch(id, SourceSetOf(id, only), &peertest.Memory{OnWrite: onWrite}).Run(ctx)
		return err
	}
	for range 200 { // the order of goroutines is random
		err := fetchFrom(t.Context(), func() error { return nil }, func(index int64) error {
			if index == 0 {
				return errDisk
			}
			return nil
		})
		if err != errDisk {
			t.Fatalf("run = %v after a disk error, want only %v", err, errDisk)
		}
		ctx, cancel := context.WithCancel(t.Context())
		err = fetchFrom(ctx, func() error {
			cancel()
			return ctx.Err()
		}, nil)
		if !errors.Is(err, context.Canceled) {
			t.Fatalf("run = %v when it was cancelled, want that", err)
		}
	}
}

// lateError is an error that delays the check for ErrBusy until the download has ended.
type lateError struct {
	error
	ended <-chan struct{}
}

func (e lateError) Unwrap() error { return e.error }

func (e lateError) Is(target error) bool {
	if target == ErrBusy {
		<-e.ended
	}
	return false
}

// A source was silent for long and then sends wrong data, just as the download ends without any source. The
// error must report the wrong data, not a missing provider.
func TestWrongDataIsReportedAfterTheFetchEnded(t *testing.T) {
	data := sharetest.Bytes(3*content.GroupSize, "late lie")
	id, o := peertest.HashOf(t, data)
	synctest.Test(t, func(t *testing.T) {
		var spans atomic.Int64
		liar := &madeSource{id: "liar", data: data, outboard: o, onSpan: func(ctx context.Context) error {
			if spans.Add(1) == 1 {
				return nil // this proves the size
			}
			time.Sleep(newsTimeout + time.Second)
			return lateError{&report.CorruptError{ID: id, Peer: "liar", Reason: "wrong"}, ctx.Done()}
		}}
		if _, err := newFetch(id, SourceSetOf(id, liar), &peertest.Memory{}).Run(t.Context()); !errors.Is(err, report.ErrCorrupt) {
			t.Errorf("run = %v, want ErrCorrupt", err)
		}
	})
}

// Peers without the content must not occupy all places for sources.
func TestFetchTriesSparePeers(t *testing.T) {
	_, getter := startEngine(t)
	data := sharetest.Bytes(700_000, "spare")
	id, _ := peertest.HashOf(t, data)
	honest := peertest.Start(t, nil, peertest.Handlers{wire.DataProtocol: peertest.NewLiar(t, data, peertest.NoLie).Serve})
	ctx, cancel := context.WithCancel(t.Context())
	c := getter.NewSourceSet(report.NewMeter(nil, report.PhaseLocal), SourceOptions{})
	defer func() {
		cancel()
		c.Close()
	}()
	for i := range SourcesMax {
		c.live = append(c.live, &madeSource{id: peer.ID(rune('a' + i)), notHeld: true})
	}
	c.TryPeer(ctx, honest.AddrInfo())
	sink := &peertest.Memory{}
	if _, err := newFetch(id, c, sink).Run(ctx); err != nil || !bytes.Equal(sink.Data, data) {
		t.Errorf("run = %v, want the content from the one that holds it", err)
	}
}

// If one bad answer makes several requests fail, the first reported error need not be the one that explains
// the cause.
func TestDropRecordsFaultAfterOtherErrors(t *testing.T) {
	id := content.Root(nil)
	liar := &madeSource{id: "liar"}
	c := SourceSetOf(id, liar)
	c.Drop(liar, io.ErrUnexpectedEOF)
	bad := &report.CorruptError{ID: id, Peer: "liar", Reason: "wrong"}
	c.Drop(liar, bad)
	c.Drop(liar, bad)
	if _, corrupt, _ := c.Report(); !slices.Equal(corrupt, []peer.ID{"liar"}) {
		t.Errorf("corrupt = %v, want the liar once", corrupt)
	}
	if err := c.exhaustedSourcesError(t.Context(), id); !errors.Is(err, report.ErrCorrupt) {
		t.Errorf("verdict = %v, want ErrCorrupt", err)
	}
}

func TestStalledRemoteIsDropped(t *testing.T) {
	for name, answer := range map[string][]byte{
		"before the answer":      nil,
		"in the frame's header":  peertest.Frame(wire.FrameSize, 0, peertest.BE64(7))[:5],
		"in the frame's payload": peertest.Frame(wire.FrameSize, 0, peertest.BE64(7))[:12],
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ours, theirs := peertest.NewPipe()
				r := NewRemote("other", node.StreamOf(ours), nil)
				defer r.Close()
				go func() {
					peertest.ReadRequest(t, theirs)
					theirs.Write(answer)
				}()
				start := time.Now()
				_, err := r.Size(t.Context(), content.Root(nil))
				if !errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, report.ErrCorrupt) {
					t.Errorf("size = %v, want a deadline's error, which is no lie", err)
				}
				if took := time.Since(start); took != answerStall {
					t.Errorf("it took %s, want %s", took, answerStall)
				}
			})
		})
	}
}

func TestIdleRemoteMayBeSilent(t *testing.T) {
	for _, idle := range []time.Duration{time.Second, answerStall - time.Second, answerStall, time.Hour, time.Hour + time.Second} {
		synctest.Test(t, func(t *testing.T) {
			ours, theirs := peertest.NewPipe()
			r := NewRemote("other", node.StreamOf(ours), nil)
			defer r.Close()
			time.Sleep(idle) // simulates an idle lane
			go func() {
				tag, _ := peertest.ReadRequest(t, theirs)
				time.Sleep(answerStall - time.Second) // simulates a slow answer that is just in time
				theirs.Write(peertest.Frame(wire.FrameSize, tag, peertest.BE64(7)))
			}()
			if size, err := r.Size(t.Context(), content.Root(nil)); size != 7 || err != nil {
				t.Errorf("size after %s = %d, %v, want 7", idle, size, err)
			}
		})
	}
}

func TestRemoteMustAnswerCancelledRequests(t *testing.T) {
	for name, test := range map[string]struct {
		then []byte
		want error
	}{
		"ended":        {peertest.Frame(wire.FrameError, 0, []byte{byte(wire.CodeCancelled)}), nil},
		"answered":     {peertest.Frame(wire.FrameSize, 0, peertest.BE64(7)), nil},
		"never":        {nil, os.ErrDeadlineExceeded},
		"ended twice":  {bytes.Repeat(peertest.Frame(wire.FrameError, 0, []byte{byte(wire.CodeCancelled)}), 2), report.ErrCorrupt},
		"answered on":  {bytes.Repeat(peertest.Frame(wire.FrameData, 0, peertest.BE64(0)), 3), report.ErrCorrupt},
		"another ends": {peertest.Frame(wire.FrameError, 7, []byte{byte(wire.CodeCancelled)}), report.ErrCorrupt},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ours, theirs := peertest.NewPipe()
				r := NewRemote("other", node.StreamOf(ours), nil)
				defer r.Close()
				id := content.Root(nil)
				ctx, cancel := context.WithCancel(t.Context())
				go func() {
					tag, _ := peertest.ReadRequest(t, theirs)
					cancel()
					if again, q := peertest.ReadRequest(t, theirs); again != tag || q.Kind != wire.FrameCancel {
						t.Errorf("after the context's end came %+v under tag %d, want a cancel of %d", q, again, tag)
					}
					theirs.Write(test.then)
				}()
				if _, err := r.Size(ctx, id); !errors.Is(err, context.Canceled) {
					t.Errorf("size = %v, want it cancelled", err)
				}
				time.Sleep(answerStall + time.Second) // fake
				go func() {
					if test.want == nil {
						tag, _ := peertest.ReadRequest(t, theirs)
						theirs.Write(peertest.Frame(wire.FrameSize, tag, peertest.BE64(7)))
					}
				}()
				if _, err := r.Size(t.Context(), id); !errors.Is(err, test.want) {
					t.Errorf("the next request: %v, want %v", err, test.want)
				}
			})
		})
	}
}

func TestFetchContinuesWithoutStalledSource(t *testing.T) {
	data := sharetest.Bytes(40*content.GroupSize, "stall")
	id, o := peertest.HashOf(t, data)
	for name, after := range map[string]int{"from the start": 0, "after the size": 1, "in the middle": 5} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ours, theirs := peertest.NewPipe()
				stalls := NewRemote("stalls", node.StreamOf(ours), nil)
				l := peertest.NewLiar(t, data, peertest.NoLie)
				go func() { // reads all requests and answers the first few
					for n := 0; ; n++ {
						h, err := wire.ReadHeader(theirs, wire.RequestMax)
						if err != nil {
							return
						}
						payload := make([]byte, h.Length)
						if _, err := io.ReadFull(theirs, payload); err != nil {
							return
						}
						q, err := wire.DecodeDataRequest(h.Kind, payload)
						if err != nil {
							t.Error(err)
							return
						}
						if n < after {
							theirs.Write(l.Honest(h.Tag, q))
						}
					}
				}()
				c := SourceSetOf(id, stalls, &madeSource{id: "honest", data: data, outboard: o})
				defer c.Close()
				sink := &peertest.Memory{}
				start := time.Now()
				if _, err := newFetch(id, c, sink).Run(t.Context()); err != nil || !bytes.Equal(sink.Data, data) {
					t.Errorf("run = %v, want the content from the other", err)
				}
				if took := time.Since(start); took > answerStall {
					t.Errorf("it took %s, want at most %s", took, answerStall)
				}
			})
		})
	}
}
