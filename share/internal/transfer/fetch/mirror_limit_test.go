package fetch

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// The mirror in this test sends everything at once. With the rate limit, reading a chunk group takes longer
// than the mirror's timeout, which must not fail the download.
func TestMirrorKeepsToTheLimit(t *testing.T) {
	data := sharetest.Bytes(2*content.GroupSize, "mirror")
	id, _ := peertest.HashOf(t, data)
	synctest.Test(t, func(t *testing.T) {
		m := pipedMirror(t, id, peertest.HonestMirror(data))
		if err := m.ProbeSize(t.Context()); err != nil {
			t.Fatal(err)
		}
		down := &Limiter{}
		m.Limit = mirrorLimit{down, m.URL(), new(atomic.Int64)}
		const rate = 512 << 10
		down.SetRate(rate)
		m.Stall = 200 * time.Millisecond
		begun := time.Now()
		err := m.Span(t.Context(), id, int64(len(data)), content.Span{Count: 2}, func(int64, []byte) error { return nil })
		if err != nil {
			t.Fatal(err)
		}
		if part := float64(len(data)) / time.Since(begun).Seconds() / rate; part > 1.15 {
			t.Errorf("it was read at %.2f of the limit", part)
		}
	})
}
