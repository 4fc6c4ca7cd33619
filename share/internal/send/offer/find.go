package offer

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/limit"
	"github.com/p2pshare/p2pshare/node/kit/patience"
	"github.com/p2pshare/p2pshare/node/kit/retry"
	"github.com/p2pshare/p2pshare/share/internal/transfer/providers"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/seal"
)

const (
	// provedMax is the maximum number of peers to which this peer proves that it knows a code. Peers that were found by the first
	// word are counted separately, with the same limit. Any peer can claim to have the code, and can then test one guess of the
	// secret words.
	provedMax = 5
	// askedMax is how many peers are asked whether they have the number of a code, and askParallel how many
	// of them at the same time. The limits are necessary because any peer can claim to have the number.
	askedMax    = 64
	askParallel = 8
	proveMax    = 20 * time.Second // timeout for proving the code to one peer, including the dial
	// askAgain and askAgainMax are the shortest and the longest wait before a peer is asked again, after a failed dial or a
	// connection that ended early. A connection can end early when two peers dial each other at the same time.
	askAgain    = 50 * time.Millisecond
	askAgainMax = 10 * time.Second
	// settleMax is how long the search continues after the first peer has refused the code.
	settleMax = 1500 * time.Millisecond
	// searchAgain and searchEvery are the shortest and the longest interval between two searches of the local
	// network, and of the DHTs. The searches are repeated because a receiver may enter the code before the
	// sender has announced it.
	searchAgain = time.Second
	searchEvery = 15 * time.Second
	// rollCallMax is how long before its end a search without a result begins to find out who can't be asked.
	rollCallMax = 3 * time.Second
)

// SearchNews has the functions that Find calls while it searches, each of which may be nil, and the limit of the search.
type SearchNews struct {
	Limit time.Duration // see share.ReceiveOptions.SearchMax
	// Waiting means that the search continues beyond Limit for a peer; see retry.Outage.
	Waiting func(p peer.ID, predicate string)

	Searching func() // the local network has not answered immediately
	// Missed means that the sender was found and could not be connected, and that the search continues. Calls may overlap.
	Missed func(*node.NoRouteError)
}

type codeSearch struct {
	news        SearchNews
	hostFound   chans.Bell // rings when it is time to dial a sender in the Mainline DHT
	hasSeenHost bool       // it has rung; only searchMainline uses this while the search runs
	desk        *Desk
	code        names.Code // with the verifier in place of the words if the code is long
	note        *seal.Key  // opens the offer of a long code; nil: the code is not long
	// rendezvous returns the names.Rendezvous of the code. The first call takes a moment.
	rendezvous func() names.Rendezvous

	mu       sync.Mutex // guards the fields below
	seen     map[peer.ID]bool
	untested int                 // number of new providers so far; see untestedMax
	unasked  int                 // number of providers that had no turn in the last search
	proved   limit.Counter[bool] // number of peers to which the code was proved, with its number and with a token
	refused  error               // the most informative refusal so far
	dialErrs map[peer.ID]error   // the result of the last dial to each peer
	debts    map[peer.ID]debt    // see silent.go
	noRoute  *node.NoRouteError  // why a sender in the Mainline DHT could not be connected
	found    *report.Offer
	done     context.CancelFunc
	group    sync.WaitGroup
	slots    chan struct{}
}

// FindOptions are the options of FindWithProgress; see share.ReceiveOptions.
type FindOptions struct {
	Peers     []peer.AddrInfo
	Progress  func(report.Progress)
	Missed    func(*node.NoRouteError)
	SearchMax time.Duration
	Note      func(string)
}

// FindWithProgress is like Find, and reports the phases of the search.
func (d *Desk) FindWithProgress(ctx context.Context, code names.Code, o FindOptions) (report.Offer, error) {
	enter := func(phase report.Phase) {
		if o.Progress != nil {
			o.Progress(report.Progress{Phase: phase})
		}
	}

	news := SearchNews{Limit: o.SearchMax, Searching: func() { enter(report.PhaseDHT) }, Missed: o.Missed}
	if o.Note != nil {
		news.Waiting = func(p peer.ID, predicate string) { o.Note(d.cfg.NameOf(p) + " " + predicate) }
	}

	enter(report.PhaseLAN)
	return d.Find(ctx, code, o.Peers, news)
}

// Find finds the peer that has an offer with the number of this code, proves to it that this peer knows the
// words, and returns its offer. It sends nothing that could be used later to test guesses of the words. The
// given peers are asked first. The search continues until ctx or news.Limit ends. Then Find returns the refusal that it received,
// ErrUnreachable if a peer owes an answer, or ErrNotFound. If a router keeps the sender away,
// the error has a *node.NoRouteError, and may come earlier.
func (d *Desk) Find(ctx context.Context, code names.Code, peers []peer.AddrInfo, news SearchNews) (report.Offer, error) {
	search, expire, cancel := patience.WithExpiry(ctx)
	defer cancel()
	f := &codeSearch{desk: d, news: news, code: code, seen: map[peer.ID]bool{d.cfg.Node.ID(): true}, dialErrs: map[peer.ID]error{},
		debts: map[peer.ID]debt{}, done: cancel, slots: make(chan struct{}, askParallel)}
	if code.Long() {
		keys := seal.KeysOfCode(code)
		f.code.Words = keys.Verifier
		f.note = &keys.Note
		if _, own, err := d.findOfferAndCheckAdmission(code.Number, d.cfg.Node.ID()); err == nil && own.Words == f.code.Words {
			return report.Offer{}, report.Explainf(report.ErrRefused, "this device stores the files of the code for others: use the code on another one")
		}
	}
	f.rendezvous = sync.OnceValue(f.code.Rendezvous)
	f.startAskingPeers(search, slices.Values(peers), false)
	f.group.Go(func() { f.keepAskingLAN(search) })
	f.group.Go(func() { f.searchDHTs(search) })
	absent, silent := f.awaitEnd(search, news.Limit)
	expire() // unlike cancel, it lets a meeting in the Mainline DHT continue in the caller's next search
	isTimeOver := errors.Is(search.Err(), context.DeadlineExceeded)
	f.group.Wait()
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case f.found != nil:
		d.rememberCode(*f.found, f.rendezvous)
		return *f.found, nil
	case f.refused != nil:
		return report.Offer{}, f.refused
	case silent != "" && isTimeOver:
		return report.Offer{}, report.Explainf(report.ErrUnreachable, "%s has stopped responding", d.cfg.NameOf(silent))
	case f.noRoute != nil && ctx.Err() == nil && !isTimeOver:
		return report.Offer{}, f.noRoute
	case isTimeOver:
		return report.Offer{}, f.notFoundError(absent)
	}
	return report.Offer{}, ctx.Err()
}

// callRollAtEnd waits until shortly before the deadline of ctx, and then finds out who can't be asked.
func (f *codeSearch) callRollAtEnd(ctx context.Context) node.Absent {
	end, ok := ctx.Deadline()
	if !ok || chans.Await(ctx, time.After(time.Until(end)-rollCallMax)) != nil {
		return node.Absent{}
	}
	n := f.desk.cfg.Node
	absent := n.RollCall(ctx)
	absent.Mainline = n.HasMainline() && n.Mainline().Nodes == 0
	return absent
}

// The caller holds f.mu.
func (f *codeSearch) notFoundError(absent node.Absent) error {
	if f.noRoute != nil {
		return errors.Join(f.noRoute, report.ErrSenderSeen, report.ErrNotFound)
	}
	var unanswered []error
	for _, p := range slices.Sorted(maps.Keys(f.dialErrs)) {
		if err := f.dialErrs[p]; err != nil {
			unanswered = append(unanswered, report.Unanswered(p, err))
		}
	}
	err := report.NotFound("no device has an offer with the number "+f.code.Number, absent, unanswered)
	if f.unasked > 0 {
		err = providers.NotFound(absent, unanswered, f.unasked)
	}
	if errors.Is(err, report.ErrUnasked) {
		err = fmt.Errorf("the offer with the number %s: %w", f.code.Number, err)
	}
	switch {
	case f.hasSeenHost:
		return fmt.Errorf("%w; %w", err, report.ErrSenderSeen)
	case errors.Is(err, report.ErrUnasked) && f.desk.cfg.Node.Mainline().Nodes > 0:
		return fmt.Errorf("%w; BitTorrent's network answers, and has led to no sender: the code may be wrong, or its device may have stopped", err)
	}
	return err
}

// keepAskingLAN asks the local network repeatedly, because datagrams get lost, the peers of a busy network
// answer only some of them, and the sender may just be starting.
func (f *codeSearch) keepAskingLAN(ctx context.Context) {
	for attempt := range retry.Attempts(ctx, retry.Plan{Min: searchAgain, Max: searchEvery}) {
		round, cancel := patience.WithTimeout(ctx, attempt.Pause)
		attempt.Pause = 0
		if attempt.Number > 1 { // outsiders need not hear the number of a member's code
			f.group.Go(func() { f.startAskingPeers(ctx, f.desk.cfg.Node.WantFromOutsiders(round, f.code.Key()), false) })
		}
		f.startAskingPeers(ctx, f.desk.cfg.Node.Want(round, f.code.Key()), false)
		<-round.Done() // without a local network, Want returns immediately, so wait here for the end of the round
		cancel()
	}
}

func (f *codeSearch) searchDHTs(ctx context.Context) {
	n := f.desk.cfg.Node
	if chans.Await(ctx, time.After(searchAgain/4)) != nil { // first wait for the local network, which may answer immediately
		return
	}
	if f.news.Searching != nil {
		f.news.Searching()
	}
	attempts := retry.Attempts(ctx, retry.Plan{Min: searchAgain, Max: searchEvery}, n.NextChange) // begin again in another network
	f.group.Go(func() {
		for range attempts {
			if n.HasIPFS() {
				f.startAskingPeers(ctx, n.WatchProvidersIPFS(ctx, f.rendezvous().Key), true)
			}
		}
	})
	f.group.Go(func() { f.searchMainline(ctx) })
	for range attempts {
		if n.WaitDHT(ctx) {
			f.askProviders(ctx, f.findProvidersOutsideIPFS)
		}
	}
}

// startAskingPeers starts a goroutine for each peer that was not asked before. The goroutine asks whether the peer has an offer
// with this code. byRendezvous is true if the peers were found by the rendezvous of the code.
func (f *codeSearch) startAskingPeers(ctx context.Context, peers iter.Seq[peer.AddrInfo], byRendezvous bool) {
	for p := range peers {
		if !f.markAskedIfAllowed(p.ID) {
			continue
		}
		f.group.Go(func() {
			defer func() { f.forgiveDebt(p.ID) }()
			for range retry.Attempts(ctx, retry.Plan{Min: askAgain, Max: askAgainMax}, f.hostFound.Next) {
				if o, err := f.askPeer(ctx, &p, byRendezvous); f.recordResult(p, o, err) {
					return
				}
			}
		})
	}
}

// markAskedIfAllowed reports whether p may be asked, and if so, marks it as asked. p is empty if only the address of the peer is
// known.
func (f *codeSearch) markAskedIfAllowed(p peer.ID) (mayAsk bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if (f.seen[p] && p != "") || len(f.seen) > askedMax || f.desk.cfg.Blocked(p) {
		return false
	}
	f.seen[p] = true
	return true
}

func (f *codeSearch) proveCodeWhenSlotFree(ctx context.Context, p peer.AddrInfo, byRendezvous bool) (report.Offer, error) {
	select {
	case f.slots <- struct{}{}:
		defer func() { <-f.slots }()
	case <-ctx.Done():
		return report.Offer{}, ctx.Err()
	}
	if byRendezvous {
		o, err := f.proveCodeAndGetOffer(ctx, p, true)
		if errors.Is(err, errNoCode) { // the sender has restarted, and has not computed the rendezvous yet
			return f.proveCodeAndGetOffer(ctx, p, false)
		}
		return o, err
	}
	o, err := f.proveCodeAndGetOffer(ctx, p, false)
	if errors.Is(err, ErrCodeTries) || errors.Is(err, errTooManyHave) { // strangers may have used up the tries for the number
		if o, errToken := f.proveCodeAndGetOffer(ctx, p, true); !errors.Is(errToken, errNoCode) {
			return o, errToken
		}
	}
	return o, err
}

// recordResult stores the result of asking p, and reports whether the result is final.
func (f *codeSearch) recordResult(p peer.AddrInfo, o report.Offer, err error) (final bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case f.found != nil:
	case err == nil:
		f.found = &o
		f.done()
	case isRefusal(err):
		if f.refused == nil {
			patience.AfterFunc(settleMax, f.done)
		}
		if wrong := new(wrongWordsError); f.refused == nil || errors.As(err, &wrong) {
			f.refused = explainRefusal(err, f.code, f.note != nil)
		}
	default:
		f.desk.cfg.Log.Debug("a peer with the number of a code gives nothing", "peer", p.ID, "err", err)
		return (errors.Is(err, errNoCode) && f.note == nil) || // a sealed offer may just be on its way to the peer
			errors.Is(err, errTooManyHave) || errors.Is(err, report.ErrCorrupt)
	}
	return true
}

// reserveCodeProof is called for each peer that claims to have an offer with the number or, with byToken, also the
// first word. It returns an error after provedMax peers, because each of them can test one guess of the secret words.
func (f *codeSearch) reserveCodeProof(byToken bool) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.proved.Enter(byToken, provedMax) {
		return errTooManyHave
	}
	return nil
}

var errTooManyHave = errors.New("too many devices have the number")

// admissionWriter calls admit before the second line is written, because a peer that has only the first line can't
// test any guess of the words.
type admissionWriter struct {
	io.ReadWriter
	admit  func() error
	writes int
}

func (a *admissionWriter) Write(p []byte) (int, error) {
	a.writes++
	if a.writes == 2 {
		if err := a.admit(); err != nil {
			return 0, err
		}
	}
	return a.ReadWriter.Write(p)
}

// proveCodeAndGetOffer proves the code to one peer, and returns its offer. With byToken it sends a token
// instead of the number.
func (f *codeSearch) proveCodeAndGetOffer(ctx context.Context, p peer.AddrInfo, byToken bool) (_ report.Offer, err error) {
	ctx, cancel := context.WithTimeout(ctx, proveMax)
	defer cancel()
	n := f.desk.cfg.Node
	s, err := n.DialStream(ctx, p, CodeProtocol)
	f.recordDial(ctx, p.ID, err)
	if err != nil {
		return report.Offer{}, err
	}
	defer s.Reset()
	p.ID = s.Conn().RemotePeer()
	defer context.AfterFunc(ctx, func() { s.Reset() })()
	code := f.code
	if byToken {
		code.Number = f.rendezvous().Token(n.ID(), p.ID)
	}
	proof := &admissionWriter{ReadWriter: s, admit: func() error { return f.reserveCodeProof(byToken) }}
	in, err := Prove(proof, code, n.ID(), p.ID, rand.Reader)
	if err != nil {
		return report.Offer{}, err
	}
	m, err := readAnswer(wire.NewLineReader(in))
	if err != nil {
		return report.Offer{}, err
	}
	o, err := f.verifyAndDecryptOffer(p.ID, m.Offer)
	if err != nil {
		return report.Offer{}, &report.CorruptError{Peer: p.ID, Reason: err.Error()}
	}
	return o, nil // the receiver sends no confirmation, because the sender reads nothing more
}

// recordDial records whether p could be dialled. A dial that the end of the search has cut short counts only if it was the
// first one.
func (f *codeSearch) recordDial(ctx context.Context, p peer.ID, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if _, known := f.dialErrs[p]; !known || ctx.Err() == nil {
		f.dialErrs[p] = err
	}
}

// verifyAndDecryptOffer checks the offer that p has sent after the proof, and decrypts its description if the
// code is long.
func (f *codeSearch) verifyAndDecryptOffer(p peer.ID, h *head) (report.Offer, error) {
	if h == nil {
		return report.Offer{}, errors.New("it says nothing of what it offers")
	}
	o, err := h.parseOffer()
	o.From = p
	switch {
	case err != nil:
	case o.Sealed != (f.note != nil):
		err = errors.New("its offer does not belong to the code")
	case o.Sealed:
		err = f.desk.decryptOfferDescription(&o, *f.note, h.Sealed)
	}
	return o, err
}

// isRefusal reports whether err shows that the peer has, or had, an offer with the number of the code.
func isRefusal(err error) bool {
	_, wrong := errors.AsType[*wrongWordsError](err)
	return wrong || errors.Is(err, errImpostor) || errors.Is(err, errCodeUsed) || errors.Is(err, ErrCodeExpired) ||
		errors.Is(err, ErrCodeTries) || errors.Is(err, ErrCodeBusy)
}

func explainRefusal(err error, c names.Code, long bool) error {
	if wrong, ok := errors.AsType[*wrongWordsError](err); ok {
		err = explainWrongWords(c, wrong.Left, long)
	}
	return report.Explainf(report.ErrRefused, "%w", err)
}

func explainWrongWords(c names.Code, triesLeft int, long bool) error {
	const brief = "wrong code: check its words"
	err := fmt.Errorf("the number %s is right, and the words are not", c.Number)
	if long { // wrong tries never end a sealed offer
		return report.WithKey(report.WithBrief(err, report.Sentencef(brief)), "code.wrong", nil)
	}

	tries := triesLeftText(triesLeft)
	err = report.WithBrief(fmt.Errorf("%w: %s", err, tries), report.Sentencef("%s (%s)", brief, tries))
	return report.WithKey(err, "code.wrong_tries", report.Values{"left": max(0, min(triesLeft, triesMax))})
}

func triesLeftText(left int) string {
	switch {
	case left <= 0:
		return "no try is left"
	case left == 1:
		return "one try is left"
	}
	return fmt.Sprintf("%d tries are left", min(left, triesMax))
}
