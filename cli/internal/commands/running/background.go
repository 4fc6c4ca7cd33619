package running

import (
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/user/config"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
)

// runDaemonInBackground implements daemon --background.
func runDaemonInBackground(con *console.Console, cmd *cobra.Command) error {
	s, err := config.Read(con, cmd)
	if err != nil {
		return err
	}
	if err := connect.EnsureDaemon(cmd.Context(), s, nil, func(h api.Hello) bool { return !h.Temporary }); err != nil {
		return err
	}
	return connect.RunInBackground(cmd.Context(), con, s, func(client *control.Client) error {
		con.PrintNote("the daemon runs as process %d; p2pshare stop ends it", client.Hello().PID)
		connect.NoteDaemonsWork(cmd.Context(), con, s, client)
		return nil
	})
}

// outliveStderr keeps a daemon running after the reader of its notes has ended, as the caller of connect.EnsureDaemon does.
func outliveStderr() { signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) }
