package running

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/doors"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/config"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/desktop"
	"github.com/p2pshare/p2pshare/cli/internal/user/service"
	"github.com/p2pshare/p2pshare/share"
)

// runDoor implements ui --send and ui --open.
func runDoor(con *console.Console, cmd *cobra.Command, req doors.DoorRequest, browser bool) error {
	ctx := cmd.Context()
	s, err := config.Read(con, cmd)
	if err != nil {
		return err
	}
	var leftOut error
	req.Paths, leftOut = selectSendable(req.Paths)
	if leftOut != nil && len(req.Paths) == 0 {
		return leftOut
	}
	if err := req.Check(); err != nil { // bad input starts no daemon
		return err
	}
	variables, err := service.FindMenus(con.IO.Env, s.Home).DaemonVariables()
	if err != nil {
		return err
	}
	if err := connect.EnsureDaemon(ctx, s, variables, func(h api.Hello) bool { return h.Service >= api.ServiceServing }); err != nil {
		return err
	}
	return connect.RunInBackground(ctx, con, s, func(client *control.Client) error {
		if console.IsTerminal(con.IO.Err) { // a desktop would only log the notes, and the web interface lists the shares
			connect.NoteDaemonsWork(ctx, con, s, client)
		}
		door, err := requestDoor(ctx, client, req)
		switch {
		case err != nil:
			return err
		case !browser:
			con.PrintResult(door, "%s", door.URL)
		case !door.Joined && !con.OpenBrowser(ctx, door.URL): // it prints nothing, because a desktop logs the output of its programs
			return fault.Errorf(fault.Failed, "no browser could be started").WithHint("with --no-browser, p2pshare ui prints the address")
		}
		return leftOut
	})
}

// selectSendable returns the absolute paths of the files that can be sent, and an error that names the first of the others.
func selectSendable(paths []string) (good []string, leftOut error) {
	for _, path := range paths {
		abs, err := console.AbsolutePath(path)
		if err == nil {
			err = doors.DoorRequest{Paths: []string{abs}}.Check()
		}
		leftOut = cmp.Or(leftOut, err)
		if err == nil {
			good = append(good, abs)
		}
	}
	if leftOut != nil && len(good) > 0 {
		leftOut = fault.Errorf(fault.Partial, "left out %d of %d files: %s", len(paths)-len(good), len(paths), fault.Of(leftOut).Message)
	}
	return good, leftOut
}

func requestDoor(ctx context.Context, client *control.Client, req doors.DoorRequest) (*doors.DoorOpened, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	return api.Call[*doors.DoorOpened](ctx, client.Client, "POST", doors.PathOpen, req)
}

// alertWithoutTerminal shows the error of a command on the desktop if the user may not see stderr. It returns err.
func alertWithoutTerminal(ctx context.Context, con *console.Console, err error) error {
	if err != nil && !con.JSON && !console.IsTerminal(con.IO.Err) {
		e := fault.Of(err)
		desktop.Alert(ctx, con.IO.Env, strings.TrimSpace(e.Message+"\n"+e.Hint)) // if that fails, stderr still has the error
	}
	return err
}

// switchMenus implements ui --menus.
func switchMenus(con *console.Console, cmd *cobra.Command, position string) error {
	event := map[string]string{"on": "installed", "off": "removed"}[position]
	if event == "" {
		return console.UsageError(cmd, "--menus is on or off, not %q", position)
	}
	s, err := config.Read(con, cmd)
	if err != nil {
		return err
	}
	paths, err := service.FindMenus(con.IO.Env, s.Home).Switch(s, position == "on")
	for _, path := range paths {
		con.PrintResult(map[string]string{"event": event, "path": path}, "%s  %s", event, share.Escape(path))
	}
	if err == nil && len(paths) == 0 {
		con.PrintNote("the menus have no entries for this data directory")
	}
	return err
}
