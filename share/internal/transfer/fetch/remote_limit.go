package fetch

import (
	"context"
	"errors"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
)

// A peer that already serves its maximum number of streams may reset a new stream instead of answering that
// it is busy. This looks like a refusal. If other streams to the peer work, the peer is only busy and is
// asked again later. Without other streams, the peer may be busy with other clients, so it is tried a few
// times.

// If a peer resets more than turnedAwayMax consecutive streams without sending anything, and no other stream
// to it works, this counts as a refusal.
const turnedAwayMax = 5

// recordResetAtStreamLimit reports whether l was lost because the peer is at its stream limit. It also records
// this in r, so that the next request opens a new stream.
func (r *Remote) recordResetAtStreamLimit(l *lane) bool {
	if r.opener == nil || l.stream.Via() == node.ViaRelay || !l.wasResetAtOnce() || !r.opener.node.Connected(r.id) {
		return false
	}
	others := r.opener.node.StreamsTo(r.id, wire.DataProtocol)

	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed || l != r.lanes.main {
		return false
	}
	return r.renewals.recordReset(others)
}

func (l *lane) wasResetAtOnce() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return isResetByPeer(l.failed) && l.in.received.Load() == 0
}

// wasClosedWhenIdle reports whether the peer closed the stream of l while no request was pending, to make room
// for other streams.
func (l *lane) wasClosedWhenIdle() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.wasIdle && l.in.received.Load() > 0
}

func isResetByPeer(err error) bool {
	var reset *network.StreamError
	return errors.As(err, &reset) && reset.Remote
}

// openStreamWithRetries opens a stream and retries if the peer is at its stream limit.
func (w *streamOpener) openStreamWithRetries(ctx context.Context) (l *lane, err error) {
	for tries := 0; ; tries++ {
		l, err = w.openBestLane(ctx, node.OpenOptions{})
		if !isResetByPeer(err) || tries == turnedAwayMax || !w.node.Connected(w.to) {
			return l, err
		}
		chans.Await(ctx, time.After(BusyRetry))
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
	}
}

// BusyError is ErrBusy with the delay that the source has asked for.
type BusyError struct{ After time.Duration }

func (e *BusyError) Error() string { return ErrBusy.Error() }

func (e *BusyError) Is(target error) bool { return target == ErrBusy }
