package jobs

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/node/kit/retry"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/report"
	"golang.org/x/sync/errgroup"
)

// A failed background download stays in the list, also after a restart of the peer, until the user removes it
// or starts it again with changes that avoid the error.

// AgainRequest has the options that a failed download gets when it is started again.
type AgainRequest struct {
	Force        bool       `json:"force,omitempty"`         // only for POST /transfers/again: replace an existing file that has other content
	Target       string     `json:"target,omitempty"`        // only for POST /transfers/again: absolute path to save as
	Dir          string     `json:"dir,omitempty"`           // only for POST /transfers/again: absolute path of the directory to save in
	Any          bool       `json:"any,omitempty"`           // only for POST /transfers/again: accept answers of unknown publishers if a group or a trusted publisher can't be asked
	AcceptChange bool       `json:"accept_change,omitempty"` // only for POST /transfers/again: download what the name refers to now, even if the user chose different content for it earlier
	Pick         content.ID `json:"pick,omitzero"`           // only for POST /transfers/again: ID of the content to download, if the name refers to several
}

func (a AgainRequest) applyTo(r GetRequest) GetRequest {
	r.Force = r.Force || a.Force
	r.Any = r.Any || a.Any
	r.AcceptChange = r.AcceptChange || a.AcceptChange
	if a.Dir != "" {
		r.Dir = a.Dir
		r.Target = ""
	}
	if a.Target != "" {
		r.Dir = ""
		r.Target = a.Target
	}
	if !a.Pick.IsZero() {
		r.Pick = a.Pick
	}
	return r
}

func (s *Server) restartTransfer(ctx context.Context, g *errgroup.Group, req TransferRequest) (*TransferChanged, error) {
	old, err := s.transfers.findRetryable(req.ID)
	if err != nil {
		return nil, err
	}
	t := &transfer{id: old.id, req: req.AgainRequest.applyTo(old.req), row: old.row}
	kept, left := s.transfers.splitTargets(old, t.req)
	t.targets = kept

	var options share.GetOptions
	t.what, options, err = s.parseGet(t.req)
	if err != nil {
		return nil, err
	}
	if err := s.cfg.Folder.Make(t.req.Dir); err != nil {
		return nil, err
	}
	if err := s.transfers.replaceFailed(old, t); err != nil {
		return nil, err
	}
	g.Go(func() error { return s.runDetachedTransfer(ctx, t, options) })
	g.Go(func() error {
		s.removeParts(left) // they are useless now, and may fill their disk
		return nil
	})
	return &TransferChanged{ID: t.id, State: TransferRunning}, nil
}

// findRetryable returns the transfer with this ID, or an error if it is not a failed transfer that can be started
// again.
func (ts *transfers) findRetryable(id string) (*transfer, error) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	t, err := ts.findByID(id)
	if err == nil && (t.state != TransferFailed || !t.req.Detached) {
		return nil, notRetryableError(id)
	}
	return t, err
}

func notRetryableError(id string) error {
	return fault.Errorf(fault.Usage, "transfer %s can't be retried: it is not a failed background transfer", id)
}

// replaceFailed puts a transfer in the place of one that has failed. It returns an error if the user has removed or
// restarted the failed transfer in the meantime.
func (ts *transfers) replaceFailed(old, t *transfer) error {
	if err := ts.add(t); err != nil {
		return err
	}
	if !ts.dropTransfer(old) {
		ts.dropTransfer(t)
		return notRetryableError(old.id)
	}
	return nil
}

// restoreFailed adds a transfer that failed in an earlier run.
func (ts *transfers) restoreFailed(t *transfer, r recordedTransfer) {
	t.state = TransferFailed
	if ts.add(t) != nil {
		return
	}
	ts.mu.Lock()
	defer ts.mu.Unlock()
	t.failure = r.Failed
	t.wasPaused = r.Paused
	t.name = r.Name
	t.content = r.Content
	t.path = r.Path
	t.beside = r.Beside
}

// A background download is retried until it is complete, however long its sources are offline. It only ends if it is
// refused, or if it is not found before any data has arrived. An accepted offer is retried until its sender ends it.

const (
	// backgroundPatience is how long an attempt waits for sources that went offline.
	backgroundPatience = api.TimeoutMax
	// retryMin and retryMax are the shortest and the longest time until the next attempt.
	retryMin = 2 * time.Second
	retryMax = 5 * time.Minute
	// offerRetryMax replaces retryMax for offers. It is shorter because a sender that is online again may be
	// unable to notify this peer.
	offerRetryMax = time.Minute
)

// retryUntilDone repeats the attempt until it succeeds, ctx ends, or a retry can't help.
func (s *Server) retryUntilDone(ctx context.Context, t *transfer, attempt func(context.Context) (share.Got, error)) (got share.Got, err error) {
	longest := retryMax
	if t.offer.ID != "" {
		longest = offerRetryMax
	}
	for next := range retry.Attempts(ctx, retry.Plan{Min: retryMin, Max: longest}, s.cfg.Node.Moved) { // on another network, the download may work
		moved := s.cfg.Node.Moved()
		got, err = s.runPausable(ctx, t, attempt)
		if err == nil || ctx.Err() != nil || !s.shouldRetry(t, err) || !s.awaitRetry(ctx, t, err, next.Pause, moved) {
			break
		}
		next.Pause = 0
	}
	return got, err
}

// awaitRetry waits for the given time before the next attempt at t, which has failed with err. It returns
// earlier if this machine moves to another network or a user changes t. If the offer changes, it returns
// early too, but not before retryMin. The result is false if there must not be another attempt.
func (s *Server) awaitRetry(ctx context.Context, t *transfer, err error, wait time.Duration, moved <-chan struct{}) (tryAgain bool) {
	asked := s.transfers.markWaiting(t, err)
	soonest := time.After(retryMin)
	latest := time.After(wait)
	for news := false; !news || soonest != nil; {
		var changed <-chan struct{}
		if t.offer.ID != "" {
			changed = s.cfg.Library.OffersChanged()
		}
		if !s.shouldRetry(t, err) {
			return false
		}
		select {
		case <-changed:
			news = true
		case <-soonest:
			soonest = nil
		case <-moved:
			return true
		case <-asked:
			return true
		case <-latest:
			return true
		case <-ctx.Done():
			return false
		}
	}
	return true
}

// findDeviceIn returns the first device that an error names, or "".
func findDeviceIn(err error) peer.ID {
	for _, part := range report.SentenceOf(err) {
		if part.Device != "" {
			return part.Device
		}
	}
	return ""
}

// markWaiting marks the transfer t as waiting for its sources. The returned channel is closed when the user pauses,
// resumes or cancels t, or immediately if t was already cancelled.
func (ts *transfers) markWaiting(t *transfer, cause error) (changed <-chan struct{}) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	if t.progress.Phase != share.PhaseWaiting {
		t.progress.Waits = ""
	}
	t.awaited = cmp.Or(t.offer.From, findDeviceIn(cause), t.what.Publisher)
	t.progress.Phase = share.PhaseWaiting
	t.progress.Rate = 0
	t.progress.ETA = 0
	t.obstacle = fault.Of(cause)
	if t.obstacle.Code == fault.Unreachable || t.obstacle.Code == fault.NoAnswer {
		t.obstacle = nil
	}
	changed = t.changed.Next()
	if t.cancelled {
		t.changed.Ring()
	}
	return changed
}

func (s *Server) shouldRetry(t *transfer, err error) bool {
	if t.offer.ID != "" {
		o, ok := s.cfg.Offers.FindInbox(t.offer.ID)
		return ok && o.State == share.OfferAccepted && !errors.Is(err, errCancelled)
	}
	s.transfers.mu.Lock()
	defer s.transfers.mu.Unlock()
	code := fault.Of(err).Code
	isOffline := code == fault.Unreachable || code == fault.NoAnswer
	switch {
	case errors.Is(err, share.ErrWithdrawn):
		return false
	case t.hasData:
		return isOffline || code == fault.NotFound
	}

	mayBeMistyped := t.what.ID.IsZero() && errors.Is(err, share.ErrNotFound)
	needsUser := errors.Is(err, share.ErrMustKnow)
	return isOffline && !mayBeMistyped && !needsUser
}
