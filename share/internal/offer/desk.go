package offer

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/patience"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"golang.org/x/sync/errgroup"
)

// All fields of Config are required.
type Config struct {
	Dir    string // directory for the file that stores the offers
	Node   *node.Node
	Log    *slog.Logger
	Policy report.InboxPolicy
	// Friend reports whether a peer has a petname, and Blocked whether it is blocked.
	Friend, Blocked func(peer.ID) bool
	// Items returns the files and directories that exist at the given paths now.
	Items func(ctx context.Context, paths []string) ([]report.OfferItem, error)
	// Unchanged returns the files at the given paths with their IDs. It returns nil if there are directories, or
	// files that have changed since they were hashed.
	Unchanged func(ctx context.Context, paths []string) []report.OfferItem
	// Giving reports whether a peer is downloading something from this peer.
	Giving func(peer.ID) bool
	// Release is called when an offer has ended, with the paths that were shared only for it. It must stop
	// sharing them. It must also end downloads of other shares if only the offer allowed them.
	Release func(paths []string)

	// MayLeave reports whether a peer may leave sealed offers here. Room returns how many bytes of them this
	// peer stores at most, and how many more fit on its disk now.
	MayLeave func(peer.ID) bool
	Room     func() (most, free int64)
	// Store downloads the files of a sealed offer, and calls Desk.Stored when it has them.
	Store func(context.Context, report.Offer) error
}

// Desk manages the offers from and to this peer. Its methods are safe for concurrent use.
type Desk struct {
	cfg Config

	mu      sync.Mutex // guards the fields below
	book    *book
	changed node.Bell
	near    node.Bell           // signals that a new neighbor has appeared
	allowed map[string][]*sent  // the open offers from this peer, by the path of each offered file or directory
	workers map[string]struct{} // IDs of the offers for which Run does a job
	notes   map[string]*note    // the sealed offers that were opened by their codes; see noteKey
}

// Open reads the stored offers. Run ends the offers that were not meant to continue after a restart.
func Open(cfg Config) (*Desk, error) {
	b, damaged, err := openBook(cfg.Dir)
	if err != nil {
		return nil, fmt.Errorf("open the offers of the home: %w", err)
	}
	if damaged != "" {
		cfg.Log.Warn("the offers of the home can't be read, and new ones are begun", "kept", damaged)
	}
	return &Desk{cfg: cfg, book: b, workers: map[string]struct{}{}, allowed: pathsOf(b)}, nil
}

func pathsOf(b *book) map[string][]*sent {
	paths := map[string][]*sent{}
	for _, s := range b.Sent {
		if s.State.Open() {
			for _, p := range s.Paths {
				paths[p] = append(paths[p], s)
			}
		}
	}
	return paths
}

// Serve registers the handlers for offers and for codes. A node with node.RoleVisitor accepts no offers,
// because it is online only for a moment. Call Serve before the node runs.
func (d *Desk) Serve() {
	if d.cfg.Node.Role() == node.RoleVisitor {
		return
	}
	d.cfg.Node.Handle(Protocol, node.HandlerConfig{}, d.serveOffers)
	d.cfg.Node.Handle(CodeProtocol, node.HandlerConfig{PerPeer: 4, Total: 64}, d.serveCode)
}

// Run announces and delivers the offers of this peer, and ends those that expire, until ctx ends.
func (d *Desk) Run(ctx context.Context) error {
	d.endEarlier()
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return d.watchNeighbors(ctx) })
	g.Go(func() error { return d.expire(ctx) })
	for {
		d.mu.Lock()
		changed := d.changed.Next()
		for _, s := range d.book.Sent {
			what := s.job()
			if _, working := d.workers[s.ID]; working || what == jobNone {
				continue
			}
			d.workers[s.ID] = struct{}{}
			g.Go(func() error {
				d.see(ctx, s.ID, what)
				return nil
			})
		}
		d.mu.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
			return g.Wait()
		}
	}
}

// job is what Run does for an offer.
type job int

const (
	jobNone     job = iota
	jobAnnounce     // announce the code
	jobPush         // deliver the offer to a peer
	jobStore        // download a sealed offer from the peer that leaves it here
	jobWatch        // wait until the holder of a sealed offer has delivered it
	jobWithdraw     // tell the holder of a sealed offer that it has ended
)

func (s *sent) job() job {
	switch {
	case s.State == report.OfferLeft:
		return jobWatch
	case s.Untold:
		return jobWithdraw
	case !s.State.Open():
		return jobNone
	case s.To != "":
		return jobPush
	case s.arrives():
		return jobStore
	}
	return jobAnnounce
}

// see() does the job of an offer, until the offer ends or has another job.
func (d *Desk) see(ctx context.Context, id string, what job) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var waiting sync.WaitGroup
	waiting.Go(func() {
		d.await(ctx, func() bool {
			s := d.book.sentBy(id)
			return s == nil || s.job() != what && !(what == jobStore && s.State.Open()) // store ends only after the sender knows that the files are here
		})
		cancel()
	})
	switch what {
	case jobAnnounce:
		d.announce(ctx, id)
	case jobPush:
		d.push(ctx, id)
	case jobStore:
		d.store(ctx, id)
		cancel()
	case jobWatch:
		d.watchHolder(ctx, id)
	case jobWithdraw:
		d.withdraw(ctx, id)
	}
	waiting.Wait()
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.workers, id)
	if s := d.book.sentBy(id); what == jobStore || s != nil && s.job() != jobNone {
		d.changed.Ring() // Run begins the next job; after jobStore, unneeded files have been removed
	}
}

// await waits until the function ended returns true, or until ctx ends. It calls ended with d.mu locked.
func (d *Desk) await(ctx context.Context, ended func() bool) {
	for {
		d.mu.Lock()
		done, changed := ended(), d.changed.Next()
		d.mu.Unlock()
		if done {
			return
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// watchNeighbors signals d.near whenever a new peer appears on the local network.
func (d *Desk) watchNeighbors(ctx context.Context) error {
	known := map[peer.ID]bool{}
	for all := range d.cfg.Node.WatchNeighbors(ctx) {
		now, news := map[peer.ID]bool{}, false
		for _, n := range all {
			now[n.ID] = true
			news = news || !known[n.ID]
		}
		if known = now; news {
			d.mu.Lock()
			d.near.Ring()
			d.mu.Unlock()
		}
	}
	return ctx.Err()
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

func (d *Desk) expire(ctx context.Context) error {
	for {
		ended, changed, open := d.expired(time.Now())
		for _, id := range ended {
			d.finish(id, report.OfferExpired)
		}
		if len(ended) > 0 {
			continue
		}
		var tick <-chan time.Time
		if open != nil {
			tick = time.After(min(max(time.Until(*open), 0), expireEvery) + time.Millisecond)
		}
		select {
		case <-changed:
		case <-tick:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// expired returns the expired offers of this peer, a channel that is closed at the next change, and the time
// when the next offer expires; nil: no offer is open. It also marks expired offers in the inbox.
func (d *Desk) expired(now time.Time) (ended []string, changed <-chan struct{}, next *time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	consider := func(at time.Time) {
		if next == nil || at.Before(*next) {
			next = &at
		}
	}
	late := false
	for _, s := range d.book.Sent {
		o := s.Offer
		if o.State == report.OfferLeft { // its holder reports the end, unless it can't be reached
			o.Expires = o.Expires.Add(takenPause)
		}
		switch {
		case !s.lasts() || s.Hashing: // the lifetime begins after the hashing
		case s.isStuck(now), !s.Suspended.IsZero() && now.After(s.Suspended):
			ended = append(ended, s.ID)
		case !over(o, s.clock, now):
			consider(o.Expires)
		case d.isDownloading(s, now):
			late, s.Left = late || s.Left > 0, 0 // accept no further receivers
			consider(now.Add(expireEvery))
		default:
			ended = append(ended, s.ID)
		}
	}
	for _, t := range d.book.Inbox {
		o := t.Offer
		if o.State == report.OfferAccepted { // keep the offer longer, because the sender may still be sending the files
			o.Expires = o.Expires.Add(acceptedMax)
		}
		switch {
		case !o.State.Open():
		case !over(o, t.clock, now):
			consider(o.Expires)
		default:
			t.State, late = report.OfferExpired, true
		}
	}
	if late {
		d.record()
	}
	return ended, d.changed.Next(), next
}

// isDownloading reports whether a receiver that has accepted an offer is downloading it, or was a moment ago.
// A download that has begun before the offer expired may be completed. The caller holds d.mu.
func (d *Desk) isDownloading(s *sent, now time.Time) bool {
	for _, t := range s.Takers {
		if t.State != report.OfferAccepted {
			continue
		}
		if d.cfg.Giving(t.Peer) || s.arriving > 0 {
			s.given = now
		}
		if now.Sub(s.given) < takenPause || now.Sub(t.At) < takenPause {
			return true
		}
	}
	return false
}

// endEarlier ends the offers of an earlier process that were not meant to continue after a restart.
func (d *Desk) endEarlier() {
	d.mu.Lock()
	var ended []string
	for _, s := range d.book.Sent {
		if s.State.Open() && !s.Keep && s.Suspended.IsZero() && s.clock.IsZero() {
			ended = append(ended, s.ID)
		}
	}
	d.mu.Unlock()
	for _, id := range ended {
		d.finish(id, report.OfferEnded)
	}
}

// record writes the book to the disk, and wakes the goroutines that wait for a change. The caller holds d.mu.
func (d *Desk) record() error {
	d.book.forget()
	for _, t := range d.book.Inbox {
		if !t.State.Open() {
			t.Note = nil // it has the keys of the files
		}
	}
	d.allowed = pathsOf(d.book)
	err := d.book.write(d.cfg.Dir)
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

// NewID returns a random ID for an offer, with 80 bits.
func NewID() string { return strings.ToLower(rand.Text()[:16]) }

// Make creates an offer of the files at paths. The caller has set the fields Text, Items, Left and Expires of
// o, and also the field To if the offer is for one peer. The argument shares has the paths that are shared
// only because of offers. For a request, the caller has set the fields Receive, Dir, Max, Left and Expires.
//
// If the field Hashing is set, the items have no IDs yet, and receivers wait until the caller has called SetItems.
func (d *Desk) Make(o report.Offer, paths, shares []string, keep bool) (report.Offer, error) {
	now := time.Now()
	o.ID = cmp.Or(o.ID, NewID())
	o.From, o.State = d.cfg.Node.ID(), report.OfferWaiting
	o.Made, o.Expires = now.UTC().Truncate(time.Second), o.Expires.UTC().Round(0)
	setItems(&o, o.Items)
	hidden := !d.cfg.Node.HasIPFS()
	d.mu.Lock()
	defer d.mu.Unlock()
	if o.To == "" {
		for o.Code == "" || d.book.hasNumber((&sent{Offer: o}).fullCode().ShortNumber()) { // receivers find an offer by its number
			code := names.NewCode()
			if !hidden {
				code = code.AddDigits()
			}
			o.Code = code.String()
		}
	}
	return o, d.enter(&sent{Offer: o, Paths: paths, Shares: shares, Keep: keep, HideNumber: hidden, clock: now})
}

func setItems(o *report.Offer, items []report.OfferItem) {
	o.Count, o.Size = len(items), 0
	for _, item := range items {
		o.Size += item.Size
	}
	o.Items = items[:min(len(items), report.OfferItemsShown)]
}

// enter records a new offer. The caller holds d.mu.
func (d *Desk) enter(s *sent) error {
	d.book.Sent = append(d.book.Sent, s)
	if err := d.record(); err != nil {
		d.book.Sent = slices.DeleteFunc(d.book.Sent, func(other *sent) bool { return other == s })
		d.allowed = pathsOf(d.book)
		return fmt.Errorf("record the offer: %w", err)
	}
	return nil
}

// ErrNone is returned if there is no offer with the given ID, or it has ended. It matches report.ErrNotFound.
var ErrNone = fmt.Errorf("no such offer: %w", report.ErrNotFound)

// Sent returns the offers from this peer, and Inbox the offers to this peer, the oldest first. Inbox leaves
// out open offers of blocked peers.
func (d *Desk) Sent() []report.Offer {
	d.mu.Lock()
	defer d.mu.Unlock()
	var all []report.Offer
	for _, s := range d.book.Sent {
		o := s.shown()
		if o.Left == 0 && !o.Receive && o.State.Open() && d.idleTaker(s) >= 0 {
			o.Left = 1 // the code still works for another peer
		}
		all = append(all, o)
	}
	return all
}

func (d *Desk) Inbox() []report.Offer {
	d.mu.Lock()
	defer d.mu.Unlock()
	var all []report.Offer
	for _, t := range d.book.Inbox {
		if !t.Off && !(t.State.Open() && d.cfg.Blocked(t.From)) {
			all = append(all, t.Offer)
		}
	}
	return all
}

// End ends an offer of this peer, so that it can't be received any more. It notifies the receivers that are
// downloading the offer, or have it in their inbox, and waits at most tellMax for their confirmations.
func (d *Desk) End(ctx context.Context, id string) error {
	d.mu.Lock()
	s := d.book.sentBy(id)
	if s != nil && s.State == report.OfferLeft {
		o := s.Offer
		d.mu.Unlock()
		return d.endLeft(ctx, o)
	}
	if s == nil || !s.State.Open() {
		d.mu.Unlock()
		return ErrNone
	}
	var told []peer.ID
	for _, t := range s.Takers {
		if s.To != "" && !s.Sealed && t.State.Open() && s.followers[t.Peer] == 0 {
			told = append(told, t.Peer)
		}
	}
	s.Untold = s.Sealed && s.To != ""
	d.mu.Unlock()
	unsure := d.finish(id, report.OfferEnded)
	ctx, cancel := patience.WithTimeout(ctx, tellMax)
	defer cancel()
	d.await(ctx, func() bool { return len(s.followers) == 0 && !s.Untold }) // wait until the receivers, or the holder, know that the offer has ended
	for _, p := range told {
		if _, err := d.ask(ctx, p, message{Op: opTell, ID: id, State: report.OfferEnded}); err != nil {
			d.cfg.Log.Debug("tell that an offer has ended", "peer", p, "err", err)
		}
	}
	d.mu.Lock()
	if s.Untold {
		s.Problem, s.ProblemKey = "the device that stores it can't be reached yet, so the code may still work", "offer.holder_away"
		d.record()
	}
	d.mu.Unlock()
	if unsure != nil {
		return fmt.Errorf("the offer has ended, and stands again after a restart, as that can't be recorded: %w", unsure)
	}
	return nil
}

// suspendedMax is how long a suspended offer waits for Resume.
const suspendedMax = time.Minute

// Suspend lets an open offer continue after a restart of this peer, if Resume is called within suspendedMax.
func (d *Desk) Suspend(id string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	s := d.book.sentBy(id)
	if s == nil || !s.State.Open() {
		return ErrNone
	}
	s.Suspended = time.Now().Add(suspendedMax).UTC().Round(0)
	return d.record()
}

// Resume reverts Suspend, and returns the offer, which may have ended meanwhile.
func (d *Desk) Resume(id string) (report.Offer, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	s := d.book.sentBy(id)
	if s == nil || s.Suspended.IsZero() {
		return report.Offer{}, ErrNone
	}
	s.Suspended, s.clock = time.Time{}, time.Now()
	return s.shown(), d.record()
}

// finish ends an offer with the given state, or records that its holder has everything, and stops sharing the paths that
// were shared only for this offer. It returns an error if the end can't be stored, because the offer is then open again
// after a restart.
func (d *Desk) finish(id string, state report.OfferState) error {
	d.releaseSealed(id)
	d.mu.Lock()
	s := d.book.sentBy(id)
	if s == nil || !s.lasts() {
		d.mu.Unlock()
		return nil
	}
	s.State, s.Problem, s.ProblemKey, s.Stored, s.Hashing = state, "", "", nil, false
	if state == report.OfferLeft {
		s.Keep = true
	} else {
		s.Code = numberOf(s.Code)
	}
	d.allowed = pathsOf(d.book)
	release := d.handOver(s.Shares)
	s.Paths, s.Shares, s.items, s.Former = nil, nil, nil, nil
	err := d.record()
	if !s.Keep { // ignore the error, because the offer ends with this process anyway
		err = nil
	}
	d.mu.Unlock()
	d.cfg.Release(release)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.changed.Ring()
	return err
}

// handOver gives paths that were shared only for one offer to other open offers that need them, and returns the
// rest. The caller holds d.mu.
func (d *Desk) handOver(paths []string) (unneeded []string) {
	for _, p := range paths {
		if others := d.allowed[p]; len(others) > 0 {
			others[0].Shares = append(others[0].Shares, p) // stops sharing the path when it ends
		} else {
			unneeded = append(unneeded, p)
		}
	}
	return unneeded
}

// StopSharing stops sharing paths that were shared for an offer that was not made, or that has ended meanwhile.
func (d *Desk) StopSharing(paths []string) {
	d.mu.Lock()
	unneeded := d.handOver(paths)
	d.mu.Unlock()
	d.cfg.Release(unneeded)
}

// Allows reports whether p may download the share at path because it was offered to p.
func (d *Desk) Allows(path string, p peer.ID) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.ContainsFunc(d.allowed[path], func(s *sent) bool { return d.hasPlace(s, p) })
}

func (s *sent) isFor(p peer.ID) bool {
	return s.To == p && s.To != "" || slices.ContainsFunc(s.Takers, func(t report.OfferTaker) bool { return t.Peer == p })
}
