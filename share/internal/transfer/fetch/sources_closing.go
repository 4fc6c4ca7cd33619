package fetch

import (
	"context"
	"errors"
	"os"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/chans"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/report"
)

// MayBeClosing reports whether a request may have failed because its peer was closing. That goes for every error except an
// answer of the peer, a timeout, and the end of the request.
func MayBeClosing(err error) bool {
	isTimeout := matchesAny(err, context.DeadlineExceeded, os.ErrDeadlineExceeded, node.ErrNoAnswer, node.ErrSlow, errSilent)
	return err != nil && !isTimeout && !isFinal(err)
}

// isFinal reports whether the peer or the user has caused err on purpose.
func isFinal(err error) bool {
	return matchesAny(err, report.ErrCorrupt, report.ErrRefused, ErrAnswered, errBusyTooLong, context.Canceled)
}

func matchesAny(err error, targets ...error) bool {
	return slices.ContainsFunc(targets, func(target error) bool { return errors.Is(err, target) })
}

// closingPeers has the peers that have failed before their first answer, and may have been closing. Such a peer is dialled
// again if it answers on the local network. If it has hung up, it is also dialled once more before the download gives up.
type closingPeers struct {
	hasHungUp     map[peer.ID]bool
	wereRedialled bool
}

func (c *closingPeers) recordFailure(p peer.ID, err error, hasLostConnection bool) {
	if !MayBeClosing(err) {
		return
	}
	if c.hasHungUp == nil {
		c.hasHungUp = map[peer.ID]bool{}
	}
	c.hasHungUp[p] = hasLostConnection || wire.IsHangUp(err)
}

// redialPeersThatHungUp reports whether it has started any dial.
func (ss *SourceSet) redialPeersThatHungUp(ctx context.Context) (anyDialled bool) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	if ss.closed || ss.engine == nil || ss.interrupted.wereRedialled {
		return false
	}
	for id, hasHungUp := range ss.interrupted.hasHungUp {
		if !hasHungUp {
			continue
		}
		ss.interrupted.wereRedialled = true
		delete(ss.seen, id)
		p := peer.AddrInfo{ID: id, Addrs: ss.addrsOf[id]}
		ss.startAddingSources(func(func()) {
			if chans.Await(ctx, time.After(wire.TakeoverPause)) == nil {
				ss.TryPeer(ctx, p)
			}
		})
	}
	return ss.interrupted.wereRedialled
}
