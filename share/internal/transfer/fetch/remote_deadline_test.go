package fetch

import (
	"errors"
	"io"
	"os"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// The source in this test sends frames at a given rate and stops permanently after some bytes.
func TestSlowSourceIsKeptAndDeadOneDropped(t *testing.T) {
	data := sharetest.Bytes(content.GroupSize, "slow")
	id, _ := peertest.HashOf(t, data)
	answer := peertest.NewLiar(t, data, peertest.NoLie).Honest(0, wire.DataRequest{Kind: wire.FrameSpan, ID: id, Count: 1})
	for name, c := range map[string]struct {
		piece int           // bytes
		every time.Duration // delay between pieces
		stop  int           // number of bytes sent before it stops
		dies  time.Duration // maximum time until the lane fails; 0: it must not fail
	}{
		"5 KiB/s":          {1 << 10, 200 * time.Millisecond, len(answer), 0},
		"1.5 KiB/s":        {3 << 10, 2 * time.Second, len(answer), 0},
		"gusts":            {64 << 10, 15 * time.Second, len(answer), 0},
		"stalls":           {1 << 10, 200 * time.Millisecond, 100 << 10, 20*time.Second + answerStall},
		"a byte a second":  {1, time.Second, len(answer), answerStall + time.Second},
		"half of the rate": {512, time.Second, len(answer), 2*answerStall + time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ours, theirs := peertest.NewPipe()
				r := NewRemote("other", node.StreamOf(ours), nil)
				var sending sync.WaitGroup
				defer sending.Wait()
				defer r.Close()
				sending.Go(func() {
					peertest.ReadRequest(t, theirs)
					for rest := answer[:c.stop]; len(rest) > 0; {
						n := min(c.piece, len(rest))
						if _, err := theirs.Write(rest[:n]); err != nil {
							return
						}
						rest = rest[n:]
						time.Sleep(c.every) // fake
					}
					io.Copy(io.Discard, theirs)
				})
				begun := time.Now()
				err := r.Span(t.Context(), id, int64(len(data)), content.Span{Count: 1}, func(int64, []byte) error { return nil })
				took := time.Since(begun)
				if c.dies == 0 && err != nil {
					t.Errorf("given up after %s: %v", took, err)
				}
				if c.dies > 0 && (!errors.Is(err, os.ErrDeadlineExceeded) || took > c.dies) {
					t.Errorf("after %s: %v, want a deadline's error within %s", took, err, c.dies)
				}
			})
		})
	}
}

// Data that waits for the user's rate limit has arrived, so the source is not silent.
func TestRateLimitIsNoSilence(t *testing.T) {
	data := sharetest.Bytes(content.GroupSize, "limit")
	l := peertest.NewLiar(t, data, peertest.NoLie)
	synctest.Test(t, func(t *testing.T) {
		var all, own Limiter
		all.SetRate(LimitMin)
		own.SetRate(1 << 10) // the waits for this limit take longest
		ours, theirs := peertest.NewPipe()
		r := NewRemote("other", paceDownload(node.StreamOf(ours), &all, &own), nil)
		go l.Answer(theirs)
		asked := make(chan error, 1)
		go func() {
			asked <- r.Span(t.Context(), l.ID, int64(len(data)), content.Span{Count: 1}, func(int64, []byte) error { return nil })
		}()
		longest := time.Duration(0)
		for range 60 {
			time.Sleep(time.Second) // fake
			longest = max(longest, r.timeWaitingForData())
		}
		if longest > 0 {
			t.Errorf("the source counts as silent for %s while the limit holds its data back", longest)
		}
		r.Close()
		<-asked
	})
}
