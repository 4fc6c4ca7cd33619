package running

import (
	"context"
	"os"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/user/config"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
)

// BootstrapCommand returns the command p2pshare bootstrap.
func BootstrapCommand(con *console.Console) *cobra.Command {
	var closed, onlyLine bool
	cmd := &cobra.Command{
		Use:   "bootstrap",
		Short: "Run a public device through which others find each other",
		Long: `It prints which port to open, and the line to type on each device. It runs until
Ctrl-C or SIGTERM; p2pshare service install bootstrap starts it at each boot.
Without --closed, everybody who knows its address can use it.

It is a DHT server, and tests for others whether they can be reached. It also
relays files between devices that can't connect directly, 512 KiB a second
unless --relay says otherwise. It keeps the port of --listen for later starts.`,
		Example: `  p2pshare bootstrap --closed --listen 4001  # only for your devices
  p2pshare bootstrap --line                  # print the line again
  p2pshare bootstrap --relay 10M             # relay files faster`,
		Args: console.ExpectArgs("", 0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if !onlyLine {
				return runBootstrapPeer(con, cmd, closed)
			}
			home, err := config.FindHome(con, cmd)
			if err != nil {
				return err
			}
			return config.PrintLineOfBootstrapPeer(cmd.Context(), con, home)
		},
	}
	config.AddClosedFlag(cmd, &closed)
	cmd.Flags().BoolVar(&onlyLine, "line", false, "only print the line of the bootstrap peer that is running")
	config.AddDaemonAndRelayFlags(cmd)
	return cmd
}

func runBootstrapPeer(con *console.Console, cmd *cobra.Command, closed bool) (err error) {
	madeKey := false
	if closed {
		madeKey, err = config.CloseNetwork(con, cmd)
		if err != nil {
			return err
		}
	}
	return connect.RunWithRestarts(con, cmd, func(ctx context.Context, s *config.Settings, again bool) (bool, error) {
		return runDaemonUntilRestart(ctx, con, s, connect.NeedHelper, again, func(ready *control.Ready) {
			printBootstrapReady(con, s, ready, madeKey && !again)
		})
	})
}

// mayPrintKey reports whether the output may have the network key, which must not end up in a log. A terminal gets it. A
// script gets it only when the key is new, and a service of systemd never.
func mayPrintKey(con *console.Console, isNew bool) bool {
	isService := con.IO.Env("NOTIFY_SOCKET") != "" || con.IO.Env("SYSTEMD_EXEC_PID") == strconv.Itoa(os.Getpid())
	return console.IsTerminal(con.IO.Out) || (isNew && !isService)
}

func printBootstrapReady(con *console.Console, s *config.Settings, ready *control.Ready, isKeyNew bool) {
	if s.NoDHT {
		printReady(con, ready)
		con.PrintNote("with no_dht, devices can't find each other through this device")
		return
	}
	if !s.IsClosed() || mayPrintKey(con, isKeyNew) {
		ready.Join = config.JoinLine(s.JoinAddrs(ready.Addrs), s.NetworkKey)
	}
	printReady(con, ready)
	if isKeyNew {
		con.PrintInfo("for    devices with the network key, which is new; keep it secret")
	} else if s.IsClosed() {
		con.PrintInfo("for    devices with the network key; keep it secret")
	} else {
		con.PrintInfo("for    everybody who knows the address; --closed keeps strangers out")
	}
	if ready.Join == "" {
		con.PrintInfo("next   run p2pshare bootstrap --line; the line has the key, so it is not printed into a log")
	} else {
		config.PrintNextStep(con, ready.Addrs)
		con.PrintInfo("join   %s", ready.Join)
	}
	config.NoteIfAddrsPrivate(con, ready.Addrs)
}
