package offer

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/kit/limit"
	"github.com/p2pshare/p2pshare/node/kit/patience"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// sentOffer is an offer or a request from this peer, as the book stores it. It has what all kinds have in common. Its fields are
// guarded by desk.mu. Methods that lock desk.mu say so in their comments. All other methods must be called with desk.mu locked.
type sentOffer struct {
	report.Offer
	Paths []string `json:"paths"` // absolute
	// Shares has the Paths that release 0.3.0 or an earlier one has shared only for offers; see Desk.ConvertRecords.
	Shares []string `json:"shares,omitempty"`
	// Withdrawn has the indexes of the Paths that the user has taken out; see withdraw.go.
	Withdrawn []int `json:"withdrawn,omitempty"`
	Keep      bool  `json:"keep,omitempty"` // the offer continues after a restart
	// Suspended is the time until which the next process of this peer can resume the offer; see Desk.Suspend.
	Suspended time.Time `json:"suspended,omitzero"`
	// Former has the peers that have proved the code, and have lost their slot to another one; see slots.go.
	Former []report.OfferTaker `json:"former,omitempty"`
	Stored *sealedFiles        `json:"stored,omitempty"` // what the holder of a sealed offer stores; nil: the offer is not sealed, or has ended

	PickedAt map[string]string `json:"picked_at,omitempty"` // IP addresses of the peers that have picked files, by peer ID; see pickers.go

	Folder *report.OfferedFolder `json:"folder,omitempty"`  // stores Offer.Sync
	OfLink bool                  `json:"of_link,omitempty"` // stores Offer.ForLink

	FileCounts []int64 `json:"file_counts,omitempty"` // of each item when the offer was made; see tally.go

	Entries int  `json:"entries,omitempty"` // of a request: number of files and directories in the directories that were sent
	Untold  bool `json:"untold,omitempty"`  // the sender has ended the sealed offer, and its holder may not know it

	TokenTries int `json:"token_tries,omitempty"` // the part of Tries that was made by peers who knew the token

	desk       *Desk
	started    bool                   // Desk.Run has called kind.run
	wrong      limit.Counter[peer.ID] // number of wrong codes of each peer since the last start
	rendezvous []names.Rendezvous     // of each code; nil until it is needed; see computeIPFSRendezvous

	isPosted        bool     // a node of the Mainline DHT has confirmed the code
	meetingProblems []string // the keys that recordFailedMeeting has reported

	clock time.Time // when the offer was made, by the monotonic clock; zero after a restart
	given time.Time // when a receiver was last seen to download the offer; for a holder that stores the files, when the last bytes arrived

	hashed int64              // while Hashing is set: number of hashed bytes
	items  []report.OfferItem // all items, for the receivers that have waited for the hashing

	pathIndexes map[string]int // see includes

	removeSealed func() // removes the encrypted files, or waits until they are gone; nil before finishOffer

	arrived int64 // at the holder of a sealed offer: number of bytes that are here

	arriving int // for a request: number of running downloads
	listing  int // number of receivers that wait for the list of items

	listed map[peer.ID]listSummary // by receiver; see tally.go
	sent   map[peer.ID]int64       // bytes of files, by receiver; see unconfirmed.go

	watchers limit.Counter[peer.ID]  // number of open streams of each receiver that downloads the offer; see WatchEnd
	guests   map[string]*reservation // by IP address; see guests.go
}

// kind is what differs between the six kinds of offers. Each embeds *sentOffer, whose methods are the defaults.
//
//	codedOffer    waits for receivers that know its code
//	directOffer   is delivered to the inbox of one peer
//	request       waits for senders that know its code
//	invitation    waits for a device that knows its code, and lets it join a synced folder
//	deposit       is sealed, and this peer leaves it at a holder
//	custody       is sealed, and this peer is its holder
//
// run and endEarly are called with desk.mu unlocked, and the other methods with it locked.
type kind interface {
	// run does the work that the offer needs, until it needs none any more, or until ctx ends.
	run(ctx context.Context)
	// endEarly ends the offer because the user wants it.
	endEarly(ctx context.Context) error
	// applyReceiverState changes the offer after the receiver t has reported a state. It returns the state in which the
	// offer ends, if it does.
	applyReceiverState(t *report.OfferTaker, state report.OfferState) (end report.OfferState)
	// opensByCode reports whether this peer answers receivers that present the code of the offer. It also answers them after the
	// end, to say why the offer has ended.
	opensByCode() bool
	// isAbandoned reports whether the offer must end before it expires.
	isAbandoned(now time.Time) bool
	// offerForDisplay returns the offer for the user.
	offerForDisplay() report.Offer
}

// asKind returns the offer as its kind, which never changes.
func (s *sentOffer) asKind() kind {
	switch {
	case s.Receive:
		return request{codedOffer{s}}
	case s.Sync != nil:
		return invitation{request{codedOffer{s}}}
	case s.Sealed && s.To != "":
		return deposit{directOffer{s}}
	case s.Sealed:
		return custody{codedOffer{s}}
	case s.To != "":
		return directOffer{s}
	}
	return codedOffer{s}
}

// snapshotOffer locks desk.mu, and returns the current values. The caller must not use their maps and Takers.
func (s *sentOffer) snapshotOffer() *sentOffer {
	s.desk.mu.Lock()
	defer s.desk.mu.Unlock()
	now := *s
	now.Uses = s.countUses()
	return &now
}

func (s *sentOffer) isOpen() bool { return s.State.Open() }

// canBeReceived reports whether the offer is open, here or at its holder.
func (s *sentOffer) canBeReceived() bool { return s.State.Open() || s.State == report.OfferLeft }

// hasExpired reports whether the time of the offer is over, so that only downloads that have begun continue.
func (s *sentOffer) hasExpired() bool {
	return !s.Hashing && isDeadlinePassed(s.Expires, s.clock, time.Now())
}

// isStaleAfterRestart reports whether the offer is from an earlier process, and was not meant to continue after
// a restart.
func (s *sentOffer) isStaleAfterRestart() bool {
	return s.State.Open() && !s.Keep && s.Suspended.IsZero() && s.clock.IsZero()
}

func (s *sentOffer) isAbandoned(now time.Time) bool {
	return !s.Suspended.IsZero() && now.After(s.Suspended)
}

// isBeingDownloaded reports whether a receiver that has accepted the offer is downloading it, or was a moment ago.
// A download that has begun before the offer expired may be completed.
func (s *sentOffer) isBeingDownloaded(now time.Time) bool {
	return slices.ContainsFunc(s.Takers, func(t report.OfferTaker) bool {
		if t.State == report.OfferAccepted && (s.desk.cfg.Giving(t.Peer) || s.arriving > 0) {
			s.given = now
		}
		return t.State == report.OfferAccepted && (now.Sub(s.given) < takenPause || now.Sub(t.At) < takenPause)
	})
}

func (s *sentOffer) offerForDisplay() report.Offer {
	o := s.Offer
	o.Takers = slices.Clone(o.Takers)
	return o
}

// Sent returns the offers from this peer, the oldest first, without invitations.
func (d *Desk) Sent() (all []report.Offer) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, s := range d.store.Sent {
		if s.Sync != nil {
			continue
		}
		o := s.asKind().offerForDisplay()
		o.Uses = s.countUses()
		if o.Left == 0 && !o.Receive && o.State.Open() && (s.findIdleReceiver() >= 0 || s.isUsedByPickers()) {
			o.Left = 1 // the code still works for another peer, or for the rest of the files
		}
		all = append(all, o)
	}
	return all
}

// NewID returns a random ID for an offer, with 80 bits.
func NewID() string { return strings.ToLower(rand.Text()[:16]) }

// Create creates an offer of the files at paths. The caller has set the fields Text, Items, Left and Expires of
// o, and also the field To if the offer is for one peer.
// For a request, the caller has set the fields Receive, Dir, Max, Left and Expires.
//
// If the field Hashing is set, the items have no IDs yet, and receivers wait until the caller has called SetItems.
func (d *Desk) Create(o report.Offer, paths []string, keep bool) (report.Offer, error) {
	s := d.newSentOffer(o, paths)
	s.Keep = keep
	s.setItems(o.Items)
	d.mu.Lock()
	defer d.mu.Unlock()
	for s.To == "" && (s.Code == "" || d.store.isCodeNumberTaken(s.parseCode())) { // receivers find an offer by its number
		s.Code = names.NewCode().String()
	}
	return s.Offer, d.addSentOffer(s)
}

func (d *Desk) newSentOffer(o report.Offer, paths []string) *sentOffer {
	o.ID = cmp.Or(o.ID, NewID())
	o.From = d.cfg.Node.ID()
	o.State = report.OfferWaiting
	o.Made = makeTimestamp()
	o.Expires = o.Expires.UTC().Round(0)
	return &sentOffer{Offer: o, Paths: paths, Folder: o.Sync, OfLink: o.ForLink, desk: d, clock: time.Now()}
}

func (s *sentOffer) setItems(items []report.OfferItem) {
	s.Items = items[:min(len(items), report.OfferItemsShown)]
	s.Count = len(items)
	s.Size = SumSizes(items)
	s.LinkedSize = SumLinkedSizes(items...)
	if !s.Hashing {
		s.fixFileCounts(items)
	}
}

// SumLinkedSizes returns the part of SumSizes that repeats files behind symbolic links.
func SumLinkedSizes(items ...report.OfferItem) (size int64) {
	for _, item := range items {
		size += item.Size - report.SizeWithLinks(item.Size, item.LinkedSize)
	}
	return size
}

func SumSizes(items []report.OfferItem) (size int64) {
	for _, item := range items {
		size += item.Size
	}
	return size
}

// addSentOffer records a new offer. The caller holds d.mu.
func (d *Desk) addSentOffer(s *sentOffer) error {
	s.desk = d
	d.store.Sent = append(d.store.Sent, s)
	if err := d.saveOffers(); err != nil {
		s.removeFromBook()
		return fmt.Errorf("record the offer: %w", err)
	}
	return nil
}

// removeFromBook removes an offer that the user has never seen.
func (s *sentOffer) removeFromBook() {
	b := s.desk.store
	s.State = report.OfferEnded // ends kind.run
	b.Sent = slices.DeleteFunc(b.Sent, func(other *sentOffer) bool { return other == s })
}

// recordReceiverState locks desk.mu, and stores the state of the offer as its receiver p has reported it.
func (s *sentOffer) recordReceiverState(p peer.ID, alias string, state report.OfferState) {
	s.recordReport(p, message{Alias: alias, State: state})
}

// recordReport is like recordReceiverState, but also stores what m says about the files that p has.
func (s *sentOffer) recordReport(p peer.ID, m message) {
	alias := m.Alias
	state := m.State
	s.changeAndMaybeFinish(func() (end report.OfferState) {
		if !s.State.Open() || (!s.hasReceiver(p) && !(state == report.OfferDelivered && s.keepOrRegainSlot(p))) || !s.mayReceiverReport(state) {
			return ""
		}
		if s.findReceiver(p) == nil {
			s.Takers = append(s.Takers, report.OfferTaker{Peer: p})
		}
		t := s.findReceiver(p)
		before := *t
		unmarkUnconfirmed(t)
		t.Alias = cmp.Or(names.Escape(alias[:min(len(alias), aliasMax)]), t.Alias)
		t.Tally = s.judgeReport(*t, m)
		applyPick(t, m)
		if m.Picked.Count > 0 && s.hasOwnCode() {
			s.recordPickerAddress(p)
		}
		end = s.asKind().applyReceiverState(t, state)
		hasFinished := t.State != before.State && !t.State.Open()
		if hasFinished || t.Tally != before.Tally || t.Picked != before.Picked {
			s.reportReceiver(*t)
		}
		if end == "" && *t != before {
			s.desk.saveOffers()
		}
		return end
	})
}

// mayReceiverReport reports whether a receiver may report this state. Only a holder reports that an offer has expired.
func (s *sentOffer) mayReceiverReport(state report.OfferState) bool {
	_, isDeposit := s.asKind().(deposit)
	return state.Open() || state == report.OfferDelivered || state == report.OfferDeclined || (isDeposit && state == report.OfferExpired)
}

func setTakerState(t *report.OfferTaker, state report.OfferState) {
	if t.State != state {
		hadAccepted := t.State == report.OfferAccepted || t.Stopped
		t.Cancelled = hadAccepted && state == report.OfferDeclined
		t.Stopped = t.State == report.OfferAccepted && state == report.OfferWaiting && !t.Browsing
		t.State = state
		t.At = makeTimestamp()
	}
}

// setProblem locks desk.mu, and records why the offer is delayed, if it is still open.
func (s *sentOffer) setProblem(problem, key string) {
	s.desk.mu.Lock()
	defer s.desk.mu.Unlock()
	if s.State.Open() && s.Problem != problem {
		s.Problem = problem
		s.ProblemKey = key
		s.desk.saveOffers()
	}
}

// changeAndMaybeFinish locks desk.mu and calls change. If that returns a state, the offer then ends with it.
func (s *sentOffer) changeAndMaybeFinish(change func() (end report.OfferState)) {
	s.desk.mu.Lock()
	end := change()
	s.desk.mu.Unlock()
	if end != "" {
		s.finishOffer(end)
	}
}

// End ends an offer of this peer, so that it can't be received any more. It notifies the receivers that are
// downloading the offer, or have it in their inbox, and waits at most tellMax for their confirmations.
func (d *Desk) End(ctx context.Context, id string) error {
	if s := d.findSentOffer(id); s != nil && d.evaluateUnderLock(s.canBeReceived) {
		return s.asKind().endEarly(ctx)
	}
	return errNoOffer
}

func (s *sentOffer) endEarly(ctx context.Context) error {
	err := s.finishOffer(report.OfferEnded)
	ctx, cancel := patience.WithTimeout(ctx, tellMax)
	defer cancel()
	s.desk.awaitState(ctx, func() bool { return len(s.watchers) == 0 && !s.Untold }) // wait until the receivers, or the holder, know that the offer has ended
	if err != nil {
		return fmt.Errorf("the offer has ended, and stands again after a restart, as that can't be recorded: %w", err)
	}
	return nil
}

// finishOffer locks desk.mu, and ends the offer with the given state, or records that its holder has everything. It removes
// the offer's records of its files. It returns an error if the end can't be stored, because the offer is then
// open again after a restart.
func (s *sentOffer) finishOffer(state report.OfferState) error {
	d := s.desk
	d.mu.Lock()
	defer d.mu.Unlock()
	paths := s.Paths
	if s.Sealed && len(paths) > 0 && s.removeSealed == nil { // remove the encrypted files first, because the user relies on the next state, and this process may exit right after it
		s.removeSealed = sync.OnceFunc(func() { d.cfg.Release(s.ID, paths) })
	}
	if remove := s.removeSealed; remove != nil {
		d.mu.Unlock()
		remove()
		d.mu.Lock()
	}
	if !s.canBeReceived() {
		return nil
	}
	s.markUnknownEnds()
	s.reportEnd(state)
	s.State = state
	s.Stored = nil
	s.Hashing = false
	s.FileCounts = nil
	s.Lacks = nil
	if s.ProblemKey != keyUnwanted {
		s.Problem = ""
		s.ProblemKey = ""
	}
	if state == report.OfferLeft {
		s.Keep = true
	} else {
		s.Code = s.parseCode().Number
	}
	s.Paths = nil
	s.Withdrawn = nil
	s.Shares = nil
	s.items = nil
	s.Former = nil
	s.PickedAt = nil
	s.sent = nil
	err := d.saveOffers()
	if err == nil {
		d.RemovePaths(s.ID)
	}
	d.releaseFiles(s.ID, paths)
	d.changed.Ring()
	if !s.Keep { // ignore the error, because the offer ends with this process anyway
		return nil
	}
	return err
}

// releaseFiles calls Config.Release. The caller holds d.mu, which is unlocked meanwhile.
func (d *Desk) releaseFiles(id string, paths []string) {
	d.mu.Unlock()
	defer d.mu.Lock()
	d.cfg.Release(id, paths)
}

// suspendedMax is how long a suspended offer waits for Resume.
const suspendedMax = time.Minute

// Suspend lets an open offer continue after a restart of this peer, if Resume is called within suspendedMax.
func (d *Desk) Suspend(id string) error {
	return d.withOpenOffer(id, func(s *sentOffer) error {
		s.Suspended = time.Now().Add(suspendedMax).UTC().Round(0)
		return d.saveOffers()
	})
}

// Resume reverts Suspend, and returns the offer, which may have ended meanwhile.
func (d *Desk) Resume(id string) (report.Offer, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	s := d.store.findSentOffer(id)
	if s == nil || s.Suspended.IsZero() {
		return report.Offer{}, errNoOffer
	}
	s.Suspended = time.Time{}
	s.clock = time.Now()
	return s.offerForDisplay(), d.saveOffers()
}
