package jobs

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share"
)

// An unfinished download leaves partial files beside or inside its targets. The library reports each target, so none is
// guessed from a name. The parts are deleted when the user asks for it, and when a download is retried in another place.

// targetsSaveEvery is the shortest time between two writes of new targets, because an offer may have 10,000 small files.
const targetsSaveEvery = time.Second

// addTarget records that t begins to write at path.
func (s *Server) addTarget(t *transfer, path string) {
	s.transfers.mu.Lock()
	defer s.transfers.mu.Unlock()
	if slices.Contains(t.targets, path) {
		return
	}

	t.targets = append(t.targets, path)
	if t.isInBackground() {
		s.hasUnsavedTargets.Store(true)
		chans.TrySend(s.targetAdded, struct{}{})
	}
}

// forgetTarget records that a download has saved everything at path, so that no transfer has parts there.
func (ts *transfers) forgetTarget(path string) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	for _, t := range ts.list {
		t.targets = slices.DeleteFunc(t.targets, func(target string) bool { return target == path })
	}
}

// lastTarget returns "" if t has no target. The caller holds transfers.mu.
func (t *transfer) lastTarget() string {
	if len(t.targets) == 0 {
		return ""
	}
	return t.targets[len(t.targets)-1]
}

// keepSavingTargets saves new targets until ctx ends, so that the next run knows them even if this one is killed.
func (s *Server) keepSavingTargets(ctx context.Context) error {
	for chans.Await(ctx, s.targetAdded) == nil {
		s.saveNewTargets()
		chans.Await(ctx, time.After(targetsSaveEvery)) // the next call also notices the end of ctx
	}
	return nil
}

func (s *Server) saveNewTargets() {
	if s.hasUnsavedTargets.Swap(false) {
		s.saveTransferList()
	}
}

// removePartsIfRequested deletes the parts of t if the user has asked for it. While an attempt runs, it leaves that to the
// call at the end of the attempt.
func (s *Server) removePartsIfRequested(t *transfer) {
	var targets []string
	s.transfers.mu.Lock()
	if t.remove && !t.isAttempting {
		targets = t.targets
		t.targets = nil
	}
	s.transfers.mu.Unlock()

	s.removeParts(targets)
}

// splitTargets separates the targets at which a retry with the request req resumes from those that it leaves behind.
func (ts *transfers) splitTargets(old *transfer, req GetRequest) (kept, left []string) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	place := filepath.Clean(cmp.Or(req.Target, req.Dir))
	isSamePlace := place == filepath.Clean(cmp.Or(old.req.Target, old.req.Dir))

	for _, target := range old.targets {
		if isSamePlace || place == target || place == filepath.Dir(target) {
			kept = append(kept, target)
		} else {
			left = append(left, target)
		}
	}
	return kept, left
}

// removeParts deletes the parts at these targets, except those that another transfer will resume from.
func (s *Server) removeParts(targets []string) {
	for _, target := range targets {
		if s.transfers.isTargetInUse(target) {
			continue
		}
		if err := share.Abandon(target); err != nil {
			s.cfg.Log.Warn("removing the partial file of a cancelled download failed", "err", fault.OneLine(err.Error()))
		}
	}
}

func (ts *transfers) isTargetInUse(path string) bool {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	return slices.ContainsFunc(ts.list, func(t *transfer) bool {
		return t.isActive() && !t.cancelled && slices.Contains(t.targets, path)
	})
}

// explainCancel returns the error for a client that waits for t. If the user has cancelled t, it says whether the parts stay.
func (ts *transfers) explainCancel(t *transfer, err error) error {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	if t.remove && errors.Is(err, errCancelled) {
		return errGivenUp
	}
	return err
}
