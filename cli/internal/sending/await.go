package sending

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/control/jobs"
	"github.com/p2pshare/p2pshare/cli/control/offers"
	"github.com/p2pshare/p2pshare/cli/fault"
	"github.com/p2pshare/p2pshare/cli/internal/config"
	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/console"
	"github.com/p2pshare/p2pshare/cli/internal/human"
	"github.com/p2pshare/p2pshare/node/osfile"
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
	req.Sync = s.Sync
	if f.Background {
		return console.UsageError(cmd, "--background needs a CODE; a daemon receives what is sent to this device automatically")
	}
	if req.Stream || req.Target != "" {
		return console.UsageError(cmd, "-o %s is not a folder, and the names of the files are not known yet", osfile.Quote(f.Output))
	}
	ctx, cancel := connect.WithTimeout(cmd.Context(), s.Timeout)
	defer cancel()
	w := &offerReceiver{con: con, settings: s, request: req, yes: f.yes, states: map[string]share.OfferState{}}
	if !f.yes && con.IsInteractive() {
		w.in = bufio.NewReaderSize(io.LimitReader(con.IO.In, questionsMax*console.AnswerMax), console.AnswerMax)
	}
	s.ReceivesOffers = true
	return connect.Run(ctx, con, s, connect.NeedServing, func(ctx context.Context, use *connect.Session) error {
		con.PrintNote("waiting for what is sent to %s; ends after the first download", human.Devices{}.Peer(use.Hello().PeerID, s.Alias))
		return w.run(ctx, use)
	})
}

const questionsMax = 1000

// offerReceiver is the state of a command that waits for offers.
type offerReceiver struct {
	con      *console.Console
	settings *config.Settings
	request  jobs.ReceiveRequest
	yes      bool
	in       *bufio.Reader               // reads the user's answers; nil if the command is not interactive
	states   map[string]share.OfferState // last known state of each offer, by ID
	received bool
}

func (w *offerReceiver) run(ctx context.Context, use *connect.Session) error {
	for o, err := range use.Inbox(ctx, true) {
		if err != nil {
			return err
		}
		before := w.states[o.ID]
		w.states[o.ID] = o.State
		switch {
		case o.State == share.OfferWaiting && before == "":
			err = w.answerOffer(ctx, use, o)
		case o.State == share.OfferAccepted && before == "": // accepted automatically, or by an earlier command
			w.con.PrintNote("%s is accepted, and goes to %s", offerText(o), share.Escape(cmp.Or(o.Dir, w.settings.Folder)))
		case o.State == share.OfferDelivered && before == share.OfferAccepted:
			w.reportDelivered(o)
		}
		if ctx.Err() != nil || connect.IsDaemonStopped(err) {
			return err
		}
		if err != nil {
			w.con.ReportError(err) // continue, because other offers may arrive
		}
		if done, err := w.isDone(ctx, use); done || err != nil {
			return err
		}
	}
	return ctx.Err()
}

func (w *offerReceiver) reportDelivered(o share.Offer) {
	w.received = true
	what := offerText(o)
	if o.Tally.IsPartial() {
		what += " (only " + o.Tally.String() + ")"
	}
	w.con.PrintResult(&offers.OfferChanged{Offer: o}, "saved     %s in %s", what, share.Escape(cmp.Or(o.Dir, w.settings.Folder)))
	printReceivedText(w.con, o.Text)
}

// isDone reports whether the command can end: an offer was received, no download is pending, and no new offer
// waits for an answer.
func (w *offerReceiver) isDone(ctx context.Context, use *connect.Session) (bool, error) {
	if !w.received {
		return false, nil
	}
	for o, err := range use.Inbox(ctx, false) {
		if err != nil {
			return false, err
		}
		if o.State == share.OfferAccepted || (o.State == share.OfferWaiting && w.states[o.ID] == "") {
			return false, nil
		}
	}
	return true, nil
}

// answerOffer asks the user whether to accept an offer, then downloads or declines it.
func (w *offerReceiver) answerOffer(ctx context.Context, use *connect.Session, o share.Offer) error {
	con := w.con
	if con.JSON {
		con.EmitJSON(&offers.OfferChanged{Offer: o})
	} else {
		sender := con.Devices().PeerWithID(o.From, o.Alias)
		con.PrintOnStderr("%s sends %s%s", sender, offerText(o), human.NoteSuffix(o.Text))
	}
	always := false
	if !w.yes {
		if w.in == nil {
			con.PrintNote("to accept it, run p2pshare inbox accept %s, or use --yes", o.ID)
			return nil
		}
		answer, err := con.Ask(ctx, w.in, "accept? [y/N/a] ")
		if errors.Is(err, io.EOF) {
			return fault.Errorf(fault.Interrupted, "nobody answers")
		}
		if err != nil {
			return err
		}
		always = strings.EqualFold(answer, "a") || strings.EqualFold(answer, "always")
		if !always && !console.IsYes(answer) {
			_, err := use.ChangeInbox(ctx, "decline", offers.InboxRequest{ID: o.ID})
			return err
		}
	}
	req := w.request
	req.Offer = o.ID
	req.Always = always
	if err := receiveOffer(ctx, con, w.settings, use, req, w.in != nil); err != nil {
		return err
	}
	w.received = true
	w.states[o.ID] = share.OfferDelivered
	return nil
}
