package sending

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"sync"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/jobs"
	"github.com/p2pshare/p2pshare/cli/internal/control/offers"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/config"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share"
)

// runReceiveOffers waits for offers to this device and downloads those that the user accepts. It returns when
// at least one offer was received and no other offer is waiting.
func runReceiveOffers(con *console.Console, cmd *cobra.Command, f receiveFlags) (err error) {
	s, err := config.Read(con, cmd)
	if err != nil {
		return err
	}
	f.treatOutputAsDir()
	undo, err := console.MakeOutputDir(s.Home, f.Output)
	if err != nil {
		return err
	}
	defer undo(&err)
	req, err := f.makeRequest(cmd)
	if err != nil {
		return err
	}
	if f.Background {
		return console.UsageError(cmd, "--background needs a CODE; a daemon receives what is sent to this device automatically")
	}
	if req.Stream || req.Target != "" {
		return console.UsageError(cmd, "-o %s is not a folder, and the names of the files are not known yet", osfile.Quote(f.Output))
	}
	ctx, cancel := connect.WithTimeout(cmd.Context(), s.Timeout)
	defer cancel()
	req.Retries = true
	w := newOfferReceiver(con, s, req, f.yes)
	defer w.recordFailures()

	s.ReceivesOffers = true
	return connect.Run(ctx, con, s, connect.NeedServing, func(ctx context.Context, use *connect.Session) error {
		con.PrintNote("waiting for what is sent to %s; ends after the first download", human.Devices{}.Peer(use.Hello().PeerID, s.Alias))
		return w.run(ctx, use)
	})
}

const questionsMax = 1000

// A stage is how far the command is with an offer.
type stage int

const (
	stageUnseen      stage = iota
	stageSeen              // the command has announced it, and does not download it
	stageChosen            // the user has accepted it, but the peer has stopped
	stageDownloading       // a request of this command is open
	stageRetrying          // that request waits for its next attempt
	stageSaved
)

// offerReceiver is the state of a command that waits for offers. It deals with one offer at a time, except that one whose
// download has failed lets the others pass while the peer tries it again.
type offerReceiver struct {
	con      *console.Console
	settings *config.Settings
	request  jobs.ReceiveRequest
	yes      bool

	turn     console.Turn  // guards con and the fields below
	in       *bufio.Reader // reads the user's answers; nil if the command is not interactive
	progress *console.Progress
	stages   map[string]stage // by the IDs of the offers
	always   map[peer.ID]bool // the senders for which the user has answered "a"
	failures []failure        // those that no later download has made up for, the oldest first
	received bool
	cancel   context.CancelFunc // ends the requests to the present peer
	end      error              // why they end, or nil
}

type failure struct {
	offer share.Offer
	code  fault.Code
}

func newOfferReceiver(con *console.Console, s *config.Settings, req jobs.ReceiveRequest, yes bool) *offerReceiver {
	w := &offerReceiver{con: con, settings: s, request: req, yes: yes, turn: console.NewTurn(), progress: con.NewProgress(),
		stages: map[string]stage{}, always: map[peer.ID]bool{}}
	if !yes && con.IsInteractive() {
		w.in = bufio.NewReaderSize(io.LimitReader(con.IO.In, questionsMax*console.AnswerMax), console.AnswerMax)
	}
	return w
}

// errAllReceived ends offerReceiver.run when the command is done.
var errAllReceived = errors.New("all offers are received")

// run is called again if the peer stops, and then resumes the downloads without a question.
func (w *offerReceiver) run(ctx context.Context, use *connect.Session) error {
	ctx, w.cancel = context.WithCancel(ctx)
	defer w.cancel()
	w.end = nil

	var downloads sync.WaitGroup
	for o, err := range use.Inbox(ctx, true) {
		w.turn.Take()
		if err != nil || w.end != nil {
			w.endRun(err)
			w.turn.Release()
			break
		}

		if isChosen, err := w.handleChange(ctx, use, o); isChosen {
			downloads.Go(func() { w.endTurn(ctx, use, o, w.downloadOffer(ctx, use, o)) })
		} else {
			w.endTurn(ctx, use, o, err)
		}
	}
	downloads.Wait()

	if errors.Is(w.end, errAllReceived) {
		return nil
	}
	return w.end
}

// endRun ends all requests. The first error is the result of run.
func (w *offerReceiver) endRun(err error) {
	w.end = cmp.Or(w.end, err)
	w.cancel()
}

// handleChange deals with a new or changed offer, and reports whether the command must download it now.
func (w *offerReceiver) handleChange(ctx context.Context, use *connect.Session, o share.Offer) (isChosen bool, _ error) {
	switch stage := w.stages[o.ID]; {
	case stage == stageUnseen && o.State == share.OfferWaiting:
		w.stages[o.ID] = stageSeen
		w.progress.EraseBar()
		return w.askAboutOffer(ctx, use, o)
	case stage == stageUnseen && o.State == share.OfferAccepted: // automatically, or by an earlier command
		w.stages[o.ID] = stageSeen
		w.progress.EraseBar()
		w.con.PrintNote("%s is accepted, and goes to %s", offerText(o), share.Escape(cmp.Or(o.Dir, w.settings.Folder)))
	case (stage == stageSeen || stage == stageChosen) && o.State == share.OfferDelivered:
		w.progress.EraseBar()
		w.reportDelivered(o)
	case stage == stageChosen: // after a kill, it is still accepted, and the new peer downloads it
		return o.State != share.OfferAccepted, nil
	}
	return false, nil
}

// askAboutOffer asks the user whether to accept an offer, and declines it otherwise.
func (w *offerReceiver) askAboutOffer(ctx context.Context, use *connect.Session, o share.Offer) (isChosen bool, _ error) {
	con := w.con
	if con.JSON {
		con.EmitJSON(&offers.OfferChanged{Offer: o})
	} else {
		sender := con.Devices().PeerWithID(o.From, o.Alias)
		con.PrintOnStderr("%s sends %s%s", sender, offerText(o), human.NoteSuffix(o.Text))
	}

	if w.yes {
		return true, nil
	}
	if w.in == nil {
		con.PrintNote("to accept it, run p2pshare inbox accept %s, or use --yes", o.ID)
		return false, nil
	}

	answer, err := con.Ask(ctx, w.in, "accept? [y/N/a] ")
	if errors.Is(err, io.EOF) {
		return false, fault.Errorf(fault.Interrupted, "nobody answers")
	}
	if err != nil {
		return false, err
	}

	w.always[o.From] = strings.EqualFold(answer, "a") || strings.EqualFold(answer, "always")
	if w.always[o.From] || console.IsYes(answer) {
		return true, nil
	}
	_, err = use.ChangeInbox(ctx, "decline", offers.InboxRequest{ID: o.ID})
	return false, err
}

// downloadOffer returns when an offer is saved or has ended. The caller has the turn, before and after the call. After the
// first failure, other offers get the turn between the events.
func (w *offerReceiver) downloadOffer(ctx context.Context, use *connect.Session, o share.Offer) error {
	req := w.request
	req.Offer = o.ID
	req.Always = w.always[o.From]
	show := &receivePrinter{con: w.con, settings: w.settings, progress: w.progress}
	w.stages[o.ID] = stageDownloading

	hasFailed := false
	received, err := use.Receive(ctx, req, nil, func(e api.Event) {
		if hasFailed {
			w.turn.Take()
		}

		if retrying, ok := e.(*jobs.Retrying); ok {
			hasFailed = true
			w.stages[o.ID] = stageRetrying
			show.endLines()
			w.endTurn(ctx, use, o, retrying.Cause.OfKind("")) // its kind may bring a hint to run the command again
			return
		}

		if p, ok := e.(*api.Progress); ok && p.Rate > 0 {
			w.stages[o.ID] = stageDownloading
		}
		show.printEvent(e)
		if hasFailed {
			w.turn.Release()
		}
	})
	if hasFailed {
		w.turn.Take()
	}

	switch {
	case err == nil:
		w.recordSaved(o)
	case connect.IsDaemonStopped(err) || ctx.Err() != nil:
		w.stages[o.ID] = stageChosen
	default:
		w.stages[o.ID] = stageSeen
	}
	return show.printEnd(ctx, req, received, err, w.in != nil)
}

func (w *offerReceiver) reportDelivered(o share.Offer) {
	w.recordSaved(o)
	what := offerText(o)
	if o.Tally.IsPartial() {
		what += " (only " + o.Tally.String() + ")"
	}
	w.con.PrintResult(&offers.OfferChanged{Offer: o}, "saved     %s in %s", what, share.Escape(cmp.Or(o.Dir, w.settings.Folder)))
	printReceivedText(w.con, o.Text)
}

func (w *offerReceiver) recordSaved(o share.Offer) {
	w.received = true
	w.stages[o.ID] = stageSaved
	w.failures = slices.DeleteFunc(w.failures, func(f failure) bool { return isSameOffer(f.offer, o) })
}

// isSameOffer also reports true for the offer of a repeated send, which has another ID.
func isSameOffer(a, b share.Offer) bool {
	isSameName := func(a, b share.OfferItem) bool { return a.Name == b.Name }
	isSameText := a.Count > 0 || a.Text == b.Text
	return a.From == b.From && a.Count == b.Count && slices.EqualFunc(a.Items, b.Items, isSameName) && isSameText
}

// endTurn prints the error of a step, if there is one, and releases the turn. It ends run if the peer has stopped, or the
// command is done.
func (w *offerReceiver) endTurn(ctx context.Context, use *connect.Session, o share.Offer, err error) {
	defer w.turn.Release()
	if err != nil && (ctx.Err() != nil || connect.IsDaemonStopped(err)) {
		w.endRun(err)
		return
	}

	if err != nil { // the command continues, because other offers may arrive
		w.printFailure(o, fault.Of(err))
	}
	if err := w.checkAllReceived(ctx, use); err != nil {
		w.endRun(err)
	}
}

// printFailure prints nothing if a further attempt has failed in the same way.
func (w *offerReceiver) printFailure(o share.Offer, e *fault.Error) {
	isKnown := slices.ContainsFunc(w.failures, func(f failure) bool { return f.offer.ID == o.ID && f.code == e.Code })
	if !isKnown {
		w.failures = append(w.failures, failure{o, e.Code})
	}
	if !isKnown || w.stages[o.ID] != stageRetrying {
		w.con.PrintError(e)
	}
}

// checkAllReceived returns errAllReceived if an offer was received, and no other one is on its way or waits for an answer. An
// offer that only waits for its next attempt does not count, because its sender may be off for days.
func (w *offerReceiver) checkAllReceived(ctx context.Context, use *connect.Session) error {
	if !w.received {
		return nil
	}

	for o, err := range use.Inbox(ctx, false) {
		if err != nil {
			return err
		}

		var isPending bool
		switch w.stages[o.ID] {
		case stageUnseen, stageChosen:
			isPending = o.State.Open()
		case stageSeen:
			isPending = o.State == share.OfferAccepted
		case stageDownloading:
			isPending = true
		case stageRetrying:
			isPending = o.State == share.OfferDelivered // its result is not printed yet
		}
		if isPending {
			return nil
		}
	}
	return errAllReceived
}

// recordFailures sets the exit code when the command ends.
func (w *offerReceiver) recordFailures() {
	for _, f := range w.failures {
		w.con.RecordFailure(f.code)
	}
}
