package offer

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/seal"
)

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

// custody is a sealed offer at its holder. The field From is the sender.
type custody struct{ codedOffer }

// findStoredSealedOffer returns the sealed offer with this ID that p has left here. The caller holds d.mu.
func (d *Desk) findStoredSealedOffer(id string, p peer.ID) (_ custody, ok bool) {
	if s := d.store.findSentOffer(id); s != nil && s.From == p {
		c, ok := s.asKind().(custody)
		return c, ok
	}
	return custody{}, false
}

func (s custody) run(ctx context.Context) {
	if s.desk.evaluateUnderLock(s.lacksFiles) {
		s.desk.runWhileConditionHolds(ctx, s.isOpen, s.downloadFiles) // continues after the last file has arrived, because it must still notify the sender
		if now := s.snapshotOffer(); !now.State.Open() {              // tell the sender, which otherwise learns it later
			s.desk.notifyPeer(context.WithoutCancel(ctx), s.From, s.desk.newStateReport(s.ID, custody{codedOffer{now}}.getStateForSender()))
		}
		s.desk.wakeWaiters(&s.desk.changed) // unneeded files have been removed
	}
	s.codedOffer.run(ctx)
}

// lacksFiles reports whether the offer is open, and this peer does not have all its files yet.
func (s custody) lacksFiles() bool { return s.Stored != nil && len(s.Paths) < len(s.Stored.Items) }

func (s custody) opensByCode() bool { return !s.lacksFiles() }

// isAbandoned reports whether files are missing and nothing has arrived for idleMax. The offer then ends, so that it no longer
// takes up space.
func (s custody) isAbandoned(now time.Time) bool {
	if s.lacksFiles() && s.given.IsZero() {
		s.given = now
	}
	return s.lacksFiles() && now.Sub(s.given) >= idleMax
}

// getStateForSender returns the state of the offer for its sender: delivered if this peer has everything.
func (s custody) getStateForSender() report.OfferState {
	switch {
	case s.lacksFiles():
		return report.OfferAccepted
	case s.State.Open():
		return report.OfferDelivered
	case s.State == report.OfferDelivered || s.State == report.OfferExpired:
		return s.State
	}
	return report.OfferDeclined
}

// makeDepositConfirmation returns the answer to the request opLeave that has delivered the offer.
func (s custody) makeDepositConfirmation() message {
	return message{State: s.getStateForSender(), Number: s.Code}
}

// downloadFiles downloads the files from the sender, and tries again until it has them. If the user of this peer can
// remove the reason of a failure, the list of offers shows it.
func (s custody) downloadFiles(ctx context.Context) {
	d := s.desk
	for range d.retryAttempts(ctx) {
		err := d.cfg.Store(ctx, s.snapshotOffer().Offer)
		if errors.Is(err, report.ErrRefused) { // the sender breaks its promise, so don't try again
			s.finishOffer(report.OfferDeclined)
		}
		if ctx.Err() != nil || !d.evaluateUnderLock(s.lacksFiles) {
			return
		}
		problem := ""
		key := ""
		level := slog.LevelDebug
		if errors.Is(err, report.ErrNoSpace) {
			problem = "no space left"
			key = "no_space"
			level = slog.LevelWarn
		}
		d.cfg.Log.Log(ctx, level, "store a sealed offer", "peer", s.From, "err", err)
		s.setProblem(problem, key)
	}
}

// answerDepositRequest answers the request opLeave of p. Without an offer, the answer is how much p can leave here.
func (d *Desk) answerDepositRequest(p peer.ID, m message) message {
	may := d.cfg.MayLeave(p)
	most, free := d.cfg.Room() // before d.mu is locked, because the disk may be slow
	d.mu.Lock()
	defer d.mu.Unlock()
	if m.Offer != nil {
		if c, ok := d.findStoredSealedOffer(m.Offer.ID, p); ok {
			d.near.Ring() // p is online, so continue the download
			return c.makeDepositConfirmation()
		}
	}
	count := 0
	size := int64(0)
	missing := int64(0)
	for _, s := range d.store.Sent {
		if c, ok := s.asKind().(custody); ok && s.State.Open() {
			count++
			size += s.Size
			if c.lacksFiles() {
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
	s, err := d.parseSealedOffer(p, m)
	switch {
	case err != nil:
		return message{Error: err.Error()}
	case s.Size > room:
		return message{Error: fmt.Sprintf("it has room for %d bytes only", room)}
	case d.store.findSentOffer(s.ID) != nil:
		return message{Error: "the ID is in use"}
	case d.store.isCodeNumberTaken(s.parseCode()):
		return message{Error: errorNumber}
	case d.addSentOffer(s) != nil:
		return message{Error: "its disk is full"}
	}
	return custody{codedOffer{s}}.makeDepositConfirmation()
}

// parseSealedOffer returns the record of a sealed offer from p, or an error if the offer is invalid.
func (d *Desk) parseSealedOffer(p peer.ID, m message) (*sentOffer, error) {
	o, err := m.Offer.parseOffer()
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
	case SumSizes(o.Items) != o.Size || slices.ContainsFunc(o.Items, func(item report.OfferItem) bool { return item.Kind != names.KindFile }):
		return nil, errors.New("the sealed files have another size")
	}
	st := &sealedFiles{Note: m.Offer.Sealed, Verifier: m.Verifier, Items: o.Items}
	o.From = p
	o.Holder = d.cfg.Node.ID()
	o.Code = m.Number
	o.Left = m.Receivers
	o.Items = nil
	if l := m.Longer; l != nil && l.Note != "" && d.cfg.Node.HasIPFS() {
		if !isSealedCode(l.Number, l.Verifier) || l.Number == m.Number || (names.Code{Number: l.Number}).ShortNumber() != m.Number || len(l.Note) > twoNotesMax {
			return nil, errors.New("the longer code does not belong to the offer")
		}
		st.Longer = l
		o.Code = l.Number
	}
	return &sentOffer{Offer: o, Stored: st, Keep: true, clock: time.Now()}, nil
}

func isSealedCode(number, verifier string) bool {
	return names.IsCodeNumber(number) && len(verifier) == seal.VerifierLen && strings.Trim(verifier, "0123456789abcdef") == ""
}

// withArrivingSealedOffer calls fn with a sealed offer whose files this peer still downloads, and with d.mu locked. It
// returns errNoOffer if there is none.
func (d *Desk) withArrivingSealedOffer(id string, fn func(custody) error) error {
	return d.withOpenOffer(id, func(s *sentOffer) error {
		if c, ok := s.asKind().(custody); ok && c.lacksFiles() {
			return fn(c)
		}
		return errNoOffer
	})
}

// RecordProgress records how many bytes of a sealed offer are here, so that it does not end for lack of progress.
func (d *Desk) RecordProgress(id string, bytes int64) {
	d.withArrivingSealedOffer(id, func(s custody) error {
		if bytes > s.arrived {
			s.arrived = bytes
			s.given = time.Now()
		}
		return nil
	})
}

// AdmitStored returns an error if the items of a sealed offer are not those that its sender has announced.
func (d *Desk) AdmitStored(id string, items []report.OfferItem) error {
	same := func(a, b report.OfferItem) bool { return a.Name == b.Name && a.Kind == b.Kind && a.Size == b.Size }
	return d.withArrivingSealedOffer(id, func(s custody) error {
		if !slices.EqualFunc(items, s.Stored.Items, same) {
			return report.Explainf(report.ErrRefused, "the sealed files are not those that were announced")
		}
		return nil
	})
}

// MarkStored records that all files of a sealed offer are here, so that its code works from now on.
func (d *Desk) MarkStored(id string, paths []string) error {
	return d.withArrivingSealedOffer(id, func(s custody) error {
		s.Paths = paths
		s.Problem = ""
		s.ProblemKey = ""
		err := d.saveOffers()
		if err != nil { // the sender must keep its files until this is stored
			s.Paths = nil
		}
		return err
	})
}

// NeedsFiles reports whether the files of a sealed offer are still needed on this disk.
func (d *Desk) NeedsFiles(id string) bool {
	s := d.findSentOffer(id)
	return s != nil && s.Sealed && d.evaluateUnderLock(s.isOpen)
}
