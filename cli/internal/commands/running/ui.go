package running

import (
	"context"
	"net/netip"
	"net/url"

	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/doors"
	"github.com/p2pshare/p2pshare/cli/internal/user/config"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
)

// UICommand returns the command p2pshare ui.
func UICommand(con *console.Console) *cobra.Command {
	var f uiFlags
	cmd := &cobra.Command{
		Use:   "ui [--send PATH… | --open [LINK]]",
		Short: "Open the web interface in the browser",
		Long: `Share and download files, and watch transfers, in the browser. If no daemon runs, the
command runs p2pshare until Ctrl-C.

The printed address logs in one browser, once, within a minute. Files that you drop
on the web interface are copied into the folder for received files. Downloads
are also saved there, unless you choose another place.

--send and --open are for the menus of the desktop. They start a daemon in the
background if none runs. Nothing is sent or downloaded before you click.`,
		Example: `  p2pshare ui
  p2pshare ui --no-browser  # only print the address
  p2pshare ui --menus=on    # add p2pshare to the menus of the desktop
  p2pshare ui --send talk.mp4`,
		Args: f.checkArgs,
		RunE: func(cmd *cobra.Command, args []string) error { return f.run(con, cmd, args) },
	}
	cmd.Flags().BoolVar(&f.noBrowser, "no-browser", false, "only print the address")
	cmd.Flags().BoolVar(&f.send, "send", false, "open it with these files chosen for sending")
	cmd.Flags().BoolVar(&f.open, "open", false, "open it with the link filled in, if there is one")
	cmd.Flags().StringVar(&f.menus, "menus", "", "show p2pshare in the menus of the desktop: `on|off`")
	config.AddNetworkFlags(cmd)
	return cmd
}

type uiFlags struct {
	noBrowser, send, open bool
	menus                 string
}

func (f *uiFlags) checkArgs(cmd *cobra.Command, args []string) error {
	switch {
	case f.send && f.open, cmd.Flags().Changed("menus") && (f.send || f.open):
		return console.UsageError(cmd, "use only one of --send, --open and --menus")
	case f.send:
		return console.ExpectArgs("a PATH after --send", 1, -1)(cmd, args)
	case f.open:
		return console.ExpectArgs("one LINK", 0, 1)(cmd, args)
	}
	return console.ExpectArgs("", 0, 0)(cmd, args)
}

func (f *uiFlags) run(con *console.Console, cmd *cobra.Command, args []string) error {
	var req doors.DoorRequest
	switch {
	case cmd.Flags().Changed("menus"):
		return switchMenus(con, cmd, f.menus)
	case f.send:
		req.Paths = args
	case !f.open:
		return runUI(con, cmd, !f.noBrowser)
	case len(args) > 0:
		req.Link = args[0]
	}
	if f.noBrowser {
		return runDoor(con, cmd, req, false)
	}
	return alertWithoutTerminal(cmd.Context(), con, runDoor(con, cmd, req, true))
}

func runUI(con *console.Console, cmd *cobra.Command, browser bool) error {
	return connect.RunWithRestarts(con, cmd, func(ctx context.Context, s *config.Settings, again bool) (up bool, err error) {
		c := &connect.StayingCommand{
			Need:    connect.NeedSharing,
			Request: control.StayRequest{Activity: "running the web interface"},
			Begin: func(ctx context.Context, use *connect.Session) error {
				if again { // after a restart, the open web interface is still logged in
					return nil
				}
				return presentLoginURL(ctx, con, use, browser)
			},
			Watch: func(ctx context.Context, use *connect.Session, events <-chan api.Event) error {
				if use.Own != nil {
					defer attendDesktop(ctx, con, use)()
				}
				for e := range events { // ends with ctx
					if changed, ok := e.(*control.StateChanged); ok {
						connect.NoteStateChange(con, changed)
					}
				}
				return nil
			},
			Notice: func(ctx context.Context, use *connect.Session) error {
				if err := connect.NoteEarlierShares(ctx, con, use, nil); err != nil {
					return err
				}
				err := connect.PrintServingNotice(ctx, con, use)
				if use.Own != nil {
					noteTakenPort(con, use.Own)
				}
				return err
			},
		}
		err = connect.RunAndStay(ctx, con, s, c)
		return c.Noticed, err
	})
}

// presentLoginURL prints an address that logs in to the web interface, and opens it if browser is true.
func presentLoginURL(ctx context.Context, con *console.Console, use *connect.Session, browser bool) error {
	session, err := use.NewSession(ctx)
	if err != nil {
		return err
	}
	con.PrintResult(session, "%s", session.URL)
	if session.NetworkURL != "" {
		con.PrintInfo("%s on other devices of this network", session.NetworkURL)
	}
	opened := browser && con.OpenBrowser(ctx, session.URL)
	if browser && !opened {
		con.PrintNote("no browser could be started: open that address in one")
	}
	if port := loopbackUIPort(session); port != "" && !opened && !con.JSON {
		con.PrintNote("only this device can open that address; for others, set api = \"0.0.0.0:%s\" in config.toml and restart the daemon", port)
	}
	return nil
}

// loopbackUIPort returns the port of the web interface if only this machine can open it, otherwise "".
func loopbackUIPort(s *control.Session) string {
	u, err := url.Parse(s.URL)
	if err != nil || s.NetworkURL != "" {
		return ""
	}
	if addr, err := netip.ParseAddr(u.Hostname()); err != nil || !addr.IsLoopback() {
		return ""
	}
	return u.Port()
}
