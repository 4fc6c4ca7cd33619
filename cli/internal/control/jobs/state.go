package jobs

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strconv"
	"sync"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// transfers has the downloads of this peer: those that are running or paused, and the last background
// downloads that have ended. Its methods are safe for concurrent use.
//
//	running ──pause──▶ paused ──resume──▶ running ──▶ done | failed
//	   └──────────────────┴──cancel──▶ gone, its partial file kept
type transfers struct {
	mu   sync.Mutex
	list []*transfer // guarded by mu
	last int         // guarded by mu: highest number that was used as an ID
}

type transfer struct {
	req  GetRequest
	what share.What
	id   string // set by transfers.add

	offer share.Offer // the offer to download; its ID is empty if t does not download an offer
	// isKeptOffer is true if t downloads an offer for which no client waits.
	isKeptOffer bool

	// Guarded by transfers.mu.
	state     TransferState
	progress  share.Progress
	name      share.Name
	content   content.ID
	path      string
	savedDir  bool // the download has saved a directory at path
	failure   *fault.Error
	obstacle  *fault.Error            // see Transfer.Obstacle
	awaited   peer.ID                 // see Transfer.Awaited
	stop      context.CancelCauseFunc // cancels the current attempt; nil before the first one
	changed   chans.Bell              // rings when the user pauses, resumes or cancels the transfer
	cancelled bool                    // the user has cancelled the transfer
	hasData   bool                    // some data has arrived
	remove    bool                    // the user also wants the partial file deleted
	beside    string                  // see Transfer.Beside
	edited    int64                   // see Transfer.Edited
	tally     share.Tally             // see Transfer.Tally
	gaps      *share.Gaps             // see Transfer.Gaps
	asideIn   string                  // see Transfer.SetAsideIn
	row       string                  // see Transfer.Row
	wasPaused bool                    // an earlier run has left it paused, and it is listed as failed; see takeOverOffer
	nextDir   string                  // the directory that the user has chosen for the offer in place of req.Dir

	targets      []string // paths beside or inside which the download may have partial files
	isAttempting bool     // an attempt is running
}

var (
	errPaused    = errors.New("paused")
	errCancelled = fault.Errorf(fault.Interrupted, "the transfer was cancelled").
			WithHint("any downloaded data is kept; run the same get again to resume")
	errGivenUp = fault.Errorf(fault.Interrupted, "the transfer was cancelled, and its partial file was removed").
			WithHint("running the same get again starts from the beginning")
)

// backgroundMax is the maximum number of unfinished background transfers. Users may start the download of
// 10,000 files one by one; most of them then wait for their turn.
const backgroundMax = 10_000

// endedMax is how many ended background transfers are remembered. After starting 500 downloads at once, the
// user can still see which of them have failed.
const endedMax = 1000

// add appends t to the list. It gives t an ID, unless t has one already.
func (ts *transfers) add(t *transfer) error {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	background := 0
	for _, other := range ts.list {
		if other.req.Detached && other.isActive() {
			background++
		}
	}
	if t.req.Detached && t.state != TransferFailed && background >= backgroundMax {
		return fault.Errorf(fault.Refused, "%d background transfers are already running, which is the maximum", backgroundMax).
			WithHint("wait until one of them ends, or cancel one: p2pshare transfers").OfKind("many_transfers")
	}
	if t.id == "" {
		ts.last++
		t.id = strconv.Itoa(ts.last)
	}
	if n, err := strconv.Atoi(t.id); err == nil {
		ts.last = max(ts.last, n)
	}
	t.state = cmp.Or(t.state, TransferRunning)
	t.name = t.what.Name
	t.content = t.what.ID
	t.path = t.req.Target
	ts.list = append(ts.list, t)
	return nil
}

func (t *transfer) isActive() bool { return t.state == TransferRunning || t.state == TransferPaused }

// isPaused reports whether t must wait for the user, also in the next run of the peer.
func (t *transfer) isPaused() bool { return t.state == TransferPaused || t.wasPaused }

// isInBackground reports whether t outlasts a restart of the peer.
func (t *transfer) isInBackground() bool { return t.req.Detached || t.isKeptOffer }

func (ts *transfers) dropTransfer(t *transfer) (wasListed bool) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	before := len(ts.list)
	ts.list = slices.DeleteFunc(ts.list, func(other *transfer) bool { return other == t })
	return len(ts.list) < before
}

func (ts *transfers) recordEnd(t *transfer, got share.Got, err error) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	t.state = TransferDone
	t.path = cmp.Or(got.Path, t.lastTarget())
	t.savedDir = got.Kind == share.KindDir
	t.edited = got.Edited.Count
	t.asideIn = got.SetAsideIn
	t.gaps = got.Gaps.Shorten()
	if t.content.IsZero() { // the content of an offer is known only after the download
		t.content = got.ID
	}
	if err != nil {
		t.failure = fault.Of(err)
		t.state = TransferFailed
		if t.req.Detached && slices.Contains([]string{"exists", "in_the_way"}, t.failure.Kind) && got.Path != "" {
			t.beside = cmp.Or(t.failure.Beside, share.FreeBeside(got.Path))
		}
	}
	ended := 0
	for _, other := range slices.Backward(ts.list) {
		if !other.isActive() {
			ended++
			other.cancelled = other.cancelled || ended > endedMax
		}
	}
	ts.list = slices.DeleteFunc(ts.list, func(other *transfer) bool { return !other.isActive() && other.cancelled })
}

// runPausable downloads t by the function get. If the user pauses t, it waits until t is resumed, and calls get
// again. It returns when the download ends for another reason, when t is cancelled, or when ctx ends.
func (s *Server) runPausable(ctx context.Context, t *transfer, get func(context.Context) (share.Got, error)) (share.Got, error) {
	defer s.removePartsIfRequested(t)
	for {
		attempt, err := s.transfers.beginAttemptWhenUnpaused(ctx, t)
		if err != nil {
			return share.Got{}, err
		}

		got, err := get(attempt)
		cause := context.Cause(attempt)
		s.transfers.endAttempt(t)

		switch {
		case err == nil:
			return got, nil
		case ctx.Err() != nil || !errors.Is(cause, errPaused):
			if errors.Is(cause, errCancelled) {
				err = errCancelled
			}
			return got, err
		}
		s.saveTransferList() // only now the paused transfer knows its row, which would otherwise show as cancelled after a restart
	}
}

func (ts *transfers) endAttempt(t *transfer) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	t.stop(nil)
	t.isAttempting = false
}

// beginAttemptWhenUnpaused waits while t is paused, and returns the context for the next attempt.
func (ts *transfers) beginAttemptWhenUnpaused(ctx context.Context, t *transfer) (context.Context, error) {
	for {
		ts.mu.Lock()
		changed := t.changed.Next()
		state := t.state
		cancelled := t.cancelled
		if state == TransferRunning && !cancelled {
			ctx, stop := context.WithCancelCause(ctx)
			t.stop = stop
			t.isAttempting = true
			ts.mu.Unlock()
			return ctx, nil
		}
		ts.mu.Unlock()
		if cancelled {
			return nil, errCancelled
		}
		if err := chans.Await(ctx, changed); err != nil {
			return nil, err
		}
	}
}

// The caller holds ts.mu.
func (ts *transfers) findByID(id string) (*transfer, error) {
	if i := slices.IndexFunc(ts.list, func(t *transfer) bool { return t.id == id }); i >= 0 {
		return ts.list[i], nil
	}
	return nil, fault.Errorf(fault.NotFound, "transfer %q not found", share.Escape(id)).WithHint("to list the transfers: p2pshare transfers")
}

// changeState pauses, resumes or cancels the transfer that req names.
func (s *Server) changeState(op string, req TransferRequest) (*TransferChanged, error) {
	s.transfers.mu.Lock()
	t, err := s.transfers.findByID(req.ID)
	s.transfers.mu.Unlock()
	if err != nil {
		return nil, err
	}

	defer s.removePartsIfRequested(t)
	return s.transfers.changeState(op, req)
}

func (ts *transfers) changeState(op string, req TransferRequest) (*TransferChanged, error) {
	id := req.ID
	ts.mu.Lock()
	defer ts.mu.Unlock()
	t, err := ts.findByID(id)
	if err != nil {
		return nil, err
	}
	var cause error
	switch {
	case op == "cancel" && !t.isActive():
		t.remove = req.Remove
		ts.list = slices.DeleteFunc(ts.list, func(other *transfer) bool { return other == t })
		return &TransferChanged{ID: id, State: TransferCancelled}, nil
	case !t.isActive():
		return nil, fault.Errorf(fault.Usage, "transfer %s has already ended", id)
	case op == "cancel":
		t.cancelled = true
		t.remove = req.Remove
		cause = errCancelled
	case op == "pause" && t.req.Stream:
		return nil, fault.Errorf(fault.Refused, "transfer %s is a stream and can't be paused", id).
			WithHint("stop the program that reads it, or cancel the transfer")
	case op == "pause":
		t.state = TransferPaused
		cause = errPaused
	case op == "resume":
		t.state = TransferRunning
	default:
		return nil, fault.Errorf(fault.Usage, "unknown op %q", share.Escape(op))
	}
	if cause != nil && t.stop != nil {
		t.stop(cause)
	}
	t.progress.Rate = 0
	t.progress.ETA = 0
	t.changed.Ring()
	changed := &TransferChanged{ID: id, State: t.state}
	if t.cancelled {
		changed.State = TransferCancelled
	}
	return changed, nil
}

// withProgressTracking returns o with callbacks that record the state of the download in t.
func (s *Server) withProgressTracking(t *transfer, o share.GetOptions) share.GetOptions {
	ts := &s.transfers
	tell := o.Progress
	o.Progress = func(p share.Progress) {
		ts.mu.Lock()
		t.progress = p
		t.obstacle = nil
		t.hasData = t.hasData || (p.Phase == share.PhaseFetching && p.Done > 0)
		ts.mu.Unlock()
		if tell != nil {
			tell(p)
		}
	}
	o.Resolved = func(name share.Name, id content.ID) {
		ts.mu.Lock()
		defer ts.mu.Unlock()
		t.name = name
		t.content = id
	}
	o.Recorded = func(row string) {
		ts.mu.Lock()
		defer ts.mu.Unlock()
		t.row = row
	}
	o.Saving = func(path string) { s.addTarget(t, path) }
	return o
}

// describeAll returns all transfers in the order in which they were started.
func (ts *transfers) describeAll() []*Transfer {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	list := []*Transfer{}
	for _, t := range ts.list {
		list = append(list, t.describeTransfer())
	}
	return list
}

// The caller holds transfers.mu.
func (t *transfer) describeTransfer() *Transfer {
	p := t.progress
	switch p.Phase {
	case share.PhaseGroup, share.PhaseLAN, share.PhaseDHT, share.PhasePreparing:
		p.Done = 0 // in these phases, Done is not the number of received bytes
	}
	if t.state == TransferFailed && !t.hasData && len(t.targets) == 0 {
		p.Done = 0 // it has only read the file that is in its way
	}
	line := &Transfer{Direction: DirectionDown, ID: t.id, Name: string(t.name), Content: t.content, Path: t.path,
		State: t.state, Phase: p.Phase, Waits: p.Waits, Done: p.Done, Total: p.Total, Rate: p.Rate, ETA: api.Seconds(p.ETA),
		Sources: slices.Clone(p.Peers), Error: t.failure, What: t.req.What, Offer: t.offer.ID,
		Again: t.state == TransferFailed && t.req.Detached, Beside: t.beside, Yielding: p.Yielding && t.state == TransferRunning}
	if t.state == TransferRunning && p.Phase == share.PhaseWaiting {
		line.Obstacle = t.obstacle
	}
	seeking := []share.Phase{share.PhaseGroup, share.PhaseLAN, share.PhaseDHT, share.PhaseDialling, share.PhaseWaiting}
	if t.state == TransferRunning && slices.Contains(seeking, p.Phase) {
		line.Awaited = t.awaited
	}
	if t.failure != nil {
		line.Problem = t.failure.Message
		line.ByName = t.offer.ID == "" && t.req.isByName()
	}
	if line.Path == "" && t.req.Dir != "" {
		line.Path = filepath.Join(t.req.Dir, filepath.Base(string(t.name)))
	}
	if t.state != TransferRunning {
		line.Rate = 0
		line.ETA = 0
		line.Phase = ""
		line.Waits = ""
		for i := range line.Sources {
			line.Sources[i].Rate = 0
		}
	}
	if t.state == TransferDone {
		line.Done = line.Total
		line.IsDir = t.savedDir
		line.Edited = t.edited
		line.SetAsideIn = t.asideIn
		line.Gaps = t.gaps
	}
	line.Row = t.row
	line.Movable = t.isKeptOffer && t.isActive()
	line.Tally = t.tally
	line.Batch = t.req.Batch
	return line
}

func (s *Server) Running() (count int) {
	s.transfers.mu.Lock()
	defer s.transfers.mu.Unlock()
	for _, t := range s.transfers.list {
		if t.state == TransferRunning {
			count++
		}
	}
	return count
}
