package running

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/config"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/service"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/retry"
	"github.com/spf13/cobra"
)

// stopMax is how long stop waits for the daemon, unless --timeout is set.
const stopMax = time.Minute

// stopResult is the output of stop --json.
type stopResult struct {
	Event string `json:"event"` // stopped or not_running
	PID   int    `json:"pid,omitempty"`
}

// StopCommand returns the command p2pshare stop.
func StopCommand(con *console.Console) *cobra.Command {
	return &cobra.Command{
		Use:   "stop",
		Short: "End the daemon, or p2pshare ui",
		Long: `It returns when the daemon has stopped, or at once if none is running. Your shares,
synced folders and groups continue when a daemon runs again.

A command such as add or send ends with Ctrl-C in its own terminal.`,
		Example: "  p2pshare stop",
		Args: func(cmd *cobra.Command, args []string) error {
			return console.WithHint(console.ExpectArgs("", 0, 0)(cmd, args),
				"p2pshare rm NAME stops sharing a file\np2pshare sync --stop DIR stops syncing a folder", fault.Usage)
		},
		RunE: func(cmd *cobra.Command, _ []string) error {
			home, err := config.FindHome(con, cmd)
			if err != nil {
				return err
			}
			timeout := stopMax
			if s, err := config.Read(con, cmd); err == nil {
				if s.IsSet("timeout") {
					timeout = s.Timeout
				}
			} else if cmd.Flags().Changed("timeout") { // otherwise, a mistake in config.toml must not keep the daemon running
				return err
			}
			ctx, cancel := connect.WithTimeout(cmd.Context(), timeout)
			defer cancel()
			return stopDaemon(ctx, con, home)
		},
	}
}

var stopRetry = retry.Plan{Min: 5 * time.Millisecond, Max: 100 * time.Millisecond}

func stopDaemon(ctx context.Context, con *console.Console, home string) error {
	for range retry.Attempts(ctx, stopRetry) { // a peer that is starting has the lock, but does not answer yet
		client, err := con.Connect(ctx, home)
		if err == nil {
			defer client.Close()
			return quitAndWait(ctx, con, client, home)
		}
		if !errors.Is(err, api.ErrNoPeer) && ctx.Err() == nil {
			return err
		}
		if findLock(home) == nil {
			con.PrintResult(stopResult{Event: "not_running"}, "no daemon is running for %s", con.TildePath(home))
			if service.IsSystemUnitActive() {
				con.PrintNote("the system's service has another data directory; sudo systemctl stop p2pshare ends it")
			}
			return nil
		}
	}
	return explainNotStopped(ctx, home)
}

func quitAndWait(ctx context.Context, con *console.Console, client *control.Client, home string) error {
	hello := client.Hello()
	uninstall := service.FindUninstallCommand(hello.PID)
	switch err := client.Quit(ctx); {
	case err == nil || connect.IsDaemonStopped(err):
	case hello.Temporary && fault.Of(err).Key != fault.KeyCommandRuns:
		return fault.Errorf(fault.Refused, "no daemon is running, but a command is still %s (process %d)", cmp.Or(hello.Activity, "working"), hello.PID).
			WithHint("press Ctrl-C in the terminal of that command")
	default:
		return err
	}
	for range retry.Attempts(ctx, stopRetry) {
		if lock := findLock(home); lock != nil && (lock.PID == hello.PID || lock.PID == 0) {
			continue
		}
		what := "the daemon"
		if hello.Temporary {
			what = "the web interface"
		}
		con.PrintResult(stopResult{"stopped", hello.PID}, "stopped  %s (process %d)", what, hello.PID)
		if uninstall != "" {
			con.PrintNote("it is a service, which systemd may start again with the device; %s removes it", uninstall)
		}
		return nil
	}
	return explainNotStopped(ctx, home)
}

func explainNotStopped(ctx context.Context, home string) error {
	if lock := findLock(home); lock != nil {
		return fault.Errorf(fault.Timeout, "process %d has not stopped in time", lock.PID).WithHint("run p2pshare stop again, or end that process")
	}
	return ctx.Err()
}

// findLock returns which process has the data directory open, or nil. It does not create the directory.
func findLock(home string) *node.HomeLockedError {
	if _, err := os.Stat(filepath.Join(home, "lock")); err != nil {
		return nil
	}
	open, err := node.OpenHome(home)
	if err == nil {
		open.Close()
	}
	lock, _ := errors.AsType[*node.HomeLockedError](err)
	return lock
}
