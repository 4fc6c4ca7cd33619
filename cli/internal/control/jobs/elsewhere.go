package jobs

import (
	"path/filepath"
	"slices"

	"github.com/p2pshare/p2pshare/share"
)

// The user can accept an offer again with another directory, for example because the first one is on a full disk. Its download
// in the background then begins again there. The items that are complete stay where they are.

// redirectOffer ends the attempt or the wait of the download of o, if o has another directory now. A pause stays.
func (ts *transfers) redirectOffer(o share.Offer) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	i := slices.IndexFunc(ts.list, func(t *transfer) bool { return t.offer.ID == o.ID && t.isKeptOffer && t.isActive() })
	if i < 0 || o.Dir == "" {
		return
	}

	t := ts.list[i]
	if filepath.Clean(o.Dir) == filepath.Clean(t.req.Dir) {
		t.nextDir = ""
		return
	}

	t.nextDir = o.Dir
	if t.isAttempting {
		t.stop(errPaused) // runPausable begins the next attempt at once, because the state does not change
	}
	t.changed.Ring()
}

// enterNextDir makes the directory from redirectOffer that of t, and returns the targets that t leaves behind. Only an
// attempt at t may call it.
func (ts *transfers) enterNextDir(t *transfer) (left []string) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	if t.nextDir == "" {
		return nil
	}

	left = t.targets
	t.targets = nil
	t.req.Dir = t.nextDir
	t.nextDir = ""
	if t.req.Target != "" { // the offer has several items
		t.req.Target = t.req.Dir
		t.path = t.req.Dir
	}
	return left
}
