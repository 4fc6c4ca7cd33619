package fetch

import (
	"context"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// narrowingPath loses everything after some bytes.
type narrowingPath struct {
	io.ReadWriter
	left int
}

func (p *narrowingPath) Write(b []byte) (int, error) {
	n, err := p.ReadWriter.Write(b[:min(len(b), p.left)])
	p.left -= n
	return len(b), err
}

func TestStuckLanesOverQUICAreReplacedSoon(t *testing.T) {
	data := sharetest.Bytes(4<<20, "stuck")
	synctest.Test(t, func(t *testing.T) {
		l := peertest.NewLiar(t, data, peertest.NoLie)
		connect := func(bytes int) node.Stream {
			ours, theirs := peertest.NewPipe()
			go l.Answer(&narrowingPath{theirs, bytes})
			return node.StreamOf(ours)
		}
		var opened atomic.Int32
		r := NewRemote("other", connect(1<<30), func(context.Context) (node.Stream, error) {
			if opened.Add(1) <= BulkLanes {
				return connect(1 << 20), nil
			}
			return connect(1 << 30), nil
		})
		defer r.Close()
		r.bulkOpener.overQUIC.Store(true)
		r.OpenBulkConns(t.Context(), l.ID)
		r.opening.Wait()
		began := time.Now()
		mustBring(t, r, l.ID, data)
		if took := time.Since(began); took < stuckAfter || took > stuckAfter+time.Second {
			t.Errorf("the download took %v, want little more than %v", took, stuckAfter)
		}
	})
}
