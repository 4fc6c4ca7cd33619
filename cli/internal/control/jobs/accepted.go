package jobs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/p2pshare/p2pshare/node/kit/retry"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"golang.org/x/sync/errgroup"
)

// downloadAcceptedOffers downloads the accepted offers of the inbox in the background, until ctx ends. Each
// download runs in a goroutine of g until it is complete or the offer ends, and continues after a restart of
// either peer.
func (s *Server) downloadAcceptedOffers(ctx context.Context, g *errgroup.Group) error {
	for range retry.OnChange(ctx, s.cfg.Library.OffersChanged) {
		for _, o := range s.cfg.Library.Inbox() {
			if _, asked := s.asked.Load(o.Request); asked || o.State != share.OfferAccepted {
				continue
			}
			if _, active := s.activeOffers.LoadOrStore(o.ID, true); active {
				s.transfers.redirectOffer(o)
				continue
			}
			g.Go(func() error {
				defer s.activeOffers.Delete(o.ID)
				s.downloadOfferWithRetries(ctx, o, share.TakeOptions{})
				return nil
			})
		}
	}
	return nil
}

// downloadOfferWithRetries downloads an accepted offer, and retries until it is complete, the offer ends or ctx ends.
func (s *Server) downloadOfferWithRetries(ctx context.Context, o share.Offer, options share.TakeOptions) error {
	t := newOfferDownload(o, cmp.Or(o.Dir, s.cfg.Folder.Path()))
	_, isAsked := s.asked.Load(o.Request)
	t.isKeptOffer = !isAsked
	s.transfers.takeOverOffer(t)
	if err := s.transfers.add(t); err != nil {
		s.cfg.Log.Warn("an accepted offer can't be got", "peer", o.From, "err", err)
		return err
	}
	last, err := s.retryUntilDone(ctx, t, func(ctx context.Context) (share.Got, error) {
		s.removeParts(s.transfers.enterNextDir(t))           // they are useless now, and may fill their disk
		if err := s.cfg.Folder.Make(t.req.Dir); err != nil { // the download will fail, but a later attempt may succeed
			s.cfg.Log.Warn("make the folder for what others send", "dir", t.req.Dir, "err", err)
		}
		return s.attemptOfferDownload(ctx, t, options)
	})

	switch {
	case ctx.Err() != nil && t.isKeptOffer && err != nil: // the peer stops, and its next run needs the targets
		s.saveNewTargets()
		return err
	case ctx.Err() != nil:
		s.transfers.dropTransfer(t)
	case errors.Is(err, errCancelled):
		s.transfers.dropTransfer(t)
		s.cfg.Library.DeclineOffer(ctx, o.ID) // ignore the error: the offer may have ended already
	case err == nil && o.Count == 0: // a text message is not listed as a transfer
		s.transfers.dropTransfer(t)
	default:
		s.transfers.recordEnd(t, last, err)
	}
	if t.isKeptOffer && o.Count > 0 {
		s.saveTransferList()
	}

	if err == nil {
		s.cfg.Log.Info("offer taken", "peer", o.From, "bytes", o.Size)
	}
	return err
}

// takeOverOffer removes the failed transfer of the same offer, if there is one, and gives its ID, its targets and its pause
// to t.
func (ts *transfers) takeOverOffer(t *transfer) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	i := slices.IndexFunc(ts.list, func(old *transfer) bool { return old.offer.ID == t.offer.ID && old.state == TransferFailed })
	if i < 0 {
		return
	}

	old := ts.list[i]
	t.id = old.id
	t.targets = slices.Clone(old.targets)
	if old.wasPaused {
		t.state = TransferPaused
		t.progress = old.progress
	}
	ts.list = slices.Delete(ts.list, i, i+1)
}

func newOfferDownload(o share.Offer, dir string) *transfer {
	t := &transfer{offer: o, req: GetRequest{What: offerTitle(o), Dir: dir}}
	if len(o.Items) > 0 {
		t.what.Name = o.Items[0].Name
	}
	if o.Count != 1 {
		t.what.Name = share.Name(offerTitle(o))
		t.req.Target = dir
	}
	return t
}

// offerTitle returns the title of an offer in one line. It contains names that the sender chose, so escape
// it.
func offerTitle(o share.Offer) string {
	switch {
	case len(o.Items) == 0:
		return "a message"
	case o.Count == 1:
		return string(o.Items[0].Name)
	}
	return fmt.Sprintf("%s and %d more", o.Items[0].Name, o.Count-1)
}

// attemptOfferDownload makes one attempt to download the offer of t. It returns the last file or directory of
// the offer.
func (s *Server) attemptOfferDownload(ctx context.Context, t *transfer, o share.TakeOptions) (last share.Got, err error) {
	tracking := s.withProgressTracking(t, share.GetOptions{Progress: o.Progress})
	o.Progress = tracking.Progress
	o.Saving = tracking.Saving
	if o.Output == nil && o.Target == "" {
		o.Dir = t.req.Dir
	}
	o.Counted = func(tally share.Tally) {
		s.transfers.mu.Lock()
		defer s.transfers.mu.Unlock()
		t.tally = tally
	}
	tell := o.Taken
	o.Taken = func(got share.Got) {
		if got.ProblemCount == 0 {
			s.transfers.forgetTarget(got.Path)
		}
		if tell != nil {
			tell(got)
		}
	}

	got, err := s.cfg.Library.Take(ctx, t.offer, o)
	if len(got) > 0 {
		last = got[len(got)-1]
	}
	if len(got) != 1 {
		last.Path, last.ID = t.req.Dir, content.ID{} // several files have no common ID
	}
	if errors.Is(err, share.ErrPartial) && !errors.As(err, new(*share.MissingError)) {
		err = nil // not an error for the caller, because the result lists the files that could not be saved
	}
	return last, err
}
