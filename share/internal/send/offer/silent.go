package offer

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/retry"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/report"
)

// The search for a code has a time limit, because nobody may have the code. A peer that has accepted a connection, and has not
// answered, may be the sender. So the search continues for it. That gives no peer more guesses; see reserveCodeProof.

// NewOutage returns the patience of the command that ctx belongs to.
func NewOutage(ctx context.Context, waiting func(predicate string)) retry.Outage {
	until, _ := fetch.SearchDeadline(ctx) // zero if the user has set no timeout
	return retry.Outage{Until: until, Waiting: waiting}
}

// askPeer proves the code to p once, and records whether p owes an answer. It fills in the ID of p, if that is missing.
func (f *codeSearch) askPeer(ctx context.Context, p *peer.AddrInfo, byRendezvous bool) (o report.Offer, err error) {
	n := f.desk.cfg.Node
	learned, err := n.Learn(ctx, *p)
	if err != nil {
		f.recordDial(ctx, p.ID, err)
		return o, err
	}
	*p = learned

	f.updateDebt(p.ID, func(d *debt) { d.isAsked = true })
	ending, err := n.WatchExchange(p.ID, func() (err error) {
		o, err = f.proveCodeWhenSlotFree(ctx, *p, byRendezvous)
		return err
	})

	reset, _ := errors.AsType[*network.StreamError](err)
	isTurnedAway := reset != nil && reset.Remote // the answer to a blocked peer
	f.updateDebt(p.ID, func(d *debt) {
		d.isAsked = false
		if ending != node.Unreached {
			d.wasCut = ending == node.Interrupted && !isTurnedAway && !errors.Is(err, errNoCode)
		}
	})
	return o, err
}

// debt says why a peer may owe an answer.
type debt struct {
	isAsked bool // an exchange is running
	wasCut  bool // the last exchange that reached the peer was interrupted
}

func (f *codeSearch) updateDebt(p peer.ID, update func(*debt)) {
	f.mu.Lock()
	defer f.mu.Unlock()

	d := f.debts[p]
	update(&d)
	f.debts[p] = d
}

// forgiveDebt is called when p is no longer asked.
func (f *codeSearch) forgiveDebt(p peer.ID) {
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.debts, p)
}

// findSilentPeer returns a peer that has accepted a connection and owes an answer, or "".
func (f *codeSearch) findSilentPeer() peer.ID {
	f.mu.Lock()
	defer f.mu.Unlock()

	for _, p := range slices.Sorted(maps.Keys(f.debts)) {
		d := f.debts[p]
		if d.wasCut || (d.isAsked && f.desk.cfg.Node.Connected(p)) {
			return p
		}
	}
	return ""
}

// awaitSilentPeers waits until no peer owes an answer. It returns such a peer if the patience ends first.
func (f *codeSearch) awaitSilentPeers(ctx context.Context) (silent peer.ID) {
	outage := NewOutage(ctx, func(predicate string) {
		if f.news.Waiting != nil {
			f.news.Waiting(silent, predicate)
		}
	})

	for range outage.Attempts(ctx) {
		silent = f.findSilentPeer()
		if silent == "" {
			break
		}
	}
	return silent
}

// awaitEnd waits until the search has a result, or its time is over. It returns who could not be asked, and the peer for
// which it has waited in vain, if there is one. A limit of 0 leaves the end to ctx.
func (f *codeSearch) awaitEnd(ctx context.Context, limit time.Duration) (absent node.Absent, silent peer.ID) {
	regular := ctx
	if limit > 0 {
		var cancel context.CancelFunc
		regular, cancel = context.WithTimeout(ctx, limit)
		defer cancel()
	}

	absent = f.callRollAtEnd(regular)
	<-regular.Done()
	if ctx.Err() != nil {
		return absent, ""
	}
	return absent, f.awaitSilentPeers(ctx)
}
