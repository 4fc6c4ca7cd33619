package offer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/seal"
)

const (
	// inboxEach and inboxMax are how many offers of unknown peers can wait in the inbox: from one peer, and
	// from all. Offers of peers with a petname are limited only by inboxAll. For example, a class of 30 can
	// hand in two pieces of work each to a teacher who has no petnames for them.
	inboxEach = 8
	inboxMax  = 64
	inboxAll  = 1024
)

func (d *Desk) receiveOffer(p peer.ID, h *head) message {
	if h == nil {
		return message{Error: "no offer"}
	}
	o, err := h.parseOffer()
	if err == nil && (o.Receive || o.Sealed) {
		err = errors.New("it is opened by its code")
	}
	if err != nil {
		return message{Error: err.Error()}
	}
	o.From = p
	friend := d.cfg.Friend(p)
	d.mu.Lock()
	defer d.mu.Unlock()
	always := slices.Contains(d.store.Always, p)
	answer := message{Alias: d.cfg.Node.Alias()}
	if t := d.store.findInInbox(o.ID, p); t != nil {
		if t.State.Open() {
			t.Expires = o.Expires
			t.clock = time.Now()
		}
		answer.State = t.State
		answer.Tally = discloseTally(t.Offer, t.Tally)
		if t.State == report.OfferDelivered {
			answer.Picked = t.describePick()
		}
		d.changed.Ring() // wake downloads that wait for this sender, which is online now
		return answer
	}
	if d.store.findInInbox(o.ID, "") != nil { // users name an offer by its ID
		return message{Error: "the ID is in use"}
	}
	refusal := ""
	if r, ok := d.findOpenFileRequest(p); ok {
		refusal = r.acceptOffer(&o) // the sender is told later when a text has arrived, too
	} else {
		refusal = d.inboxRefusalReason(p, friend || always)
		if always || (friend && d.AcceptsFriends()) {
			o.State = report.OfferAccepted
			if o.Count == 0 { // the text has arrived with the offer
				o.State = report.OfferDelivered
			}
		}
	}
	if refusal != "" {
		return message{Error: refusal}
	}
	if d.addToInbox(&inboxOffer{Offer: o}) != nil {
		return message{Error: "the disk of the receiver is full"}
	}
	if o.State == report.OfferDelivered && d.cfg.TextArrived != nil {
		d.cfg.TextArrived(o)
	}
	answer.State = o.State
	return answer
}

// addToInbox records a new offer to this peer. The caller holds d.mu.
func (d *Desk) addToInbox(t *inboxOffer) error {
	t.clock = time.Now()
	d.store.Inbox = append(d.store.Inbox, t)
	err := d.saveOffers()
	if err != nil {
		d.store.Inbox = slices.DeleteFunc(d.store.Inbox, func(other *inboxOffer) bool { return other == t })
	}
	return err
}

// errorNoOffers begins the refusals that come from the setting inbox, in all versions. Asking again does not help.
const errorNoOffers = "it takes no offers"

// inboxRefusalReason returns the reason why the inbox takes no offer of p, or "". The caller holds d.mu.
func (d *Desk) inboxRefusalReason(p peer.ID, friend bool) string {
	if d.cfg.Policy == report.InboxOff {
		return errorNoOffers
	}
	if d.cfg.Policy == report.InboxKnown && !friend {
		return errorNoOffers + " of strangers"
	}
	each := 0
	strangers := 0
	all := 0
	for _, t := range d.store.Inbox {
		if !t.State.Open() {
			continue
		}
		all++
		if t.State == report.OfferWaiting && !friend && !d.cfg.Friend(t.From) {
			strangers++
			if t.From == p {
				each++
			}
		}
	}
	if all >= inboxAll || (!friend && (each >= inboxEach || strangers >= inboxMax)) {
		return "the receiver's inbox is full: try again after the receiver has answered some offers"
	}
	return ""
}

// Inbox returns the offers to this peer, the oldest first. It leaves out open offers of blocked peers.
func (d *Desk) Inbox() (all []report.Offer) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, t := range d.store.Inbox {
		if !t.Off && !(t.State.Open() && d.cfg.Blocked(t.From)) {
			all = append(all, t.Offer)
		}
	}
	return all
}

// recordWithdrawal ends an offer in the inbox, or a sealed offer that is stored here, because its sender p has ended it.
func (d *Desk) recordWithdrawal(id string, p peer.ID) {
	d.mu.Lock()
	c, stored := d.findStoredSealedOffer(id, p)
	if t := d.store.findInInbox(id, p); !stored && t != nil && t.State.Open() {
		d.endInboxOffer(t, report.OfferEnded)
		d.saveOffers()
	}
	d.mu.Unlock()
	if stored {
		c.finishOffer(report.OfferEnded)
	}
}

// endInboxOffer ends an open offer that has not arrived. The caller holds d.mu, and saves the offers.
func (d *Desk) endInboxOffer(t *inboxOffer, state report.OfferState) {
	isMissed := t.State == report.OfferWaiting && !t.Seen && !d.cfg.Blocked(t.From)
	t.State = state
	if isMissed && d.cfg.Missed != nil {
		d.cfg.Missed(t.Offer)
	}
}

// Accept accepts an offer, and records that it will be saved in dir, an absolute path. If the flag always is
// set, this peer accepts later offers of the same sender automatically.
func (d *Desk) Accept(id, dir string, always bool) (report.Offer, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	t := d.store.findInInbox(id, "")
	if t == nil || !t.State.Open() {
		return report.Offer{}, errNoOffer
	}
	t.Seen = t.Seen || t.State == report.OfferWaiting
	t.State = report.OfferAccepted
	t.Dir = dir
	t.Problem = ""
	if always && !slices.Contains(d.store.Always, t.From) {
		d.store.Always = append(d.store.Always, t.From)
	}
	return t.Offer, d.saveOffers()
}

// SetAccepting sets whether the offers of p are accepted without asking.
func (d *Desk) SetAccepting(p peer.ID, on bool) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	switch i := slices.Index(d.store.Always, p); {
	case on == (i >= 0):
		return nil
	case on:
		d.store.Always = append(d.store.Always, p)
	default:
		d.store.Always = slices.Delete(d.store.Always, i, i+1)
	}
	return d.saveOffers()
}

// ListAccepted returns the peers whose offers the user has chosen to accept without asking.
func (d *Desk) ListAccepted() []peer.ID {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.store.Always)
}

// AcceptsFriends reports whether the policy accepts the offers of all peers with a petname.
func (d *Desk) AcceptsFriends() bool {
	return d.cfg.Policy == report.InboxTrusted || d.cfg.Policy == report.InboxKnown
}

// Release sets an accepted offer back to waiting.
func (d *Desk) Release(id string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	t := d.store.findInInbox(id, "")
	if t == nil || t.State != report.OfferAccepted {
		return errNoOffer
	}
	t.State = report.OfferWaiting
	return d.saveOffers()
}

// Decline declines an open offer, or removes an ended one from the inbox. If the sender of an open offer
// can't be notified now, it is notified when it sends the offer again.
func (d *Desk) Decline(ctx context.Context, id string) error {
	d.mu.Lock()
	t := d.store.findInInbox(id, "")
	if t == nil || t.Off {
		d.mu.Unlock()
		return errNoOffer
	}
	open := t.State.Open()
	switch {
	case open:
		d.endInboxOffer(t, report.OfferDeclined)
	case t.State == report.OfferDeclined:
		t.Off = true
	default:
		d.store.Inbox = slices.DeleteFunc(d.store.Inbox, func(other *inboxOffer) bool { return other == t })
	}
	err := d.saveOffers()
	o := t.Offer
	d.mu.Unlock()
	if open {
		d.Refuse(ctx, o)
	}
	return err
}

// PeersWithAlias returns the peers with this alias that have exchanged an offer with this peer, in either direction.
// With it, the user can name a peer by its alias even if the peer is offline.
func (d *Desk) PeersWithAlias(alias string) (peers []peer.ID) {
	d.mu.Lock()
	defer d.mu.Unlock()
	met := func(p peer.ID, called string, state report.OfferState) {
		if state == report.OfferDelivered && p != "" && names.IsTypedAlias(alias, called) && !slices.Contains(peers, p) {
			peers = append(peers, p)
		}
	}
	for _, s := range d.store.Sent {
		for _, t := range s.Takers {
			met(t.Peer, t.Alias, t.State)
		}
	}
	for _, t := range d.store.Inbox {
		met(t.From, names.Escape(t.Alias), t.State)
	}
	return peers
}

// RecordResult records whether an offer in the inbox was downloaded. The argument state is OfferAccepted or
// OfferDelivered. If the download is not complete yet, the argument problem is the reason. o.Tally replaces the stored outcome
// unless it is zero.
func (d *Desk) RecordResult(o report.Offer, state report.OfferState, problem string) error {
	var r *sentOffer // the request for which the offer was accepted
	var end report.OfferState
	d.mu.Lock()
	defer func() {
		d.mu.Unlock()
		if end != "" {
			r.finishOffer(end)
		}
	}()
	if state == report.OfferDelivered {
		delete(d.notes, makeNoteKey(o))
	}
	t := d.store.findInInbox(o.ID, o.From)
	if t == nil {
		return nil
	}
	tally := cmp.Or(o.Tally, t.Tally)
	if t.State == state && t.Problem == problem && t.Tally == tally {
		return nil
	}
	late := t.State == report.OfferEnded && state == report.OfferDelivered // the sender has ended it after the last byte
	if t.State != report.OfferAccepted && !late {
		return fmt.Errorf("no such offer: it is %s", t.State)
	}
	t.State = state
	t.Problem = problem
	t.Tally = tally
	r = d.store.findSentOffer(t.Request)
	if r != nil && state == report.OfferDelivered {
		end = r.recordOfferArrival(t.From)
	}
	return d.saveOffers()
}

// AddToInbox adds an offer to the inbox, and accepts it; see Accept. The caller has received the offer from Find.
// The download can then be resumed after a restart.
func (d *Desk) AddToInbox(o report.Offer, dir string) (report.Offer, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if t := d.store.findInInbox(o.ID, o.From); t != nil {
		return t.Offer, nil
	}
	o.State = report.OfferAccepted
	o.Dir = dir
	if err := d.addToInbox(&inboxOffer{Offer: o, Seen: true, Note: d.notes[makeNoteKey(o)]}); err != nil {
		return report.Offer{}, err
	}
	return o, nil
}

// note is the sealed description of an offer, with the key that opens it.
type note struct {
	Text string `json:"text"`
	Key  []byte `json:"key"`
}

// decryptOfferDescription replaces the description of a sealed offer by that of the plain files, and stores the keys
// for Desk.SealedNote.
func (d *Desk) decryptOfferDescription(o *report.Offer, key seal.Key, text string) error {
	opened, err := seal.OpenNote(key, text)
	if err != nil {
		return err
	}
	if len(opened.Heads) != o.Count || len(opened.Alias) > aliasMax || len(opened.Text) > report.OfferTextMax {
		return seal.ErrBadNote
	}
	o.Alias = opened.Alias
	o.Text = opened.Text
	o.Holder = o.From
	o.Items = nil
	o.Size = 0
	for _, h := range opened.Heads {
		o.Items = append(o.Items, report.OfferItem{Name: h.Name, Kind: h.Kind, Size: h.Size})
		o.Size += h.Size
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.notes[makeNoteKey(*o)] = &note{text, key[:]}
	return nil
}

func makeNoteKey(o report.Offer) string { return string(o.From) + o.ID }

// SealedNote returns the description of a sealed offer that Find has returned, also after a restart if the offer is
// in the inbox.
func (d *Desk) SealedNote(o report.Offer) (seal.Note, error) {
	d.mu.Lock()
	n := d.notes[makeNoteKey(o)]
	if t := d.store.findInInbox(o.ID, o.From); n == nil && t != nil {
		n = t.Note
	}
	d.mu.Unlock()
	if n == nil {
		return seal.Note{}, report.Explainf(report.ErrNotFound, "the keys of the offer are unknown: enter its code again")
	}
	return seal.OpenNote(seal.Key(n.Key), n.Text)
}
