package offer

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/seal"
)

// A sealed offer has three peers. The sender encrypts the files, and offers them to the holder with the request
// opLeave. The holder accepts automatically, and downloads the files like any other offer. When it reports them
// as delivered, the offer has the state left at the sender. Then the holder offers the files on, under the same
// ID, with the number and the verifier of the sender's code. The receiver opens them with the words. The sender
// watches the offer at the holder to learn its end.

// deposit is a sealed offer at its sender. The field To is the holder.
type deposit struct{ directOffer }

// sealedFiles is what the holder of a sealed offer has.
type sealedFiles struct {
	Note     string             `json:"note"`     // see seal.Note
	Verifier string             `json:"verifier"` // see seal.CodeKeys
	Items    []report.OfferItem `json:"items"`    // the encrypted files
	Longer   *longerCode        `json:"longer,omitempty"`
}

// longerCode is a second code of a sealed offer, with the same words and two more digits. Only senders of release 0.7.0 make one.
// Others send an empty one, because a holder of that release would otherwise announce the number in the public IPFS DHT.
type longerCode struct {
	Number   string `json:"number"`
	Verifier string `json:"verifier"`
	Note     string `json:"sealed,omitempty"` // empty: there is no second code
}

// twoNotesMax is the maximum length of a note that fits into the request opLeave twice.
const twoNotesMax = 44 << 10

// newHead describes the sealed offer o to a peer that has the code with the given number.
func (f *sealedFiles) newHead(o report.Offer, alias, number string) *head {
	h := newHead(report.Offer{ID: o.ID, Items: f.Items, Count: len(f.Items), Size: SumSizes(f.Items), Expires: o.Expires}, alias)
	h.Sealed = f.Note
	if f.Longer != nil && f.Longer.Number == number {
		h.Sealed = f.Longer.Note
	}
	return h
}

func (s deposit) run(ctx context.Context) {
	s.keepSendingOffer(ctx, s.newDeliveryMessage)
	s.desk.runWhileConditionHolds(ctx, func() bool { return s.State == report.OfferLeft }, s.finishOnHolderReport)
	s.desk.runWhileConditionHolds(ctx, func() bool { return s.Untold }, s.withdrawOffer)
}

// newDeliveryMessage locks desk.mu, and returns the request that delivers the offer to its holder. It is empty if the
// offer has just ended.
func (s deposit) newDeliveryMessage() message {
	now := s.snapshotOffer()
	f := now.Stored
	number := now.parseCode().ShortNumber()
	if f == nil {
		return message{}
	}
	return message{Op: opLeave, Offer: f.newHead(now.Offer, s.desk.cfg.Node.Alias(), number), Number: number, Verifier: f.Verifier, Longer: f.Longer, Receivers: now.Left}
}

func (s deposit) applyReceiverState(t *report.OfferTaker, state report.OfferState) report.OfferState {
	if end := s.directOffer.applyReceiverState(t, state); end != report.OfferDelivered {
		return end
	}
	return report.OfferLeft
}

func (s deposit) offerForDisplay() report.Offer {
	o := s.Offer
	o.To, o.Takers = "", nil // the sender does not know the receivers
	return o
}

// finishOnHolderReport waits until the holder reports how the offer has ended.
func (s deposit) finishOnHolderReport(ctx context.Context) {
	for attempt := range s.desk.retryAttempts(ctx) {
		begun := time.Now()
		state, err := s.desk.awaitOfferEndAtSender(ctx, context.Background(), s.Holder, s.ID)
		if err == nil {
			if !s.mayReceiverReport(state) {
				state = report.OfferEnded
			}
			s.finishOffer(state)
			return
		}
		if time.Since(begun) > pushMin { // the stream has lasted, so the holder is online
			attempt.Pause = pushMin
			attempt.Next = 2 * pushMin
		}
	}
}

// endEarly fails if the holder has everything and can't be reached, because receivers could still use the code.
func (s deposit) endEarly(ctx context.Context) error {
	d := s.desk
	if d.evaluateUnderLock(func() bool { s.Untold = s.Untold || s.State.Open(); return s.Untold }) {
		err := s.sentOffer.endEarly(ctx)
		d.mu.Lock()
		defer d.mu.Unlock()
		if s.Untold {
			s.Problem = "the device that stores it can't be reached yet, so the code may still work"
			s.ProblemKey = "offer.holder_away"
			d.saveOffers()
		}
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, exchangeMax)
	defer cancel()
	if _, err := d.askPeerWithRetries(ctx, s.Holder, s.newEndMessage()); err != nil {
		return fmt.Errorf("the device that stores the offer can't be reached, so the code still works: %w", errors.Join(report.ErrUnreachable, err))
	}
	return s.finishOffer(report.OfferEnded)
}

// withdrawOffer tells the holder that the sender has ended the offer. It retries until the offer expires. The holder may have all
// files without the sender knowing, and then the code would still work.
func (s deposit) withdrawOffer(ctx context.Context) {
	d := s.desk
	for range d.retryAttempts(ctx) {
		if _, err := d.askPeer(ctx, s.Holder, s.newEndMessage()); err == nil || d.evaluateUnderLock(s.hasExpired) {
			d.mu.Lock()
			defer d.mu.Unlock()
			s.Untold = false
			s.Problem = ""
			s.ProblemKey = ""
			d.saveOffers()
			return
		}
	}
}

// SpaceAnswer is the answer of a peer that was asked whether it stores sealed offers.
type SpaceAnswer struct {
	Peer  peer.ID
	Bytes int64 // 0: none
	Err   error
}

// Problem returns the reason why the peer can't store size bytes.
func (a SpaceAnswer) Problem(size int64) string {
	if a.Err == nil {
		return fmt.Sprintf("it has room for %d bytes, and %d are needed", a.Bytes, size)
	}
	reason, hasRefused := errors.AsType[refusalError](a.Err)
	switch {
	case !hasRefused:
		return "it can't be reached now"
	case reason == errorUnknownOp:
		return "its version of p2pshare is too old"
	}
	return string(reason)
}

const (
	roomMax    = 10 * time.Second // timeout for the question, including the dial
	roomSettle = time.Second      // wait for better peers after the first that has enough room
	// roomParallel is how many peers are dialled at the same time. Most of them may be offline.
	roomParallel = 32
)

// AskFreeSpace asks peers how many bytes of sealed offers they can store now. It returns the answers in the order of
// the peers. It waits only briefly for others when a peer has enough room.
func (d *Desk) AskFreeSpace(ctx context.Context, peers []peer.ID, enough int64) []SpaceAnswer {
	ctx, cancel := context.WithTimeout(ctx, roomMax)
	defer cancel()
	rooms := make([]SpaceAnswer, len(peers))
	var asked sync.WaitGroup
	slots := make(chan struct{}, roomParallel)
	for i, p := range peers {
		rooms[i] = SpaceAnswer{Peer: p, Err: report.ErrUnreachable}
		asked.Go(func() {
			if !d.cfg.Node.Connected(p) { // it may be offline, and must not delay the others
				slots <- struct{}{}
				defer func() { <-slots }()
			}
			answer, err := d.askPeerWithRetries(ctx, p, message{Op: opLeave})
			if ctx.Err() == nil {
				rooms[i] = SpaceAnswer{Peer: p, Bytes: max(0, answer.Room), Err: err}
			}
			if err == nil && answer.Room >= enough {
				time.AfterFunc(roomSettle, cancel)
			}
		})
	}
	asked.Wait()
	return rooms
}

// Handover is a sealed offer that LeaveWithHolder gives to its holder.
type Handover struct {
	// Offer has the ID and what the sender's user sees. Holder, Code, Left and Expires are set.
	Offer          report.Offer
	Note, Verifier string
	Paths          []string           // of the encrypted files, which are shared only for this offer
	Items          []report.OfferItem // the encrypted files
}

// SealNote chooses a new code for the offer, and encrypts its description with it. This takes a moment.
func (h *Handover) SealNote(note seal.Note) error {
	code := names.NewLongCode()
	keys := seal.KeysOfCode(code)
	text, err := note.Seal(keys.Note)
	h.Offer.Code = code.String()
	h.Note = text
	h.Verifier = keys.Verifier
	return err
}

// errorNumber is the answer to opLeave if the holder has another offer with the same number.
const errorNumber = "number"

// ErrNumberUsed is returned by LeaveWithHolder if the holder has an offer with the same number in its code.
var ErrNumberUsed = errors.New("the number of the code is in use")

// LeaveWithHolder creates a sealed offer, and returns when its holder has accepted it. Run then delivers the files, also
// after a restart, because the holder may already have everything. After an error there is no offer, and the
// caller can try another code or another holder.
func (d *Desk) LeaveWithHolder(ctx context.Context, l Handover) (report.Offer, error) {
	s := deposit{directOffer{d.newSentOffer(l.Offer, l.Paths)}}
	s.To = s.Holder
	s.Sealed = true
	s.Stored = &sealedFiles{l.Note, l.Verifier, l.Items, &longerCode{}}
	m := s.newDeliveryMessage() // now, because Run may deliver the offer as soon as it is in the book
	d.mu.Lock()
	err := d.addSentOffer(s.sentOffer)
	d.mu.Unlock()
	if err != nil {
		return report.Offer{}, err
	}
	answer, err := d.askPeer(ctx, s.Holder, m)
	if err == nil {
		s.recordAnswer(answer, nil)
	} else if answer.Error == errorNumber {
		err = ErrNumberUsed
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if err != nil {
		s.removeFromBook()
		return report.Offer{}, errors.Join(err, d.saveOffers())
	}
	s.HolderPages = filterBrowserAddrs(answer.Pages)
	s.Keep = true
	d.saveOffers() // ignore the error: the offer works, but a restart ends it if Keep was not stored
	return s.offerForDisplay(), nil
}

const (
	pagesMax    = 4   // number of addresses of a holder in a link
	pageAddrMax = 250 // bytes of one address; with a relay, an address has about 150
)

// filterBrowserAddrs returns the addresses in the answer of a holder that a web page can dial. A page has no DHT to
// find the holder, so the sender puts them into the link.
func filterBrowserAddrs(told []string) (pages []string) {
	for _, text := range told[:min(len(told), pagesMax)] {
		a, err := ma.NewMultiaddr(text)
		if err != nil || len(a.Bytes()) > pageAddrMax {
			continue
		}
		if _, err := a.ValueForProtocol(ma.P_CERTHASH); err == nil {
			pages = append(pages, a.String())
		}
	}
	return pages
}
