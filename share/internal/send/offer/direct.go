package offer

import (
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// directOffer is an offer to one peer, which is in the field To.
type directOffer struct{ *sentOffer }

func (s directOffer) run(ctx context.Context) { s.keepSendingOffer(ctx, s.newDeliveryMessage) }

func (s directOffer) opensByCode() bool { return false }

// newDeliveryMessage locks desk.mu, and returns the request that delivers the offer to its receiver.
func (s directOffer) newDeliveryMessage() message {
	return message{Op: opOffer, Offer: newHead(s.snapshotOffer().Offer, s.desk.cfg.Node.Alias())}
}

// keepSendingOffer sends the offer to its receiver again and again while it is open, because the receiver may
// be offline.
func (s directOffer) keepSendingOffer(ctx context.Context, newMessage func() message) {
	s.desk.runWhileConditionHolds(ctx, s.isOpen, func(ctx context.Context) {
		var meeting sync.WaitGroup
		defer meeting.Wait()
		meeting.Go(func() { s.keepMeetingReceiver(ctx) })
		meeting.Go(func() { s.keepReportingFailedMeetings(ctx) })
		for range s.desk.retryAttempts(ctx) {
			m := newMessage()
			if m.Offer == nil || m.Offer.Life <= 0 { // after it has expired, the offer stays open only for a download that has begun
				continue
			}
			if answer, err := s.desk.askPeer(ctx, s.To, m); ctx.Err() == nil {
				s.recordAnswer(answer, err)
			}
		}
	})
}

// keyUnwanted marks the only problem that ends an offer, and that stays as its reason.
const keyUnwanted = "offer.unwanted"

// recordAnswer locks desk.mu, and stores the answer of the receiver to the offer.
func (s directOffer) recordAnswer(answer message, err error) {
	route, hasNoRoute := errors.AsType[*node.NoRouteError](err)
	switch {
	case strings.HasPrefix(answer.Error, errorNoOffers):
		s.setProblem(names.Escape(err.Error()), keyUnwanted)
		s.recordReceiverState(s.To, "", report.OfferDeclined)
	case errors.Is(err, errRefused):
		s.setProblem(names.Escape(err.Error()), "offer.refused")
	case errors.Is(err, report.ErrBlocked):
		s.setProblem("the receiver is blocked", "offer.blocked")
	case hasNoRoute:
		text, key := route.DescribeAbsence()
		s.setProblem("the receiver can't be reached yet: "+text, key)
	case err != nil:
		s.setProblem("the receiver can't be reached yet", "offer.unreachable")
	default:
		if key := s.snapshotOffer().ProblemKey; key != keyUnreadable && key != keyWithdrawn { // only the next list of items ends these
			s.setProblem("", "")
		}
		if answer.State == report.OfferAccepted && s.desk.evaluateUnderLock(s.hasIdleReceiver) {
			answer.State = report.OfferWaiting
		}
		s.recordReport(s.To, answer)
	}
}

// beginMax is how long a receiver that has accepted an offer may take to begin its download, before it counts as stopped.
const beginMax = 10 * time.Second

// hasIdleReceiver reports whether the receiver has accepted the offer earlier, and does not download it now. Its answers can't
// show that, because the offer stays accepted there during a pause, and while its disk is full.
func (s directOffer) hasIdleReceiver() bool {
	t := s.findReceiver(s.To)
	if t == nil || s.Sealed || s.watchers[s.To] > 0 || s.listing > 0 {
		return false
	}

	isLate := t.State == report.OfferAccepted && time.Since(t.At) > beginMax && !s.desk.cfg.Giving(s.To)
	return t.Stopped || t.Unconfirmed || isLate
}

func (s directOffer) applyReceiverState(t *report.OfferTaker, state report.OfferState) report.OfferState {
	setTakerState(t, state)
	if !state.Open() {
		return state
	}
	s.State = state
	return ""
}

// endEarly also notifies a receiver that has the offer in its inbox, and does not download it now.
func (s directOffer) endEarly(ctx context.Context) error {
	if s.desk.evaluateUnderLock(func() bool { t := s.findReceiver(s.To); return t != nil && t.State.Open() && s.watchers[s.To] == 0 }) {
		defer s.desk.notifyPeer(ctx, s.To, s.newEndMessage())
	}
	return s.sentOffer.endEarly(ctx)
}

func (s directOffer) newEndMessage() message {
	return message{Op: opTell, ID: s.ID, State: report.OfferEnded}
}
