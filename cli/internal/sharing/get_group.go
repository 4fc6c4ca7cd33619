package sharing

import (
	"context"
	"net/url"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/cli/fault"
	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/console"
	"github.com/p2pshare/p2pshare/cli/internal/human"
	"github.com/p2pshare/p2pshare/coord/sealed"
	"github.com/p2pshare/p2pshare/share"
	"github.com/spf13/cobra"
)

// cutWholeGroup returns the name in @GROUP. @GROUP/ lacks its NAME, as in a script with an empty variable.
func cutWholeGroup(text string) (group string, ok bool) {
	group, ok = strings.CutPrefix(text, "@")
	return group, ok && group != "" && !strings.Contains(group, "/")
}

// getWholeGroup downloads each pin of a group into one folder. A pin that fails stops no other.
func getWholeGroup(con *console.Console, cmd *cobra.Command, group string, f getFlags) error {
	for _, name := range []string{"path", "include", "from", "mirror", "serve"} {
		if cmd.Flags().Changed(name) {
			return console.UsageError(cmd, "--%s needs one name of the group, as in @GROUP/NAME", name)
		}
	}
	if f.output == console.ToStdout {
		return console.UsageError(cmd, "-o - needs one name of the group, as in @GROUP/NAME")
	}
	all, err := listPinRequests(con, cmd, group)
	if err != nil {
		return err
	}
	_, err = getEach(con, cmd, all, f, "pin")
	return err
}

// listPinRequests returns an argument of get for each pin of a group that this device can open.
func listPinRequests(con *console.Console, cmd *cobra.Command, group string) (all []string, err error) {
	if err := connect.OfferDaemon(con, cmd, "A group needs a running daemon."); err != nil {
		return nil, err
	}
	unopened, isUnconfirmed := 0, false
	err = connect.RunCommand(con, cmd, connect.NeedNetwork, func(ctx context.Context, use *connect.Session) error {
		all, unopened = nil, 0
		for p, err := range use.Pins(ctx, url.Values{"group": {group}}) {
			switch {
			case err != nil:
				return err
			case p.Sealed != nil:
				all = append(all, "@"+group+"/"+string(p.Sealed.Name))
			case sealed.IsSealed(p.Name):
				unopened++
			case p.Name == "":
				all = append(all, p.ID.String())
			default:
				all = append(all, "@"+group+"/"+p.Name)
			}
			isUnconfirmed = isUnconfirmed || p.Stale || p.Cut
		}
		return nil
	})
	if isUnconfirmed {
		con.PrintNote("warning: too few members are online to confirm the list, so newer pins may be missing")
	}
	if unopened > 0 {
		con.PrintNote("left out: %s that this device can't open now; with your recovery phrase, p2pshare group restore --sealed gets yours", human.Plural(unopened, "sealed pin"))
	}
	if err == nil && len(all) == 0 {
		err = fault.Errorf(fault.NotFound, "this device knows no pin of %q that it can open", share.Escape(group)).WithHint("p2pshare pins lists them")
	}
	slices.Sort(all)
	return slices.Compact(all), err
}
