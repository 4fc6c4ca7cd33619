package fetch

import (
	"context"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/report"
)

// confirmEvery is the pause between two confirmations of a lane. It is shorter at first, while the window grows.
const confirmEvery = 10 * time.Millisecond

// confirmTerms is what the lanes of a download need to confirm data; see package yielding.
type confirmTerms struct {
	zero         time.Time // of the clock in confirmations
	inBackground bool
	meter        *report.Meter
}

// confirmer tells the sender what has arrived on one lane.
type confirmer struct {
	confirmTerms
	latest chan wire.Confirmation // capacity 1; a newer one replaces the one that waits

	// Only the reading goroutine uses these fields.
	isYielding bool
	hasNoticed bool // the last frame was a notice
}

func (c *confirmer) describe(bytes int64) wire.Confirmation {
	return wire.Confirmation{Bytes: bytes, Clock: time.Since(c.zero), Run: uint32(c.zero.UnixMicro()), InBackground: c.inBackground}
}

// recordRead is called by the reading goroutine with the number of bytes so far. It never waits.
func (c *confirmer) recordRead(bytes int64) {
	select {
	case <-c.latest:
	default:
	}
	c.latest <- c.describe(bytes)
}

// sendUntil sends confirmations until ctx ends.
func (c *confirmer) sendUntil(ctx context.Context, write func(frames []byte)) {
	for pause := confirmEvery / 32; ; pause = min(2*pause, confirmEvery) {
		select {
		case next := <-c.latest:
			write(next.Append(nil))
		case <-ctx.Done():
			return
		}
		chans.Await(ctx, time.After(pause))
	}
}

// takeNotice reports whether a frame says if the sender yields, and records that. A second one in a row is no notice,
// because a peer could keep the connection open with them. c may be nil.
func (c *confirmer) takeNotice(h wire.Header) bool {
	if c == nil {
		return false
	}
	isNotice := (h.Kind == wire.FrameYielding || h.Kind == wire.FrameFullSpeed) && h.Length == 0
	c.hasNoticed = isNotice && !c.hasNoticed
	if c.hasNoticed {
		c.setYielding(h.Kind == wire.FrameYielding)
	}
	return c.hasNoticed
}

func (c *confirmer) setYielding(now bool) {
	switch {
	case now && !c.isYielding:
		c.meter.AddYielding(1)
	case !now && c.isYielding:
		c.meter.AddYielding(-1)
	}
	c.isYielding = now
}

// startConfirming lets l confirm what it reads. Call it before the first read, and stop after the stream was reset.
func (l *lane) startConfirming(terms confirmTerms) (stop func()) {
	c := &confirmer{confirmTerms: terms, latest: make(chan wire.Confirmation, 1)}
	l.in.confirmer, l.greeting = c, c.describe(0).Append(nil)
	ctx, cancel := context.WithCancel(context.Background())
	var sending sync.WaitGroup
	sending.Go(func() { c.sendUntil(ctx, l.writeFrames) })
	return func() {
		cancel()
		sending.Wait()
		c.setYielding(false)
	}
}

// startLane starts reading from a new stream, with the features that the peer has announced. w may be nil.
func (w *streamOpener) startLane(s node.Stream) *lane {
	if w == nil || !w.node.Speaks(w.to, wire.ConfirmProtocol) {
		return newLane(s, w.chooseCompressTerms(), nil)
	}
	return newLane(s, w.chooseCompressTerms(), w.confirm)
}

// chooseConfirmTerms returns nil if the sources must not yield.
func (ss *SourceSet) chooseConfirmTerms() *confirmTerms {
	if ss.engine.NoYielding {
		return nil
	}
	return &confirmTerms{ss.engine.began, ss.options.InBackground, ss.Meter}
}

// hasWindowInForeground reports whether a person waits for the download, and the peer keeps all lanes together within one window of
// package yielding. w may be nil.
func (w *streamOpener) hasWindowInForeground() bool {
	if w == nil || w.confirm == nil {
		return false
	}
	return !w.confirm.inBackground && w.node.Speaks(w.to, wire.ConfirmProtocol)
}
