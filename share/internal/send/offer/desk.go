package offer

import (
	"context"
	"fmt"
	"iter"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/retry"
	"github.com/p2pshare/p2pshare/share/report"
)

// All fields of Config are required, except Settled, TextArrived and Missed.
type Config struct {
	Dir    string // directory for the file that stores the offers
	Node   *node.Node
	Log    *slog.Logger
	Policy report.InboxPolicy
	// Friend reports whether a peer has a petname, and Blocked whether it is blocked.
	Friend, Blocked func(peer.ID) bool
	// NameOf returns the name of a peer for messages.
	NameOf func(peer.ID) string
	// Items returns the files and directories that exist at the paths of an offer now, without entries that are new.
	Items func(ctx context.Context, offerID string, paths []string) ([]report.OfferItem, error)
	// Unchanged returns the files at the given paths with their IDs. It returns nil if there are directories, or
	// files that have changed since they were hashed.
	Unchanged func(ctx context.Context, offerID string, paths []string) []report.OfferItem
	// Giving reports whether a peer is downloading something from this peer.
	Giving func(peer.ID) bool
	// Release is called when an offer has ended, or no longer has these paths. It must remove the offer's records of them, and
	// end their downloads. It may be called twice.
	Release func(offerID string, paths []string)

	// MayLeave reports whether a peer may leave sealed offers here. Room returns how many bytes of them this
	// peer stores at most, and how many more fit on its disk now.
	MayLeave func(peer.ID) bool
	Room     func() (most, free int64)
	// Store downloads the files of a sealed offer, and calls Desk.MarkStored when it has them.
	Store func(context.Context, report.Offer) error

	// Settled is called when an offer of the files at paths has ended for one receiver, with the result in to.State. The
	// receiver has neither an ID nor an alias if it is unknown. TextArrived is called for an offer without files that was
	// accepted automatically. Both are called before the change is visible, and must not call the Desk.
	Settled     func(o report.Offer, paths []string, to report.OfferTaker)
	TextArrived func(report.Offer)
	// Missed is called in the same way for an offer to this peer that has ended before it was accepted.
	Missed func(report.Offer)
}

// Desk manages the offers from and to this peer. Its methods are safe for concurrent use.
type Desk struct {
	cfg Config

	mu      sync.Mutex // guards the fields below, and all offers
	store   *offerStore
	changed chans.Bell
	near    chans.Bell       // signals that a new neighbor has appeared
	notes   map[string]*note // the sealed offers that were opened by their codes; see makeNoteKey

	usedCodes map[codeUse]usedCode // the last codes that this peer has proved
}

// Open reads the stored offers. Run ends the offers that were not meant to continue after a restart.
func Open(cfg Config) (*Desk, error) {
	b, damaged, err := openOfferStore(cfg.Dir)
	if err != nil {
		return nil, fmt.Errorf("open the offers of the home: %w", err)
	}
	if damaged != "" {
		cfg.Log.Warn("the offers of the home can't be read, and new ones are begun", "kept", damaged)
	}
	d := &Desk{cfg: cfg, store: b, notes: map[string]*note{}, usedCodes: map[codeUse]usedCode{}}
	for _, s := range b.Sent {
		s.desk = d
	}
	d.removeUnusedPaths()
	return d, nil
}

// Serve registers the handlers for offers and for codes. A node with node.RoleVisitor accepts no offers,
// because it is online only for a moment. Call Serve before the node runs.
func (d *Desk) Serve() {
	d.cfg.Node.AdmitOutsiders(Protocol, CodeProtocol)
	if d.cfg.Node.Role() == node.RoleVisitor {
		return
	}
	d.cfg.Node.Handle(Protocol, node.HandlerConfig{}, d.serveOffers)
	d.cfg.Node.Handle(CodeProtocol, node.HandlerConfig{PerPeer: 4, Total: 64}, d.serveCode)
}

// Run announces and delivers the offers of this peer, and ends those that expire, until ctx ends.
func (d *Desk) Run(ctx context.Context) error {
	for _, s := range d.filterSentOffers((*sentOffer).isStaleAfterRestart) {
		s.finishOffer(report.OfferEnded)
	}
	var running sync.WaitGroup
	running.Go(func() { d.watchNeighbors(ctx) })
	running.Go(func() {
		for chans.Await(ctx, d.cfg.Node.NextMeeting()) == nil {
			d.wakeWaiters(&d.near)
		}
	})
	running.Go(func() { d.expireOffers(ctx) })
	d.awaitState(ctx, func() bool {
		for _, s := range d.store.Sent {
			if k := s.asKind(); !s.started {
				s.started = true
				running.Go(func() { k.run(ctx) })
			}
		}
		return false
	})
	running.Wait()
	return ctx.Err()
}

// filterSentOffers returns the offers from this peer for which match returns true. It calls match with d.mu locked.
func (d *Desk) filterSentOffers(match func(*sentOffer) bool) []*sentOffer {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(d.store.Sent), func(s *sentOffer) bool { return !match(s) })
}

// findSentOffer returns the offer from this peer with the given ID, or nil.
func (d *Desk) findSentOffer(id string) *sentOffer {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.store.findSentOffer(id)
}

// withOpenOffer calls fn with an open offer from this peer, and with d.mu locked. It returns errNoOffer if
// there is none.
func (d *Desk) withOpenOffer(id string, fn func(*sentOffer) error) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if s := d.store.findSentOffer(id); s != nil && s.State.Open() {
		return fn(s)
	}
	return errNoOffer
}

// errNoOffer is returned if there is no offer with the given ID, or it has ended.
var errNoOffer = report.Explainf(report.ErrNotFound, "no such offer")

// evaluateUnderLock calls holds with d.mu locked, and returns its result.
func (d *Desk) evaluateUnderLock(holds func() bool) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return holds()
}

// awaitState waits until the function reached returns true, or until ctx ends. It calls reached with d.mu locked.
func (d *Desk) awaitState(ctx context.Context, reached func() bool) {
	for changed := d.Changed(); !d.evaluateUnderLock(reached) && chans.Await(ctx, changed) == nil; {
		changed = d.Changed()
	}
}

// runWhileConditionHolds calls work if the function holds returns true. It cancels the context of work as soon as holds returns
// false.
func (d *Desk) runWhileConditionHolds(ctx context.Context, holds func() bool, work func(context.Context)) {
	if ctx.Err() != nil || !d.evaluateUnderLock(holds) {
		return
	}
	var watching sync.WaitGroup
	defer watching.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	watching.Go(func() {
		d.awaitState(ctx, func() bool { return !holds() })
		cancel()
	})
	work(ctx)
}

// watchNeighbors signals d.near whenever a new peer appears on the local network.
func (d *Desk) watchNeighbors(ctx context.Context) {
	var known map[peer.ID]bool
	for all := range d.cfg.Node.WatchNeighbors(ctx) {
		now := map[peer.ID]bool{}
		news := false
		for _, n := range all {
			now[n.ID] = true
			news = news || !known[n.ID]
		}
		known = now
		if news {
			d.wakeWaiters(&d.near)
		}
	}
}

func (d *Desk) wakeWaiters(b *chans.Bell) {
	d.mu.Lock()
	defer d.mu.Unlock()
	b.Ring()
}

// pushMin and pushMax are the shortest and the longest time between two attempts to reach a peer that may be offline.
const (
	pushMin = 2 * time.Second
	pushMax = 5 * time.Minute
)

// retryAttempts yields the attempts to reach a peer that may be offline, until ctx ends. The pauses begin again when a
// peer appears on the local network, and when this peer moves to another network.
func (d *Desk) retryAttempts(ctx context.Context) iter.Seq[*retry.Attempt] {
	return retry.Attempts(ctx, retry.Plan{Min: pushMin, Max: pushMax}, d.cfg.Node.Moved, func() <-chan struct{} {
		d.mu.Lock()
		defer d.mu.Unlock()
		return d.near.Next()
	})
}

const (
	// expireEvery is how often the clock is checked while an offer is open, because timers stop while a
	// machine sleeps.
	expireEvery = 20 * time.Second
	// takenPause is how long a receiver may interrupt its download and still resume it after the offer has
	// expired. acceptedMax is how long a receiver keeps an accepted offer after it has expired.
	takenPause  = 10 * time.Minute
	acceptedMax = 7 * 24 * time.Hour
)

func (d *Desk) expireOffers(ctx context.Context) {
	for ctx.Err() == nil {
		changed := d.Changed()
		expired, tick := d.applyOfferDeadlines(time.Now())
		for _, s := range expired {
			s.finishOffer(report.OfferExpired)
		}
		select {
		case <-changed:
		case <-tick:
		case <-ctx.Done():
		}
	}
}

// applyOfferDeadlines marks the expired offers in the inbox. It returns the expired offers from this peer, which the caller must
// end. An expired offer that is being downloaded stays open, but accepts no further receivers. The result tick is the timer for
// the next check, or nil if no offer is open.
func (d *Desk) applyOfferDeadlines(now time.Time) (expired []*sentOffer, tick <-chan time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	var waits []time.Duration
	late := false
	for _, s := range d.store.Sent {
		end := s.Expires
		if s.State == report.OfferLeft { // its holder reports the end, unless it can't be reached
			end = end.Add(takenPause)
		}
		switch {
		case !s.canBeReceived() || s.Hashing: // the lifetime begins after the hashing
		case s.asKind().isAbandoned(now):
			expired = append(expired, s)
		case !isDeadlinePassed(end, s.clock, now):
			waits = append(waits, end.Sub(now))
		case s.isBeingDownloaded(now):
			late, s.Left = late || s.Left > 0, 0 // accept no further receivers
			waits = append(waits, expireEvery)
		default:
			expired = append(expired, s)
		}
	}
	for _, t := range d.store.Inbox {
		end := t.Expires
		if t.State == report.OfferAccepted { // keep the offer longer, because the sender may still be sending the files
			end = end.Add(acceptedMax)
		}
		switch {
		case !t.State.Open():
		case !isDeadlinePassed(end, t.clock, now):
			waits = append(waits, end.Sub(now))
		default:
			d.endInboxOffer(t, report.OfferExpired)
			late = true
		}
	}
	if late {
		d.saveOffers()
	}
	if waits != nil {
		tick = time.After(min(slices.Min(waits), expireEvery) + time.Millisecond)
	}
	return expired, tick
}

// isDeadlinePassed reports whether the end of an offer has come. clock is the time at which the offer began, with a reading of
// the monotonic clock, or zero. Both clocks are checked, so that an offer does not last longer if the wall clock is set back or
// the machine sleeps.
func isDeadlinePassed(end, clock, now time.Time) bool {
	return !now.Round(0).Before(end) || (!clock.IsZero() && now.Sub(clock) >= end.Sub(clock.Round(0)))
}

// makeTimestamp returns the current time as offers show it.
func makeTimestamp() time.Time { return time.Now().UTC().Truncate(time.Second) }

// saveOffers writes the book to the disk, and wakes the goroutines that wait for a change. The caller holds d.mu.
func (d *Desk) saveOffers() error {
	d.store.dropOldOffers()
	for _, t := range d.store.Inbox {
		if !t.State.Open() {
			t.Note = nil // forget the note, because it contains the keys of the files
		}
	}
	err := d.store.writeFile(d.cfg.Dir)
	if err != nil {
		d.cfg.Log.Warn("record the offers", "err", err)
	}
	d.changed.Ring()
	return err
}

// Changed returns a channel that is closed at the next change of an offer.
func (d *Desk) Changed() <-chan struct{} {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.changed.Next()
}
