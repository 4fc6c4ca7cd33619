package cli

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/p2pshare/p2pshare/cli/control/jobs"
	"github.com/p2pshare/p2pshare/cli/control/offers"
	"github.com/p2pshare/p2pshare/cli/fault"
	"github.com/p2pshare/p2pshare/node/osfile"
	"github.com/p2pshare/p2pshare/share"
	"github.com/spf13/cobra"
)

// runReceiveOffers waits for offers to this device and downloads those that the user accepts. It returns when
// at least one offer was received and no other offer is waiting.
func (a *app) runReceiveOffers(cmd *cobra.Command, f receiveFlags) error {
	s, err := a.readSettings(cmd)
	if err != nil {
		return err
	}
	req, err := f.makeRequest(cmd)
	if err != nil {
		return err
	}
	req.Sync = s.sync
	if f.background {
		return commandUsageError(cmd, "--background needs a CODE; a daemon receives what is sent to this device automatically")
	}
	if req.Stream || req.Target != "" {
		return commandUsageError(cmd, "-o %s is not a directory, and the names of the files are not known yet", osfile.Quote(f.output))
	}
	ctx, cancel := withOptionalTimeout(cmd.Context(), s.timeout)
	defer cancel()
	w := &offerReceiver{app: a, settings: s, request: req, yes: f.yes, states: map[string]share.OfferState{}}
	if !f.yes && a.isInteractive() {
		w.in = bufio.NewReaderSize(io.LimitReader(a.io.In, questionsMax*answerMax), answerMax)
	}
	s.receivesOffers = true
	return a.connectAndRun(ctx, s, needServing, func(ctx context.Context, use *session) error {
		a.printNote("waiting for what is sent to %s; ends after the first download", peerDisplayName(share.Trust{}, use.Hello().PeerID, s.alias))
		return w.run(ctx, use)
	})
}

const questionsMax = 1000

// offerReceiver is the state of a command that waits for offers.
type offerReceiver struct {
	app      *app
	settings *settings
	request  jobs.ReceiveRequest
	yes      bool
	in       *bufio.Reader               // reads the user's answers; nil if the command is not interactive
	states   map[string]share.OfferState // last known state of each offer, by ID
	received bool
}

func (w *offerReceiver) run(ctx context.Context, use *session) error {
	for o, err := range use.Inbox(ctx, true) {
		if err != nil {
			return err
		}
		before := w.states[o.ID]
		w.states[o.ID] = o.State
		switch {
		case o.State == share.OfferWaiting && before == "":
			err = w.askThenDownloadOrDecline(ctx, use, o)
		case o.State == share.OfferAccepted && before == "": // accepted automatically, or by an earlier command
			w.app.printNote("%s is accepted, and goes to %s", offerText(o), share.Escape(cmp.Or(o.Dir, w.settings.folder)))
		case o.State == share.OfferDelivered && before == share.OfferAccepted:
			w.markAndPrintDelivered(o)
		}
		if ctx.Err() != nil || isDaemonStopped(err) {
			return err
		}
		if err != nil {
			w.app.reportError(err) // continue, because other offers may arrive
		}
		if done, err := w.isDone(ctx, use); done || err != nil {
			return err
		}
	}
	return ctx.Err()
}

func (w *offerReceiver) markAndPrintDelivered(o share.Offer) {
	w.received = true
	w.app.printResult(&offers.OfferChanged{Offer: o}, "saved     %s in %s", offerText(o), share.Escape(cmp.Or(o.Dir, w.settings.folder)))
	w.app.printReceivedText(o.Text)
}

// isDone reports whether the command can end: an offer was received, no download is pending, and no new offer
// waits for an answer.
func (w *offerReceiver) isDone(ctx context.Context, use *session) (bool, error) {
	if !w.received {
		return false, nil
	}
	for o, err := range use.Inbox(ctx, false) {
		if err != nil {
			return false, err
		}
		if o.State == share.OfferAccepted || o.State == share.OfferWaiting && w.states[o.ID] == "" {
			return false, nil
		}
	}
	return true, nil
}

// askThenDownloadOrDecline asks the user whether to accept an offer, then downloads or declines it.
func (w *offerReceiver) askThenDownloadOrDecline(ctx context.Context, use *session, o share.Offer) error {
	a := w.app
	if a.json {
		a.emitJSON(&offers.OfferChanged{Offer: o})
	} else {
		fmt.Fprintf(a.io.Err, "%s sends %s%s\n", nameWithID(share.ReadTrust(w.settings.home), o.From, o.Alias), offerText(o), quotedNoteSuffix(o.Text))
	}
	always := false
	if !w.yes {
		if w.in == nil {
			a.printNote("to accept it, run p2pshare inbox accept %s, or use --yes", o.ID)
			return nil
		}
		answer, err := a.askUser(ctx, w.in, "accept? [y/N/a] ")
		if errors.Is(err, io.EOF) {
			return fault.Errorf(fault.Interrupted, "nobody answers")
		}
		if err != nil {
			return err
		}
		always = answer == "a" || answer == "A"
		if !always && answer != "y" && answer != "Y" {
			_, err := use.ChangeInbox(ctx, "decline", offers.InboxRequest{ID: o.ID})
			return err
		}
	}
	req := w.request
	req.Offer, req.Always = o.ID, always
	if err := a.receiveOffer(ctx, w.settings, use, req); err != nil {
		return err
	}
	w.received, w.states[o.ID] = true, share.OfferDelivered
	return nil
}
