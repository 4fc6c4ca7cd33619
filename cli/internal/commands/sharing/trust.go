package sharing

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/internal/commands/sending"
	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/config"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/share"
)

// TrustCommand returns the command p2pshare trust.
func TrustCommand(con *console.Console) *cobra.Command {
	var petname string
	var accept bool
	cmd := &cobra.Command{
		Use:   "trust [DEVICE [--as NAME] [--accept] | DEVICE/NAME]",
		Short: "Save a device as a contact, or list your contacts",
		Long: `DEVICE is a device ID, a contact, or in a terminal a name that p2pshare lan
lists. A new contact gets the device's own name, unless you pass --as.

Without an argument it lists your contacts, the names for which you chose a
file, and what you have blocked.

A contact's files are called CONTACT/NAME. For a plain NAME, they rank above the
files of strangers.

With --accept, the files that the contact sends are saved without asking.
--accept=false takes that back.

With DEVICE/NAME it decides that NAME alone means the file of that device,
whatever others publish.

Your contacts are in the file trust.txt in the data directory. You can edit it.`,
		Example: `  p2pshare trust ann           # save the device ann as a contact
  p2pshare trust ann --accept  # also accept its files without asking
  p2pshare trust               # list your contacts
  p2pshare trust 12D3KooW… --as ann
  p2pshare trust ann/report.pdf`,
		Args: func(cmd *cobra.Command, args []string) error {
			err := console.ExpectArgs("at most one DEVICE or DEVICE/NAME", 0, 1)(cmd, args)
			if len(args) == 2 { // the user forgot --as
				return console.WithHint(err, "p2pshare trust DEVICE --as "+fault.QuoteForShell(args[1]), fault.Usage)
			}
			return err
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			named, setsAccept := cmd.Flags().Changed("as"), cmd.Flags().Changed("accept")
			if len(args) == 0 {
				if named {
					return console.UsageError(cmd, "--as needs a DEVICE")
				} else if setsAccept {
					return console.UsageError(cmd, "--accept needs a DEVICE")
				}
				return connect.RunCommand(con, cmd, connect.NeedHome, func(ctx context.Context, use *connect.Session) error {
					return listTrust(ctx, con, use)
				})
			}
			who, name, hasName := strings.Cut(args[0], "/")
			req := control.NamesRequest{Who: who, Petname: petname, Name: name}
			if setsAccept {
				req.Accept = &accept
			}
			switch {
			case hasName && (named || setsAccept):
				return console.UsageError(cmd, "--as and --accept go with a DEVICE, not with DEVICE/NAME")
			case hasName && name == "":
				return console.UsageError(cmd, "DEVICE/NAME needs a name after the slash")
			case named && petname == "":
				return console.UsageError(cmd, "--as needs a name")
			}
			return changeTrust(con, cmd, "trust", req)
		},
	}
	cmd.Flags().StringVar(&petname, "as", "", "save the device as the contact `NAME`")
	cmd.Flags().BoolVar(&accept, "accept", false, "accept what the contact sends without asking")
	return cmd
}

// UntrustCommand returns the command p2pshare untrust.
func UntrustCommand(con *console.Console) *cobra.Command {
	return &cobra.Command{
		Use:   "untrust DEVICE",
		Short: "Remove a contact",
		Long: `DEVICE is a device ID or a contact. Names for which you chose a file of this publisher
keep their meaning, until p2pshare forget NAME.`,
		Args: console.ExpectArgs("one DEVICE", 1, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return changeTrust(con, cmd, "untrust", control.NamesRequest{Who: args[0]})
		},
	}
}

// ForgetCommand returns the command p2pshare forget.
func ForgetCommand(con *console.Console) *cobra.Command {
	return &cobra.Command{
		Use:   "forget NAME",
		Short: "Forget which file was chosen for a name",
		Args:  console.ExpectArgs("one NAME", 1, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return changeTrust(con, cmd, "forget", control.NamesRequest{Name: args[0]})
		},
	}
}

// BlockCommand returns the command p2pshare block.
func BlockCommand(con *console.Console) *cobra.Command {
	return &cobra.Command{
		Use:   "block WHAT",
		Short: "Block a device, or a file",
		Long: `WHAT is a device, by its ID or its name as a contact, or a content ID. A blocked
device is not asked, not trusted and not served. Blocked content is neither
downloaded nor served. Transfers in progress end.

If you have chosen to accept all offers of the device, block cancels that
choice, and unblock does not restore it.`,
		Example: `  p2pshare block ann           # a device
  p2pshare block b3:9f3c21ab…  # a file, by its content ID
  p2pshare unblock ann         # remove the block`,
		Args: console.ExpectArgs("one WHAT", 1, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return changeTrust(con, cmd, "block", control.NamesRequest{What: args[0]})
		},
	}
}

// UnblockCommand returns the command p2pshare unblock.
func UnblockCommand(con *console.Console) *cobra.Command {
	return &cobra.Command{
		Use:   "unblock WHAT",
		Short: "Remove a block",
		Args:  console.ExpectArgs("one WHAT", 1, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return changeTrust(con, cmd, "unblock", control.NamesRequest{What: args[0]})
		},
	}
}

// changeTrust applies one change to the trust book and prints the result. It checks the arguments before it
// starts a peer.
func changeTrust(con *console.Console, cmd *cobra.Command, op string, req control.NamesRequest) error {
	s, err := config.Read(con, cmd)
	if err != nil {
		return err
	}
	for _, text := range []*string{&req.Who, &req.What} {
		*text, err = con.ExpandDevice(*text)
		if err != nil {
			return err
		}
	}
	trust := share.ReadTrust(s.Home)
	var device peer.ID
	switch op {
	case "trust", "untrust":
		device, err = trust.ParsePublisher(req.Who)
	case "block", "unblock":
		_, _, err = trust.ParseBlocked(req.What)
	}
	if err == nil && req.Petname != "" {
		_, err = share.ParsePetname(req.Petname)
	} else if err == nil && (req.Name != "" || op == "forget") {
		_, err = share.ParseName(req.Name)
	}
	if err != nil {
		return err
	}
	need := connect.NeedHome
	takesOwnName := op == "trust" && lacksContactName(req, trust.Petname(device) != "")
	if takesOwnName {
		need = connect.NeedStore // for the names of the groups
	}
	return connect.RunCommand(con, cmd, need, func(ctx context.Context, use *connect.Session) (err error) {
		if takesOwnName {
			req.Petname, err = chooseContactName(ctx, con, use, device, req.Accept != nil)
			if err != nil {
				return err
			}
		}
		done, err := use.ChangeNames(ctx, op, req)
		if err != nil {
			return err
		}
		printTrustChange(ctx, con, use, req, done)
		if req.Accept != nil && *req.Accept {
			return sending.AcceptWaitingOffers(ctx, con, use, device)
		}
		return nil
	})
}

func printTrustChange(ctx context.Context, con *console.Console, use *connect.Session, req control.NamesRequest, done *control.NamesChanged) {
	if con.JSON {
		con.EmitJSON(done)
		return
	}
	if req.Accept == nil || req.Petname != "" {
		con.PrintRows(trustChangeLine(done))
	}
	if req.Accept != nil {
		con.PrintRows(acceptChangeLine(con.Devices().PetnameOrName(done.Peer), *req.Accept))
	}
	if req.Petname != "" {
		con.NotePeerWords("p2pshare id on that device must show these words: %s", done.Peer)
	}
	if done.Op == "untrust" {
		noteSharesFor(ctx, con, use, done.Peer)
	}
	if done.Mixed != "" {
		con.PrintWarning("the name mixes %s letters, and may look like another", done.Mixed)
	}
	if done.Like != "" {
		con.PrintWarning("the name %s", human.LookalikeWarning(done.Like))
	}
}

// noteSharesFor tells the user that shares for a former contact stay open, because they are for its device ID.
func noteSharesFor(ctx context.Context, con *console.Console, use *connect.Session, former peer.ID) {
	count := 0
	for l, err := range use.Shares(ctx) {
		if err == nil && !l.Kept && slices.Contains(l.Scope.People(), former) {
			count++
		}
	}
	if count > 0 {
		con.PrintNote("that device can still download %s that you made for it; p2pshare block %s stops that", human.Plural(count, "share"), former)
	}
}

func acceptChangeLine(who string, accepts bool) string {
	if accepts {
		return "accepts   what " + who + " sends, without asking"
	}
	return "asks      before it accepts what " + who + " sends"
}

func trustChangeLine(d *control.NamesChanged) string {
	what := cmp.Or(d.Peer.String(), d.ID.String())
	switch d.Op {
	case "trust":
		if d.Kind == "petname" {
			return fmt.Sprintf("trusted   %s is %s", d.Peer, share.Escape(string(d.Petname)))
		}
		return fmt.Sprintf("trusted   %s means the file that %s publishes", share.Escape(string(d.Name)), d.Peer)
	case "untrust":
		return "untrusted " + what + " is not a contact any more"
	case "forget":
		return fmt.Sprintf("forgotten %s", share.Escape(string(d.Name)))
	case "block":
		return "blocked   " + what
	}
	return "unblocked " + what
}

func listTrust(ctx context.Context, con *console.Console, use *connect.Session) error {
	devices := con.Devices()
	columns := []human.Column{{Header: "KIND"}, {Header: "NAME"}, {Header: "DETAILS", IsProse: true}}
	return console.PrintListing(con, use.Names(ctx), "you have no contacts, choices or blocks", columns, func(e control.TrustEntry) (string, []string) {
		kind, name, details := describeTrustEntry(e, devices)
		line := strings.TrimRight(fmt.Sprintf("%-8s %s%s", kind, name, details), " ")
		return con.OutStyle().Rows(line), []string{kind, name, strings.TrimSpace(details)}
	})
}

// describeTrustEntry returns the three parts of a line. If there is a name, the details begin with two spaces.
func describeTrustEntry(e control.TrustEntry, devices human.Devices) (kind, name, details string) {
	since := e.Since.Local().Format(time.DateTime)
	if e.Since.IsZero() {
		since = "an unknown time"
	}
	warning := human.MixedScriptsWarning(string(e.Petname) + " " + string(e.Name))
	if e.Like != "" {
		warning += "  (warning: " + human.LookalikeWarning(e.Like) + ")"
	}
	warning = acceptTexts[e.Accept] + warning
	switch e.Kind {
	case "device":
		return e.Kind, devices.Name(e.Peer), warning
	case "petname":
		if devices.Brief {
			return "contact", share.Escape(string(e.Petname)), "  " + share.ShortPeer(e.Peer) + warning
		}
		return e.Kind, share.Escape(string(e.Petname)), fmt.Sprintf("  %s  since %s%s", e.Peer, since, warning)
	case "choice":
		means := "not downloaded yet"
		if !e.ID.IsZero() {
			means = e.ID.Short()
		}
		tier := ""
		if e.Tier != nil {
			tier = choiceText[min(max(*e.Tier, 0), len(choiceText)-1)]
		}
		return "name", share.Escape(string(e.Name)), fmt.Sprintf("  of %s, %s, %s, since %s%s", devices.Name(e.Peer), means, tier, since, warning)
	case "block":
		return e.Kind, cmp.Or(devices.Name(e.Peer), e.ID.String()), "  since " + since
	case "unread":
		return e.Kind, "", e.Problem + ": correct it in trust.txt"
	case "damaged":
		return e.Kind, share.Escape(e.Path), "  is an earlier trust.txt that could not be read: repair it and put it back, or delete it"
	}
	return share.Escape(e.Kind), "", ""
}

// choiceText describes how the file for a name was chosen. The index is the field Tier of the choice: the
// lower the number, the more this peer trusted the source.
var choiceText = []string{"chosen with p2pshare trust", "from a group", "from a contact", "from a stranger"}

var acceptTexts = map[string]string{
	control.AcceptChosen:    "  accepted without asking",
	control.AcceptBySetting: "  accepted without asking, by the setting inbox",
}
