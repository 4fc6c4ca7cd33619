package offer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/patience"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/seal"
)

// A sealed offer has three peers. The sender encrypts the files, and offers them to the holder with the request
// opLeave. The holder accepts automatically, and downloads the files like any other offer. When it reports them
// as delivered, the offer has the state left at the sender. Then the holder offers the files on, under the same
// ID, with the number and the verifier of the sender's code. The receiver opens them with the words. The sender
// follows the offer at the holder to learn its end.
//
// Both the sender and the holder store the offer in book.Sent. At the sender, To is the holder. At the holder,
// From is the sender.

// stored is what the holder of a sealed offer has.
type stored struct {
	Note     string             `json:"note"`     // see seal.Note
	Verifier string             `json:"verifier"` // see seal.CodeKeys
	Items    []report.OfferItem `json:"items"`    // the encrypted files
	Longer   *LongerCode        `json:"longer,omitempty"`
}

// LongerCode is a second code of a sealed offer, with the same words and two more digits. Earlier versions search the
// public IPFS DHT for the number that their user types, and strangers could try all numbers of four digits. The keys of a
// code depend on its whole number, and web pages accept only four digits. So each of the two codes has a note.
type LongerCode struct {
	Number   string `json:"number"`
	Verifier string `json:"verifier"`
	Note     string `json:"sealed,omitempty"` // empty: two notes do not fit into a line, so there is no second code
}

// twoNotesMax is the maximum length of a note that fits into the request opLeave twice.
const twoNotesMax = 44 << 10

// forNumber returns what belongs to the code with the given number.
func (st *stored) forNumber(number string) *stored {
	if st.Longer == nil || st.Longer.Number != number {
		return st
	}
	return &stored{Note: st.Longer.Note, Verifier: st.Longer.Verifier, Items: st.Items}
}

// head describes the sealed offer o.
func (st *stored) head(o report.Offer) *head {
	h := headOf(report.Offer{ID: o.ID, Alias: o.Alias, Items: st.Items, Count: len(st.Items), Expires: o.Expires}, time.Now())
	h.Sealed, h.Size = st.Note, sizeOf(st.Items)
	return h
}

func sizeOf(items []report.OfferItem) (size int64) {
	for _, item := range items {
		size += item.Size
	}
	return size
}

// message returns the request that delivers the offer s to its receiver, or to its holder.
func (s *sent) message(alias string) message {
	o := s.Offer
	o.Alias = alias
	if s.Stored == nil {
		return message{Op: opOffer, Offer: headOf(o, time.Now())}
	}
	return message{Op: opLeave, Offer: s.Stored.head(o), Number: s.fullCode().ShortNumber(), Verifier: s.Stored.Verifier, Longer: s.Stored.Longer, Receivers: s.Left}
}

// lasts reports whether the offer can still be received, here or from its holder.
func (s *sent) lasts() bool { return s.State.Open() || s.State == report.OfferLeft }

// arrives reports whether this peer is the holder of the offer, and does not have all files yet.
func (s *sent) arrives() bool {
	return s.To == "" && s.Stored != nil && len(s.Paths) < len(s.Stored.Items)
}

// answers reports whether this peer checks the code of the offer, or reports why the offer has ended.
func (s *sent) answers() bool { return s.Code != "" && !s.arrives() && !(s.Sealed && s.To != "") }

// mayFollow reports whether p may learn the state of the offer: a receiver, or the sender of a sealed offer.
func (s *sent) mayFollow(p peer.ID) bool { return s.isFor(p) || s.Sealed && s.From == p }

// followed returns the state of the offer for peers that follow it.
func (s *sent) followed() report.OfferState {
	if s.State == report.OfferLeft {
		return report.OfferDelivered
	}
	return s.State
}

// shown returns the offer for the user.
func (s *sent) shown() report.Offer {
	o := s.Offer
	o.Takers = slices.Clone(o.Takers)
	if o.Sealed && o.To != "" { // at the sender, which does not know the receivers
		o.To, o.Takers = "", nil
	}
	return o
}

// Room is the answer of a peer that was asked whether it stores sealed offers.
type Room struct {
	Peer  peer.ID
	Bytes int64 // 0: none
	Err   error
}

// Problem returns the reason why the peer can't store size bytes.
func (r Room) Problem(size int64) string {
	if r.Err == nil {
		return fmt.Sprintf("it has room for %d bytes, and %d are needed", r.Bytes, size)
	}
	if !errors.Is(r.Err, errRefused) {
		return "it can't be reached now"
	}
	reason := strings.TrimPrefix(r.Err.Error(), errRefused.Error()+": ")
	if reason == errorUnknownOp {
		reason = "its version of p2pshare is too old"
	}
	return reason
}

const (
	roomMax    = 10 * time.Second // timeout for the question, including the dial
	roomSettle = time.Second      // wait for better peers after the first that has enough room
	askPause   = time.Second      // wait before a peer that could not be reached is asked again
	// roomParallel is how many peers are dialled at the same time. Most of them may be offline.
	roomParallel = 32
)

// Rooms asks peers how many bytes of sealed offers they can store now. It returns the answers in the order of
// the peers. It waits only briefly for others when a peer has enough room.
func (d *Desk) Rooms(ctx context.Context, peers []peer.ID, enough int64) []Room {
	ctx, cancel := context.WithTimeout(ctx, roomMax)
	defer cancel()
	rooms := make([]Room, len(peers))
	var mu sync.Mutex // guards rooms
	var asked sync.WaitGroup
	slots := make(chan struct{}, roomParallel)
	for i, p := range peers {
		rooms[i] = Room{Peer: p, Err: report.ErrUnreachable}
		asked.Go(func() {
			if !d.cfg.Node.Connected(p) { // it may be offline, and must not delay the others
				slots <- struct{}{}
				defer func() { <-slots }()
			}
			answer, err := d.askOften(ctx, p, message{Op: opLeave})
			mu.Lock()
			defer mu.Unlock()
			if ctx.Err() == nil {
				rooms[i] = Room{Peer: p, Bytes: max(0, answer.Room), Err: err}
			}
			if err == nil && answer.Room >= enough {
				time.AfterFunc(roomSettle, cancel)
			}
		})
	}
	asked.Wait()
	return rooms
}

// askOften is like ask, but repeats the request if p can't be reached, because one of the two peers may just have
// entered the network.
func (d *Desk) askOften(ctx context.Context, p peer.ID, m message) (answer message, err error) {
	for try := 1; ; try++ {
		answer, err = d.ask(ctx, p, m)
		if err == nil || errors.Is(err, errRefused) || errors.Is(err, report.ErrBlocked) || try == openTries || !pause(ctx, askPause) {
			return answer, err
		}
	}
}

// Leaving is a sealed offer that Leave gives to its holder.
type Leaving struct {
	// Offer has the ID and what the sender's user sees. Holder, Code, Left and Expires are set.
	Offer          report.Offer
	Note, Verifier string
	Longer         *LongerCode        // replaces the number of the code if the holder uses the public IPFS DHT
	Paths          []string           // of the encrypted files, which are shared only for this offer
	Items          []report.OfferItem // the encrypted files
}

// SealNote chooses a new code for the offer, and encrypts its description with it. This takes a moment.
func (l *Leaving) SealNote(note seal.Note) error {
	code := names.NewLongCode()
	longer := code.AddDigits()
	keys, longerKeys := seal.KeysOfCode(code), seal.KeysOfCode(longer)
	text, err := note.Seal(keys.Note)
	longerText, longerErr := note.Seal(longerKeys.Note)
	l.Offer.Code, l.Note, l.Verifier = code.String(), text, keys.Verifier
	if l.Longer = (&LongerCode{longer.Number, longerKeys.Verifier, longerText}); len(text) > twoNotesMax {
		l.Longer = &LongerCode{}
	}
	return cmp.Or(err, longerErr)
}

// errorNumber is the answer to opLeave if the holder has another offer with the same number.
const errorNumber = "number"

// ErrNumberUsed is returned by Leave if the holder has an offer with the same number in its code.
var ErrNumberUsed = errors.New("the number of the code is in use")

// Leave creates a sealed offer, and returns when its holder has accepted it. Run then delivers the files, also
// after a restart, because the holder may already have everything. After an error there is no offer, and the
// caller can try another code or another holder.
func (d *Desk) Leave(ctx context.Context, l Leaving) (report.Offer, error) {
	now, o := time.Now(), l.Offer
	o.From, o.To, o.State, o.Sealed = d.cfg.Node.ID(), o.Holder, report.OfferWaiting, true
	o.Made, o.Expires = now.UTC().Truncate(time.Second), o.Expires.UTC().Round(0)
	s := &sent{Offer: o, Paths: l.Paths, Shares: l.Paths, clock: now, Stored: &stored{l.Note, l.Verifier, l.Items, l.Longer}}
	d.mu.Lock()
	err := d.enter(s)
	m := s.message(d.cfg.Node.Alias())
	d.mu.Unlock()
	if err != nil {
		return report.Offer{}, err
	}
	answer, err := d.ask(ctx, o.Holder, m)
	if err == nil {
		d.told(o.ID, o.Holder, answer, nil)
		d.mu.Lock()
		defer d.mu.Unlock()
		s.Keep, s.HolderPages = true, validPages(answer.Pages)
		if l.Longer != nil && l.Longer.Note != "" && answer.Number == l.Longer.Number && s.lasts() {
			s.Code = answer.Number + strings.TrimPrefix(s.Code, numberOf(s.Code))
		}
		d.record() // if it fails, only a restart ends the offer early
		return s.shown(), nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.book.Sent = slices.DeleteFunc(d.book.Sent, func(other *sent) bool { return other == s })
	if answer.Error == errorNumber {
		err = ErrNumberUsed
	}
	return report.Offer{}, errors.Join(err, d.record())
}

// releaseSealed removes the encrypted files of a sealed offer. This happens before the offer gets its next state,
// because then the user relies on it, and this process may exit right after that.
func (d *Desk) releaseSealed(id string) {
	d.mu.Lock()
	var paths []string
	if s := d.book.sentBy(id); s != nil && s.Sealed {
		paths, s.Shares = s.Shares, nil
	}
	d.mu.Unlock()
	if len(paths) > 0 {
		d.cfg.Release(paths)
	}
}

// watchHolder waits until the holder of a sealed offer reports how it has ended.
func (d *Desk) watchHolder(ctx context.Context, id string) {
	for wait := pushMin; ; wait = min(2*wait, pushMax) {
		d.mu.Lock()
		s, near, moved := d.book.sentBy(id), d.near.Next(), d.cfg.Node.Moved()
		if s == nil {
			d.mu.Unlock()
			return
		}
		o := s.Offer
		d.mu.Unlock()
		o.From = o.Holder
		begun := time.Now()
		state, err := d.followOnce(ctx, o, nil)
		if err == nil && !state.Open() {
			if !slices.Contains([]report.OfferState{report.OfferDelivered, report.OfferDeclined, report.OfferExpired}, state) {
				state = report.OfferEnded
			}
			d.finish(id, state)
			return
		}
		if time.Since(begun) > pushMin { // the stream has lasted, so the holder is online
			wait = pushMin
		}
		select {
		case <-time.After(wait):
		case <-near:
		case <-moved:
		case <-ctx.Done():
			return
		}
	}
}

// endLeft ends an offer that its holder has. It fails if the holder can't be reached, because receivers could
// still use the code.
func (d *Desk) endLeft(ctx context.Context, o report.Offer) error {
	ctx, cancel := context.WithTimeout(ctx, exchangeMax)
	defer cancel()
	if _, err := d.askOften(ctx, o.Holder, message{Op: opTell, ID: o.ID, State: report.OfferEnded}); err != nil {
		return fmt.Errorf("the peer that stores the offer can't be reached, so the code still works: %w", errors.Join(report.ErrUnreachable, err))
	}
	return d.finish(o.ID, report.OfferEnded)
}

// withdraw tells the holder of a sealed offer that the sender has ended it. It tries this until the offer expires,
// because the holder may have everything without the sender knowing it, and its code would still work.
func (d *Desk) withdraw(ctx context.Context, id string) {
	for wait := pushMin; ; wait = min(2*wait, pushMax) {
		d.mu.Lock()
		s, near, moved := d.book.sentBy(id), d.near.Next(), d.cfg.Node.Moved()
		if s == nil || !s.Untold {
			d.mu.Unlock()
			return
		}
		o := s.Offer
		d.mu.Unlock()
		_, err := d.ask(ctx, o.Holder, message{Op: opTell, ID: id, State: report.OfferEnded})
		if err == nil || over(o, s.clock, time.Now()) {
			d.mu.Lock()
			defer d.mu.Unlock()
			s.Untold, s.Problem, s.ProblemKey = false, "", ""
			d.record()
			return
		}
		select {
		case <-time.After(wait):
		case <-near:
		case <-moved:
		case <-ctx.Done():
			return
		}
	}
}

// The other functions are those of the holder.

const (
	// storedMax is how many sealed offers this peer stores at a time.
	storedMax = 100
	// receiversMax is the maximum number of receivers of one sealed offer.
	receiversMax = 10_000
	// StoredLifeMax is how long a sealed offer can be stored, and idleMax how long its holder waits for the next
	// bytes from the sender.
	StoredLifeMax = 30 * 24 * time.Hour
	idleMax       = 24 * time.Hour
)

// receiveLeft answers the request opLeave of p. Without an offer, the answer is how much p can leave here.
func (d *Desk) receiveLeft(p peer.ID, m message) message {
	may := d.cfg.MayLeave(p)
	most, free := d.cfg.Room() // before d.mu is locked, because the disk may be slow
	d.mu.Lock()
	defer d.mu.Unlock()
	if m.Offer != nil {
		if s := d.book.sentBy(m.Offer.ID); s != nil && s.Sealed && s.From == p {
			d.near.Ring() // p is online, so continue the download
			return message{State: s.leftState(), Number: s.Code}
		}
	}
	count, size, missing := 0, int64(0), int64(0)
	for _, s := range d.book.Sent {
		if s.State.Open() && s.Sealed && s.To == "" {
			count, size = count+1, size+s.Size
			if s.arrives() {
				missing += s.Size
			}
		}
	}
	room := max(0, min(most-size, free-missing))
	switch {
	case !may:
		return message{Error: "it stores nothing for this peer"}
	case count >= storedMax:
		return message{Error: fmt.Sprintf("it stores %d offers already", count)}
	case m.Offer == nil:
		return message{Room: room}
	}
	s, err := d.storedOffer(p, m)
	switch {
	case err != nil:
		return message{Error: err.Error()}
	case s.Size > room:
		return message{Error: fmt.Sprintf("it has room for %d bytes only", room)}
	case d.book.sentBy(s.ID) != nil:
		return message{Error: "the ID is in use"}
	case d.book.hasNumber(s.fullCode().ShortNumber()):
		return message{Error: errorNumber}
	case d.enter(s) != nil:
		return message{Error: "its disk is full"}
	}
	return message{State: s.leftState(), Number: s.Code}
}

// storedOffer checks a sealed offer from p.
func (d *Desk) storedOffer(p peer.ID, m message) (*sent, error) {
	now := time.Now()
	o, err := m.Offer.offer(now)
	switch {
	case err != nil:
		return nil, err
	case !o.Sealed:
		return nil, errors.New("the offer is not sealed")
	case !isSealedCode(m.Number, m.Verifier):
		return nil, errors.New("the offer has no code")
	case m.Offer.Life > StoredLifeMax.Seconds():
		return nil, errors.New("it stores offers for 30 days at most")
	case m.Receivers < 1 || m.Receivers > receiversMax:
		return nil, fmt.Errorf("%d receivers are not possible", m.Receivers)
	case sizeOf(o.Items) != o.Size || slices.ContainsFunc(o.Items, func(item report.OfferItem) bool { return item.Kind != names.KindFile }):
		return nil, errors.New("the sealed files have another size")
	}
	st := &stored{Note: m.Offer.Sealed, Verifier: m.Verifier, Items: o.Items}
	o.From, o.Holder, o.Code, o.Left, o.Items = p, d.cfg.Node.ID(), m.Number, m.Receivers, nil
	if l := m.Longer; l != nil && l.Note != "" && d.cfg.Node.HasIPFS() {
		if !isSealedCode(l.Number, l.Verifier) || l.Number == m.Number || (names.Code{Number: l.Number}).ShortNumber() != m.Number || len(l.Note) > twoNotesMax {
			return nil, errors.New("the longer code does not belong to the offer")
		}
		st.Longer, o.Code = l, l.Number
	}
	return &sent{Offer: o, Stored: st, Keep: true, HideNumber: m.Longer != nil && st.Longer == nil, clock: now}, nil
}

func isSealedCode(number, verifier string) bool {
	return names.IsCodeNumber(number) && len(verifier) == seal.VerifierLen && strings.Trim(verifier, "0123456789abcdef") == ""
}

// leftState returns the state of an offer that is stored here, for its sender: delivered if this peer has
// everything.
func (s *sent) leftState() report.OfferState {
	switch {
	case s.arrives():
		return report.OfferAccepted
	case s.State.Open() || s.State == report.OfferDelivered:
		return report.OfferDelivered
	case s.State == report.OfferExpired:
		return report.OfferExpired
	}
	return report.OfferDeclined
}

// store downloads the files of a sealed offer from its sender, and tries again until it has them or the offer
// ends.
func (d *Desk) store(ctx context.Context, id string) {
	for wait := pushMin; ; wait = min(2*wait, pushMax) {
		d.mu.Lock()
		s, near, moved := d.book.sentBy(id), d.near.Next(), d.cfg.Node.Moved()
		if s == nil || s.job() != jobStore {
			d.mu.Unlock()
			return
		}
		o := s.Offer
		d.mu.Unlock()
		err := d.cfg.Store(ctx, o)
		if errors.Is(err, report.ErrRefused) { // the sender breaks its promise, so don't try again
			d.finish(id, report.OfferDeclined)
		}
		if err == nil || ctx.Err() != nil {
			break
		}
		d.notStored(s, err)
		select {
		case <-time.After(wait):
		case <-near:
		case <-moved:
		case <-ctx.Done():
		}
		if ctx.Err() != nil { // the offer has ended, and the sender must be told below
			break
		}
	}
	d.mu.Lock()
	var ended report.Offer
	var state report.OfferState
	if s := d.book.sentBy(id); s != nil && !s.State.Open() {
		ended, state = s.Offer, s.leftState()
	}
	d.mu.Unlock()
	if ended.ID != "" { // tell the sender, which otherwise learns it later
		ctx, cancel := patience.WithTimeout(context.WithoutCancel(ctx), tellMax)
		defer cancel()
		if err := d.Tell(ctx, ended, state); err != nil {
			d.cfg.Log.Debug("tell that an offer is not stored", "peer", ended.From, "err", err)
		}
	}
}

// notStored logs why the files of a sealed offer could not be downloaded. If the user of this peer can mend it,
// the list of offers also shows the reason.
func (d *Desk) notStored(s *sent, err error) {
	problem, key, level := "", "", slog.LevelDebug
	if errors.Is(err, report.ErrNoSpace) {
		problem, key, level = "no space left", "no_space", slog.LevelWarn
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.cfg.Log.Log(context.Background(), level, "store a sealed offer", "peer", s.From, "err", err)
	if s.State.Open() && s.Problem != problem {
		s.Problem, s.ProblemKey = problem, key
		d.record()
	}
}

// Arrived records how many bytes of a sealed offer are here, so that it does not end for lack of progress.
func (d *Desk) Arrived(id string, bytes int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if s := d.book.sentBy(id); s != nil && bytes > s.arrived {
		s.arrived, s.given = bytes, time.Now()
	}
}

// isStuck reports whether the files of a sealed offer should be here, but nothing has arrived for idleMax. The
// offer takes up room for that long only. The caller holds d.mu.
func (s *sent) isStuck(now time.Time) bool {
	if s.arrives() && s.given.IsZero() {
		s.given = now
	}
	return s.arrives() && now.Sub(s.given) >= idleMax
}

// AdmitStored returns an error if the items of a sealed offer are not those that its sender has announced.
func (d *Desk) AdmitStored(id string, items []report.OfferItem) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	s := d.book.sentBy(id)
	if s == nil || !s.arrives() {
		return ErrNone
	}
	same := func(a, b report.OfferItem) bool { return a.Name == b.Name && a.Kind == b.Kind && a.Size == b.Size }
	if !slices.EqualFunc(items, s.Stored.Items, same) {
		return fmt.Errorf("the sealed files are not those that were announced: %w", report.ErrRefused)
	}
	return nil
}

// Stored records that all files of a sealed offer are here, so that its code works from now on.
func (d *Desk) Stored(id string, paths []string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	s := d.book.sentBy(id)
	if s == nil || !s.arrives() {
		return ErrNone
	}
	s.Paths, s.Shares, s.Problem, s.ProblemKey = paths, slices.Clone(paths), "", ""
	err := d.record()
	if err != nil { // the sender must keep its files until this is stored
		s.Paths, s.Shares = nil, nil
		d.allowed = pathsOf(d.book)
	}
	return err
}

// Needs reports whether the files of a sealed offer are still needed on this disk.
func (d *Desk) Needs(id string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	s := d.book.sentBy(id)
	return s != nil && s.Sealed && s.State.Open()
}

// The functions below are those of the receiver.

// note is the sealed description of an offer, with the key that opens it.
type note struct {
	Text string `json:"text"`
	Key  []byte `json:"key"`
}

func (n *note) open() (seal.Note, error) { return seal.OpenNote(seal.Key(n.Key), n.Text) }

// openNote replaces the description of a sealed offer by that of the plain files, and stores the keys for
// Desk.Note.
func (d *Desk) openNote(o *report.Offer, key seal.Key, text string) error {
	n := &note{text, key[:]}
	opened, err := n.open()
	if err != nil {
		return err
	}
	if len(opened.Heads) != o.Count || len(opened.Alias) > aliasMax || len(opened.Text) > report.OfferTextMax {
		return seal.ErrBadNote
	}
	o.Alias, o.Text, o.Holder, o.Items, o.Size = opened.Alias, opened.Text, o.From, nil, 0
	for _, h := range opened.Heads {
		o.Items = append(o.Items, report.OfferItem{Name: h.Name, Kind: h.Kind, Size: h.Size})
		o.Size += h.Size
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.notes == nil {
		d.notes = map[string]*note{}
	}
	d.notes[noteKey(*o)] = n
	return nil
}

func noteKey(o report.Offer) string { return string(o.From) + o.ID }

// Note returns the description of a sealed offer that Find has returned, also after a restart if the offer is
// in the inbox.
func (d *Desk) Note(o report.Offer) (seal.Note, error) {
	d.mu.Lock()
	n := d.notes[noteKey(o)]
	if t := d.book.offered(o.ID, o.From); n == nil && t != nil {
		n = t.Note
	}
	d.mu.Unlock()
	if n == nil {
		return seal.Note{}, fmt.Errorf("the keys of the offer are unknown: enter its code again: %w", report.ErrNotFound)
	}
	return n.open()
}
