package fetch

import (
	"context"
	"errors"
	"sync"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/report"
)

// groupFunc verifies and uses a chunk group. It must not retain data.
type groupFunc func(from Source, index int64, data []byte) error

// want is a chunk group that is requested as a guide advises.
type want struct {
	id    content.ID
	index int64
	bytes int64
	use   groupFunc
	// Unless the size of the content is proven, even the data of an honest holder may fail in use.
	isSizeProven bool
	// ended is called once, unless the want is withdrawn. It gets the result of use, the source's error, or errRecalled.
	// The failure of a holder does not end a want.
	ended func(error)

	mu            sync.Mutex // guards the fields below; held while use or ended runs
	isOver        bool
	asks          int
	cancelRequest func() // nil: there was none
}

// asksMax is how often a guide can have one chunk group requested.
const asksMax = 8

func (w *want) key() wire.GroupKey { return wire.KeyOfGroup(w.id, w.index) }

// addWants asks the guide for advice. It returns false if the caller must request all these groups itself.
func (g *guide) addWants(wants []*want) (areAdded bool) {
	if g.source.isDisconnected() { // an ordinary request connects again
		return false
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.wants == nil || len(g.wants)+len(wants) > wire.WantsMax {
		return false
	}
	isNew := map[wire.GroupKey]bool{}
	for _, w := range wants {
		if g.wants[w.key()] != nil || isNew[w.key()] {
			return false
		}
		isNew[w.key()] = true
	}
	for _, w := range wants {
		g.wants[w.key()] = w
		g.queueReport(wire.SwarmMessage{Kind: wire.SwarmWant, Key: w.key(), Count: uint32(w.bytes)}, urgentBytes)
	}
	return true
}

func (g *guide) findWant(key wire.GroupKey) *want {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.wants[key]
}

func (g *guide) reportOnWant(kind wire.SwarmKind, w *want, from wire.Holder) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.queueReport(wire.SwarmMessage{Kind: kind, Holder: from, Key: w.key(), Count: uint32(w.bytes)}, w.bytes)
}

// closeWant forgets a want that is not over yet. The caller holds w.mu.
func (g *guide) closeWant(w *want, hasArrived bool) {
	w.isOver = true
	if !hasArrived {
		g.reportOnWant(wire.SwarmUnwant, w, wire.TheSource)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.wants, w.key())
	if hasArrived {
		g.waited = 0
	}
}

// withdrawWants cancels those that have not ended. Afterwards their functions are not called any more.
func (g *guide) withdrawWants(wants []*want) {
	for _, w := range wants {
		g.cancelWant(w, func(error) {})
	}
}

// giveBack ends w, which may be nil, with errRecalled.
func (g *guide) giveBack(w *want) {
	if w != nil {
		g.cancelWant(w, w.ended)
	}
}

func (g *guide) cancelWant(w *want, ended func(error)) {
	w.mu.Lock()
	var cancel func()
	if !w.isOver {
		cancel = w.cancelRequest
		g.closeWant(w, false)
		ended(errRecalled)
	}
	w.mu.Unlock()
	if cancel != nil {
		cancel() // it waits for an answer that is being processed, which needs w.mu
	}
}

// requestGroup follows a wire.SwarmAsk. The caller sends the frames, so that each connection needs only one write.
func (g *guide) requestGroup(ctx context.Context, m wire.SwarmMessage, frames map[*lane][]byte) {
	w := g.findWant(m.Key)
	if w == nil || !w.beginRequest() {
		return
	}
	r := g.findRemote(m.Holder)
	if r == nil {
		g.reportOnWant(wire.SwarmFailed, w, m.Holder)
		return
	}
	a := &attempt{guide: g, want: w, holder: m.Holder, remote: r, lane: r.emptiestLane()}
	asked := []*request{{
		frames: 2, // the chunk group, possibly followed by an error frame
		span:   true,
		bytes:  w.bytes,
		onData: func(answer wire.DataAnswer) error { return a.useAnswer(ctx, answer) },
		ended:  a.recordFailure,
	}}
	tag, err := a.lane.registerRequests(asked)
	if err != nil {
		a.recordFailure(err)
		return
	}
	w.mu.Lock()
	w.cancelRequest = func() { a.lane.cancelRequests(asked, tag) }
	w.mu.Unlock()
	q := wire.DataRequest{Kind: wire.FrameSpan, ID: w.id, First: w.index, Count: 1, PassedOn: r.resharing.isPassedOn()}
	frames[a.lane] = a.lane.allowCompression(q).Append(frames[a.lane], tag)
}

// beginRequest cancels the previous request, and reports whether another one may be sent.
func (w *want) beginRequest() bool {
	w.mu.Lock()
	w.asks++
	isAllowed := !w.isOver && w.asks <= asksMax
	cancel := w.cancelRequest
	w.mu.Unlock()
	if isAllowed && cancel != nil {
		cancel()
	}
	return isAllowed
}

// findRemote returns nil for a holder that is not connected.
func (g *guide) findRemote(number wire.Holder) *Remote {
	if number == wire.TheSource {
		return g.source
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if h := g.holders[number]; h != nil {
		return h.remote.Load()
	}
	return nil
}

// attempt is one request for a want.
type attempt struct {
	guide  *guide
	want   *want
	holder wire.Holder
	remote *Remote
	lane   *lane
}

func (a *attempt) useAnswer(ctx context.Context, answer wire.DataAnswer) error {
	g := a.guide
	w := a.want
	if answer.Kind != wire.FrameLast || answer.Index != w.index {
		return a.remote.corruptError(w.id, "received unrequested chunk groups")
	}
	a.remote.countBytesAndAddLanes(ctx, w.id, int64(len(answer.Data)))
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.isOver {
		return nil
	}
	g.reportOnWant(wire.SwarmGot, w, a.holder) // first, so that the next advice does not wait for the disk
	err := w.use(a.remote, w.index, answer.Data)
	if a.holder != wire.TheSource && errors.Is(err, report.ErrCorrupt) {
		if w.isSizeProven {
			g.sources.penalizeSource(a.remote, err)
		}
		g.expelHolder(a.remote)
		err = errRecalled
	}
	g.closeWant(w, err == nil)
	w.ended(err)
	return nil
}

// expelHolder stops using a holder that has sent useless data.
func (g *guide) expelHolder(r *Remote) {
	for _, h := range g.listHolders() {
		if h.id == r.id {
			h.wasReached.Store(false)
			g.sources.setHolderConn(h, nil)
			h.stop()
		}
	}
}

func (a *attempt) recordFailure(err error) {
	g := a.guide
	w := a.want
	switch {
	case err == nil:
		return
	case a.holder != wire.TheSource:
		g.reportOnWant(wire.SwarmFailed, w, a.holder)
		return
	case a.lane.isConnectionError(err), errors.Is(err, errRetired):
		a.remote.dropBrokenLane(a.lane)
		err = errRecalled
	default:
		a.remote.resharing.recordRefusal(err)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.isOver {
		g.closeWant(w, false)
		w.ended(err)
	}
}
