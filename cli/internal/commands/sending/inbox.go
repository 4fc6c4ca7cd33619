package sending

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/control/offers"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/config"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/share"
)

// InboxCommand returns the command p2pshare inbox.
func InboxCommand(con *console.Console) *cobra.Command {
	sent := false
	cmd := &cobra.Command{
		Use:   "inbox",
		Short: "List, accept or decline what others send to this device",
		Long: `It manages the offers of a daemon, for example in a script. To wait for an offer
and accept it, use p2pshare receive.

Others send files to this device with p2pshare send --to. Accepted files are saved in
the folder for received files, or with -o in another one. A daemon downloads
them as soon as the sender can be reached. The setting inbox decides whose offers are
accepted or refused automatically.`,
		Example: "  p2pshare inbox\n  p2pshare inbox accept\n  p2pshare inbox decline k3x7",
		Args:    console.RejectUnknownSubcommand,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return connect.RunCommand(con, cmd, connect.NeedHome, func(ctx context.Context, use *connect.Session) error {
				devices := con.Devices()
				if sent {
					return printOffers(con, devices, use.Offers(ctx), describeReceivers, "nothing was sent from here")
				}
				return printOffers(con, devices, use.Inbox(ctx, false), describeSender, "nothing was sent to this device")
			})
		},
	}
	cmd.Flags().BoolVar(&sent, "sent", false, "list what was sent from here, and what others have left here, instead")
	var accept offers.InboxRequest
	acceptCmd := &cobra.Command{
		Use:   "accept [ID…]",
		Short: "Accept offers; without an ID, the only one that waits",
		Args:  console.ExpectArgs("IDs", 0, -1),
		RunE:  func(cmd *cobra.Command, ids []string) error { return runInboxAccept(con, cmd, ids, accept) },
	}
	acceptCmd.Flags().StringVarP(&accept.Dir, "output", "o", "", "save in this `DIR` (default: that of the setting folder)")
	acceptCmd.Flags().BoolVar(&accept.Always, "always", false, "also accept all future offers of the same senders")
	cmd.AddCommand(acceptCmd, &cobra.Command{
		Use:   "decline ID…",
		Short: "Decline offers, or remove ended ones from the list",
		Args:  console.ExpectArgs("at least one ID", 1, -1),
		RunE: func(cmd *cobra.Command, ids []string) error {
			return changeOffers(con, cmd, connect.NeedHome, ids, func(ctx context.Context, use *connect.Session, id string) (*offers.OfferChanged, error) {
				return use.ChangeInbox(ctx, "decline", offers.InboxRequest{ID: id})
			})
		},
	}, &cobra.Command{
		Use:   "end ID…",
		Short: "Cancel offers that were sent from here or left here",
		Args:  console.ExpectArgs("at least one ID", 1, -1),
		RunE: func(cmd *cobra.Command, ids []string) error {
			// another peer may have to delete what was left there
			return changeOffers(con, cmd, connect.NeedNetwork, ids, func(ctx context.Context, use *connect.Session, id string) (*offers.OfferChanged, error) {
				return use.EndOffer(ctx, id)
			})
		},
	})
	return cmd
}

// NoteNewOffers prints a note for each offer that waits for an answer and is not among noted. It returns the IDs of all that wait.
func NoteNewOffers(con *console.Console, s *config.Settings, library *share.Library, noted map[string]bool) (waiting map[string]bool) {
	waiting = map[string]bool{}
	for _, o := range library.Inbox() {
		if o.State != share.OfferWaiting {
			continue
		}
		waiting[o.ID] = true
		if !noted[o.ID] {
			con.PrintNote("%s sends %s; to accept it, run p2pshare inbox accept %s", con.Devices().PeerWithID(o.From, o.Alias), offerText(o), o.ID)
		}
	}
	return waiting
}

const needsPeerNote = "it is downloaded while p2pshare runs: start p2pshare daemon, or p2pshare receive"

// AcceptWaitingOffers accepts the offers of a sender that wait for an answer. If one can't be accepted, a note has its command.
func AcceptWaitingOffers(ctx context.Context, con *console.Console, use *connect.Session, sender peer.ID) error {
	var waiting []share.Offer
	for o, err := range use.Inbox(ctx, false) {
		if err != nil {
			return err
		}
		if o.From == sender && o.State == share.OfferWaiting {
			waiting = append(waiting, o)
		}
	}
	for _, o := range waiting {
		changed, err := use.ChangeInbox(ctx, "accept", offers.InboxRequest{ID: o.ID})
		switch {
		case err != nil:
			con.PrintNote("%s was not accepted: %s; to try again, run p2pshare inbox accept %s", offerText(o), fault.Of(err).Message, o.ID)
		case o.Count == 0:
			con.PrintNote("accepted what was waiting: %s", offerText(o))
		case use.Own != nil:
			con.PrintNote("accepted what was waiting: %s; "+needsPeerNote, offerText(o))
		default:
			con.PrintNote("accepted what was waiting: %s, into %s", offerText(o), share.Escape(changed.Dir))
		}
		if err == nil {
			printReceivedText(con, changed.Text)
		}
	}
	return nil
}

func runInboxAccept(con *console.Console, cmd *cobra.Command, ids []string, req offers.InboxRequest) (err error) {
	if req.Dir != "" {
		req.Dir, err = console.AbsolutePath(req.Dir)
		if err != nil {
			return err
		}
	}
	return changeOffers(con, cmd, connect.NeedHome, ids, func(ctx context.Context, use *connect.Session, id string) (*offers.OfferChanged, error) {
		req.ID = id
		changed, err := use.ChangeInbox(ctx, "accept", req)
		if err != nil {
			return nil, err
		}
		if use.Own != nil {
			con.PrintNote(needsPeerNote)
		}
		printReceivedText(con, changed.Text)
		return changed, nil
	})
}

// offerChange sends the request that accepts, declines or ends one offer.
type offerChange func(ctx context.Context, use *connect.Session, id string) (*offers.OfferChanged, error)

// changeOffers calls change for each ID, or for the only waiting offer if there are no IDs.
func changeOffers(con *console.Console, cmd *cobra.Command, need connect.Need, ids []string, change offerChange) error {
	return connect.RunCommand(con, cmd, need, func(ctx context.Context, use *connect.Session) error {
		var known []share.Offer
		for _, list := range []iter.Seq2[share.Offer, error]{use.Inbox(ctx, false), use.Offers(ctx)} {
			for o, err := range list {
				if err != nil {
					return err
				}
				known = append(known, o)
			}
		}
		if len(ids) == 0 {
			id, err := onlyWaitingOffer(known, use.Hello().PeerID)
			if err != nil {
				return err
			}
			ids = []string{id}
		}
		for _, id := range ids {
			if id == "" { // an unset shell variable causes an empty ID, which would match every offer
				con.ReportError(console.UsageError(cmd, "an empty ID"))
				continue
			}
			changed, err := change(ctx, use, expandOfferID(known, id))
			switch {
			case err != nil && (ctx.Err() != nil || connect.IsDaemonStopped(err)):
				return err
			case err != nil:
				con.ReportError(err) // continue with the other offers
			case con.JSON:
				con.EmitJSON(changed)
			case changed.State == share.OfferAccepted && changed.Count > 0:
				con.PrintInfo("accepted  %s, into %s", offerText(changed.Offer), share.Escape(changed.Dir))
			default:
				con.PrintInfo("%-8s  %s", changed.State, offerText(changed.Offer))
				if changed.State == share.OfferEnded && changed.Problem != "" {
					con.PrintWarning("%s", fault.OneLine(changed.Problem))
				}
			}
		}
		return nil
	})
}

func onlyWaitingOffer(known []share.Offer, self peer.ID) (id string, err error) {
	for _, o := range known {
		if o.State != share.OfferWaiting || o.From == self {
			continue
		}
		if id != "" {
			return "", fault.Errorf(fault.Ambiguous, "several offers wait").WithHint("give the ID of one: p2pshare inbox lists them")
		}
		id = o.ID
	}
	if id == "" {
		return "", fault.Errorf(fault.NotFound, "no offer waits to be accepted")
	}
	return id, nil
}

// expandOfferID completes the beginning of an offer ID. It returns the text unchanged unless exactly one known
// ID begins with it.
func expandOfferID(known []share.Offer, begun string) string {
	found := begun
	for _, o := range known {
		switch {
		case o.ID == begun:
			return begun
		case strings.HasPrefix(o.ID, begun) && found != begun:
			return begun // ambiguous
		case strings.HasPrefix(o.ID, begun):
			found = o.ID
		}
	}
	return found
}

func printOffers(con *console.Console, devices human.Devices, list iter.Seq2[share.Offer, error], otherSide func(human.Devices, share.Offer) string, textIfEmpty string) error {
	var rows [][]string
	empty := true
	for o, err := range list {
		if err != nil {
			return err
		}
		empty = false
		switch {
		case con.JSON:
			con.BufferJSON(o)
		case con.IsBrief():
			rows = append(rows, []string{o.ID, describeState(o), offerText(o), strings.TrimSpace(otherSide(devices, o) + offerLineSuffix(o))})
		default:
			fmt.Fprintln(con.Out, offerLine(o, otherSide(devices, o)))
		}
	}
	con.PrintTable([]human.Column{{Header: "ID"}, {Header: "STATE"}, {Header: "WHAT"}, {Header: "DETAILS", IsProse: true}}, rows)
	if empty {
		con.PrintInfo("%s", textIfEmpty)
	}
	return nil
}

func describeSender(devices human.Devices, o share.Offer) string {
	return "  from " + senderDisplayName(devices, o)
}

func describeReceivers(devices human.Devices, o share.Offer) string {
	if o.Sealed {
		return sealedOfferHolderText(devices, o)
	}
	var to []string
	for _, t := range o.Takers[:min(len(o.Takers), takersShown)] {
		if o.Receive && t.State == share.OfferDeclined { // sends nothing
			continue
		}
		if t.Peer == "" { // received in a browser
			to = append(to, t.Alias)
		} else {
			to = append(to, devices.PeerWithID(t.Peer, t.Alias))
		}
	}
	if more := len(o.Takers) - takersShown; more > 0 {
		to = append(to, fmt.Sprintf("%d more", more))
	}
	switch {
	case o.To != "" && to == nil:
		to = append(to, devices.PeerWithID(o.To, ""))
	case o.Code != "" && (to == nil || o.Left > 0):
		to = append(to, o.Code)
	}
	direction := "  to "
	if o.Receive {
		direction = "  from "
	}
	return direction + strings.Join(to, ", ")
}

// sealedOfferHolderText returns where a sealed offer is stored and its code, or for whom this peer stores it.
func sealedOfferHolderText(devices human.Devices, o share.Offer) string {
	if isStoredForOther(o) {
		return "  for " + devices.PeerWithID(o.From, o.Alias)
	}
	text := "  at " + devices.PeerWithID(o.Holder, "")
	if _, err := share.ParseCode(o.Code); err == nil { // an ended offer has only the number
		text = "  to " + o.Code + text
	}
	return text
}

// takersShown limits the number of receivers that are named in one line.
const takersShown = 3

// offerLine returns the line of an offer for a script. otherSide begins with two spaces.
func offerLine(o share.Offer, otherSide string) string {
	return fmt.Sprintf("%s  %-9s  %s", o.ID, o.State, offerText(o)) + otherSide + offerLineSuffix(o)
}

func offerLineSuffix(o share.Offer) string {
	text := ""
	if o.State.Open() || o.State == share.OfferLeft {
		text = "  until " + offers.Clock(o.Expires, time.Now())
	}
	parts := listPartialOutcomes(o)
	for _, part := range parts[:min(len(parts), takersShown)] {
		text += "  " + part
	}
	if o.Problem != "" {
		text += "  (" + fault.OneLine(o.Problem) + ")"
	}
	return text + human.NoteSuffix(o.Text)
}

// listPartialOutcomes describes each transfer of an offer that lacks files.
func listPartialOutcomes(o share.Offer) (parts []string) {
	if len(o.Takers) == 0 && o.Tally.IsPartial() {
		return []string{human.Part(o.Tally, share.OfferPick{})}
	}
	for _, t := range o.Takers {
		part := human.Part(t.Tally, t.Picked)
		if part == "" {
			continue
		}
		if len(o.Takers) > 1 {
			part += " to " + cmp.Or(fault.OneLine(t.Alias), share.ShortPeer(t.Peer))
		}
		parts = append(parts, part)
	}
	return parts
}

// describeState returns the state of an offer for a person, to whom "delivered" means all of it.
func describeState(o share.Offer) string {
	if o.State == share.OfferDelivered && len(listPartialOutcomes(o)) > 0 {
		return string(share.OutcomePartial)
	}
	return string(o.State)
}
