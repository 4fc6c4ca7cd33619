package transports

import (
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
)

// TestUnsentDataIsLimited has many blocked connections, with several writing streams each. Together they must
// not queue more than allowed, and must continue when there is room.
func TestUnsentDataIsLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const conns, streams, piece = 100, 4, 256 << 10
		m := NewMuxer()
		var writers sync.WaitGroup
		var queues []*sendQueue
		for range conns {
			q := &sendQueue{all: &m.unsent}
			q.meter.rate.Store(1 << 30)
			queues = append(queues, q)
			for range streams {
				s := newQueuedStream(queueing{}, q)
				writers.Go(func() {
					for range 8 {
						s.Write(make([]byte, piece))
					}
				})
			}
		}
		synctest.Wait()
		waiting := 0
		for _, q := range queues {
			waiting += q.bytes
		}
		if most := unsentMax + conns*streams*piece; waiting > most || waiting < unsentMax/2 {
			t.Errorf("%d MiB wait to be sent, want about %d", waiting>>20, unsentMax>>20)
		}
		drained := make(chan struct{})
		go func() { writers.Wait(); close(drained) }()
		for sent := 0; ; sent++ {
			synctest.Wait()
			select {
			case <-drained:
				return
			default:
			}
			if sent > 1000 {
				t.Fatal("writers wait though all has gone")
			}
			for _, q := range queues {
				q.adjustQueuedBytes(-min(piece, max(q.bytes, 0)))
			}
		}
	})
}

// TestWriteThatWaitsKeepsItsDeadline has a write wait for room until its deadline.
func TestWriteThatWaitsKeepsItsDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := &sendQueue{all: new(unsentCounter)}
		q.meter.rate.Store(1 << 30)
		s := newQueuedStream(queueing{}, q)
		s.SetWriteDeadline(time.Now().Add(time.Second))
		start := time.Now()
		n, err := s.Write(make([]byte, unsentMost+1))
		if timeout, ok := err.(net.Error); n != unsentMost || !ok || !timeout.Timeout() || time.Since(start) > 2*time.Second {
			t.Errorf("%d bytes were written after %s, %v", n, time.Since(start), err)
		}
	})
}

// queueing is a stream whose window is never full.
type queueing struct{ network.MuxedStream }

func (queueing) Write(b []byte) (int, error)      { return len(b), nil }
func (queueing) SetWriteDeadline(time.Time) error { return nil }

// TestMessageLengthFollowsTheSpeed simulates lines of several speeds. The system's buffers accept the first
// data at once.
func TestMessageLengthFollowsTheSpeed(t *testing.T) {
	for rate, want := range map[int]struct{ message, queue int }{ // bytes per second
		8_000:       {messageLeast, queueLeast},
		1_000_000:   {125_000, 500_000},
		100_000_000: {12_500_000, 50_000_000}, // yamux has its own limit
	} {
		synctest.Test(t, func(t *testing.T) {
			var l sendMeter
			for buffered := 80_000; buffered > 0; buffered -= l.messageMax() {
				l.recordSent(l.messageMax(), time.Now())
			}
			for range 1000 {
				n := min(l.messageMax(), 1<<20)
				time.Sleep(time.Duration(n) * time.Second / time.Duration(rate))
				l.recordSent(n, time.Now())
			}
			if m, q := l.messageMax(), l.queueMax(); m < want.message*9/10 || m > want.message*11/10 || q < want.queue*9/10 || q > want.queue*11/10 {
				t.Errorf("at %d B/s messages have %d bytes, and %d are queued; want about %d and %d", rate, m, q, want.message, want.queue)
			}
		})
	}
}
