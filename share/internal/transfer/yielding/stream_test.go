package yielding

import (
	"errors"
	"math/rand/v2"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
)

// sink accepts all data at once.
type sink struct {
	node.Stream
	to peer.ID
}

func (s sink) Peer() peer.ID                  { return s.to }
func (sink) Via() node.Via                    { return node.ViaLAN }
func (sink) Write(b []byte) (int, error)      { return len(b), nil }
func (sink) SetWriteDeadline(time.Time) error { return nil }

func TestSilentReceiverHoldsUpOnlyItsOwnStream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var paths Paths
		silent := paths.Wrap(sink{to: "a"})
		honest := paths.Wrap(sink{to: "b"})
		old := paths.Wrap(sink{to: "c"})
		for _, s := range []*Stream{silent, honest} {
			s.Confirm(wire.Confirmation{})
			s.SetWriteDeadline(time.Now().Add(time.Minute))
		}
		var err error
		for err == nil {
			_, err = silent.Write(make([]byte, 16))
		}
		if !errors.Is(err, os.ErrDeadlineExceeded) || silent.written != firstSize || len(silent.pieces) > piecesMax {
			t.Errorf("without confirmations: %v after %d bytes, with %d pieces in memory", err, silent.written, len(silent.pieces))
		}
		if err := silent.Confirm(wire.Confirmation{Bytes: firstSize + 1}); !errors.Is(err, wire.ErrMalformed) {
			t.Errorf("a confirmation of unsent bytes: %v", err)
		}
		if _, err := honest.Write(make([]byte, firstSize)); err != nil {
			t.Errorf("another receiver: %v", err)
		}
		if _, err := old.Write(make([]byte, 4*firstSize)); err != nil {
			t.Errorf("a receiver of an earlier version: %v", err)
		}
	})
}

func TestFalseDelaysKeepTheWindowWithinItsBounds(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	now := time.Unix(1e9, 0)
	w := NewWindow(now, false)
	for range 10_000 {
		sent := now
		now = now.Add(time.Duration(random.Int64N(1 << random.IntN(34))))
		w.Record(Sample{sent, now, random.Int64N(1 << 20), time.Duration(random.Int64N(1 << random.IntN(61))), true})
		if size, drain := w.Size(now); size < 0 || size > sizeMax || drain > drainMax || len(w.bases)+len(w.peaks) > basePeriods+peakPeriods {
			t.Fatalf("the window is %+v", w)
		}
	}
}
