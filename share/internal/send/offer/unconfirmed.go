package offer

import (
	"context"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/report"
)

// The last message of a receiver can always be lost. So the sender knows the end of a download only if the receiver has reported
// it. Otherwise the end is unknown, and a receiver that was sent everything keeps its slot, because it may have the files.

// CountSent records that bytes of a file were sent to p. offerIDs has an entry for each file of an offer with this content,
// because the receiver needs equal files only once.
func (d *Desk) CountSent(offerIDs []string, p peer.ID, bytes int64) {
	d.mu.Lock()
	defer d.mu.Unlock()

	for _, id := range offerIDs {
		s := d.store.findSentOffer(id)
		if s == nil || !s.isOpen() {
			continue
		}
		if s.sent == nil {
			s.sent = map[peer.ID]int64{}
		}
		s.sent[p] += bytes
	}
}

// hasSentAll reports whether p was sent as many bytes as the offer has.
func (s *sentOffer) hasSentAll(p peer.ID) bool {
	if s.Count == 0 { // a text arrives with the description of the offer
		return !s.Receive && s.Sync == nil
	}
	return s.sent[p] > 0 && s.sent[p] >= s.summarizeListOf(p).size-s.LinkedSize
}

// mayHaveAll reports whether t was sent everything, and has not reported how its download has ended.
func (s *sentOffer) mayHaveAll(t report.OfferTaker) bool {
	return t.MayHaveAll() || (t.State == report.OfferAccepted && s.hasSentAll(t.Peer))
}

// markUnconfirmed records that t, which has accepted the offer, is gone without a report.
func (s *sentOffer) markUnconfirmed(t *report.OfferTaker) {
	setTakerState(t, report.OfferWaiting)
	t.Unconfirmed = true
	t.Stopped = !s.hasSentAll(t.Peer)
}

// unmarkUnconfirmed reverts markUnconfirmed, before a report of t is applied.
func unmarkUnconfirmed(t *report.OfferTaker) {
	if t.Unconfirmed {
		setTakerState(t, report.OfferAccepted)
		t.Unconfirmed = false
	}
}

// markUnknownEnds is called when the offer ends. It marks each receiver that was sent everything, but has not reported back.
func (s *sentOffer) markUnknownEnds() {
	for i, t := range s.Takers {
		if t.State == report.OfferAccepted && !s.Sealed && s.hasSentAll(t.Peer) {
			s.markUnconfirmed(&s.Takers[i])
		}
	}
}

// testReceiverEvery is how often the connection to a receiver is tested whose report is due.
const testReceiverEvery = 10 * time.Second

// keepTestingReceiver closes the dead connections to p once it was sent everything, until the caller calls stop. The system
// would need minutes for that, because the last data is not acknowledged.
func (s *sentOffer) keepTestingReceiver(ctx context.Context, p peer.ID) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var testing sync.WaitGroup
	testing.Go(func() {
		for chans.Await(ctx, time.After(testReceiverEvery)) == nil {
			s.desk.mu.Lock()
			isReportDue := s.hasSentAll(p)
			s.desk.mu.Unlock()

			if isReportDue {
				s.desk.cfg.Node.EndDead(ctx, p)
			}
		}
	})

	return func() {
		cancel()
		testing.Wait()
	}
}

// recordLoss locks desk.mu, and records that a stream of p has ended without a report, unless p has another one.
func (s *sentOffer) recordLoss(p peer.ID) {
	s.desk.mu.Lock()
	defer s.desk.mu.Unlock()

	t := s.findReceiver(p)
	isDownloading := t != nil && t.State == report.OfferAccepted && !s.Receive && s.Sync == nil
	if !s.isOpen() || s.watchers[p] > 0 || !isDownloading {
		return
	}

	s.markUnconfirmed(t)
	if s.To == p {
		s.State = t.State
	}
	s.desk.saveOffers()
}
