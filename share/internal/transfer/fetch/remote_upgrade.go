package fetch

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/internal/transfer/compression"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
)

// A better connection to a source may become available during a download, for example when a hole punch
// succeeds and the relay is no longer needed. Then new requests use the new connection. Answers in progress
// continue on the old one up to the end of a chunk group, and the remaining groups are requested on the new
// one. No data is sent twice.
//
// A relay closes a connection after a certain amount of data. Then a new connection is opened.

var errRetired = errors.New("replaced by a better connection")

const (
	openTimeout = 10 * time.Second
	// upgradeRetry is the delay after a failed attempt to open a better connection.
	upgradeRetry = time.Second
	// relayAnswerMax is how long to wait for the first answer through a relay.
	relayAnswerMax = 5 * time.Second
)

type streamOpener struct {
	node      *node.Node
	to        peer.ID
	paced     func(node.Stream) node.Stream
	reopening chan struct{} // capacity 1; full while a lost connection is being replaced

	gauge   *compression.Gauge // measures all lanes to the peer; nil: compression is turned off
	confirm *confirmTerms      // nil: the peer must not yield
}

// lockReopening waits until no other goroutine replaces a lost connection. It returns false if ctx ends first.
// Otherwise the caller must call unlockReopening.
func (w *streamOpener) lockReopening(ctx context.Context) (locked bool) {
	return chans.Send(ctx, w.reopening, struct{}{}) == nil
}

func (w *streamOpener) unlockReopening() { <-w.reopening }

// reopenLane connects to the peer again after lost was lost, and opens a stream.
func (w *streamOpener) reopenLane(ctx context.Context, lost *lane, o node.OpenOptions) (*lane, error) {
	ctx, cancel := context.WithTimeout(ctx, openTimeout)
	defer cancel()
	if err := w.node.Connect(ctx, peer.AddrInfo{ID: w.to, Addrs: lost.addrs}); err != nil {
		return nil, err
	}
	return w.openBestLane(ctx, o)
}

// openBestLane returns a stream over the best available connection. Whether the peer accepts file data through a
// relay is only known from its first answer. If the peer does not answer, openBestLane tries a direct connection.
func (w *streamOpener) openBestLane(ctx context.Context, o node.OpenOptions) (*lane, error) {
	if l := w.openOverLAN(ctx); l != nil {
		return l, nil
	}
	s, err := w.node.OpenContent(ctx, w.to, wire.DataProtocol, o)
	if err != nil {
		return nil, err
	}
	l := w.startLane(w.paced(node.StreamOf(s)))
	l.addrs = []ma.Multiaddr{s.Conn().RemoteMultiaddr()}
	if l.stream.Via() != node.ViaRelay || l.pingWithin(ctx, relayAnswerMax) {
		return l, nil
	}
	l.close()
	s, err = w.node.Open(ctx, w.to, wire.DataProtocol, node.OpenOptions{})
	if err != nil {
		return nil, fmt.Errorf("%w, which it does not accept for file data: %w", node.ErrRelayOnly, err)
	}
	return w.startLane(w.paced(node.StreamOf(s))), nil
}

// openOverLAN returns a stream over the local network, or nil. The peer may have joined the local network while
// it is connected over the internet.
func (w *streamOpener) openOverLAN(ctx context.Context) *lane {
	s, err := w.node.OpenNear(ctx, w.to, wire.DataProtocol)
	if err != nil {
		return nil
	}
	l := w.startLane(w.paced(s))
	if !l.pingWithin(ctx, relayAnswerMax) { // only an answer shows that the peer has accepted the stream
		l.close()
		return nil
	}
	return l
}

func (l *lane) pingWithin(ctx context.Context, within time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	l.askAndWait(ctx, wire.DataRequest{Kind: wire.FrameInfo}, func(wire.DataAnswer) error { return nil })
	return ctx.Err() == nil && !l.isBroken()
}

// watchMainConn starts watching for a better connection than the main one. The caller holds r.mu.
func (r *Remote) watchMainConn(ctx context.Context) {
	l := r.lanes.main
	if l.stream.Via() == node.ViaLAN {
		return // a connection over the local network is already the best one
	}
	ctx = r.contextUntilClose(ctx)
	r.opening.Go(func() { r.upgradeConn(ctx, l) })
}

// upgradeConn waits until the peer can be reached over a better connection than l, and replaces l. It ends when l
// is closed.
func (r *Remote) upgradeConn(ctx context.Context, l *lane) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	r.opening.Go(func() {
		defer cancel()
		chans.Await(ctx, l.done)
	})
	for r.opener.node.AwaitBetter(ctx, l.stream) == nil {
		opening, done := context.WithTimeout(ctx, openTimeout)
		better, err := r.opener.openBestLane(opening, node.OpenOptions{})
		done()
		if err == nil && better.stream.Via() == l.stream.Via() { // no better connection could be opened
			better.close()
		} else if err == nil && r.replaceMainConn(ctx, l, better) {
			return
		}
		chans.Await(ctx, time.After(upgradeRetry))
	}
}

// replaceMainConn makes l the main connection, and closes all other connections after their pending answers. If old was
// already replaced, it closes l. It reports whether there is a usable main connection.
func (r *Remote) replaceMainConn(ctx context.Context, old, l *lane) (hasMainConn bool) {
	r.mu.Lock()
	if r.closed || r.lanes.main != old {
		usable := !r.closed
		r.mu.Unlock()
		l.close()
		return usable
	}

	retired := r.lanes.replaceAll(l)
	r.width.opensFrom = 0
	r.watchMainConn(ctx)
	r.mu.Unlock()

	for _, o := range retired {
		o.drainAndClose()
	}
	return true
}

// renewMainConn opens a new main connection after the last one was lost, if the renewalBudget allows it. It reports
// whether another main connection has replaced the lost one.
func (r *Remote) renewMainConn(ctx context.Context, lost *lane) (renewed bool) {
	if r.opener == nil || !r.opener.lockReopening(ctx) {
		return false
	}
	defer r.opener.unlockReopening()

	if r.claimMainConnRenewal(lost) {
		if l, err := r.opener.reopenLane(ctx, lost, node.OpenOptions{Relay: true}); err == nil {
			r.mu.Lock()
			r.renewals.recordRenewal(r.received)
			r.mu.Unlock()
			r.replaceMainConn(ctx, lost, l)
		}
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	return !r.closed && r.lanes.main != lost // even if no connection could be opened, upgradeConn may have replaced lost
}

// claimMainConnRenewal reports whether lost is still the main connection, and may be renewed.
func (r *Remote) claimMainConnRenewal(lost *lane) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed || r.lanes.main != lost {
		return false
	}
	return r.renewals.claim(lost, r.received)
}

// renewalBudget decides whether a Remote opens a new main connection after the last one was lost. It does in these cases:
//   - No data has arrived at all. This is accepted once, because if two hole punches
//     succeed at the same time, one of the connections is closed.
//   - A relay closed the connection, and data arrived since the last renewal.
//   - The peer was at its stream limit, or closed the idle connection to make room. Without data or a "busy"
//     answer in between, the peer may close at most turnedAwayMax connections.
//
// The lock of the Remote guards it.
type renewalBudget struct {
	receivedBefore int64 // number of bytes received before the last renewal
	renewedInRow   int   // number of renewals since data arrived
	renewedEarly   bool  // a lost connection was replaced before any data arrived
	resetsInRow    int   // consecutive connections that the peer reset immediately
	atLimit        bool  // the last connection was reset because the peer was at its stream limit
}

// claim reports whether one of the cases applies, after the given number of bytes in all. It uses up the cases that
// allow only one attempt.
func (b *renewalBudget) claim(lost *lane, received int64) bool {
	hasNewData := received > b.receivedBefore
	if hasNewData {
		b.renewedInRow = 0
	}

	isEarly := !b.renewedEarly && received == 0 && lost.stream.Via() == node.ViaDirect
	isEndOfRelay := lost.stream.Via() == node.ViaRelay && hasNewData
	isCrowded := b.atLimit || (lost.wasClosedWhenIdle() && (lost.busy.Load() || b.renewedInRow < turnedAwayMax))

	b.renewedEarly = b.renewedEarly || isEarly
	b.atLimit = false
	return isEarly || isEndOfRelay || isCrowded
}

func (b *renewalBudget) recordRenewal(received int64) {
	b.receivedBefore = received
	b.renewedInRow++
}

// recordReset records that the peer has reset a new connection immediately, while it had this number of other
// streams from this peer. It reports whether the peer counts as being at its stream limit.
func (b *renewalBudget) recordReset(otherStreams int) (atLimit bool) {
	b.resetsInRow++
	if otherStreams > 0 {
		b.resetsInRow = 0
	}

	b.atLimit = b.resetsInRow <= turnedAwayMax
	return b.atLimit
}

// drainAndClose asks the peer to end all pending answers early, and then closes the connection. The missing chunk
// groups are requested on another connection.
func (l *lane) drainAndClose() {
	l.mu.Lock()
	l.retired = true
	over := len(l.pending) == 0
	l.mu.Unlock()
	if over {
		l.stream.Reset()
		return
	}
	l.recallRequests()
}

func (l *lane) isRetired() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.retired
}

func (l *lane) isRetiredAndDrained() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.retired && len(l.pending) == 0
}
