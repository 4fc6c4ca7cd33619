package connect

import (
	"cmp"
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/control"
	"github.com/p2pshare/p2pshare/cli/control/api"
	"github.com/p2pshare/p2pshare/cli/fault"
	"github.com/p2pshare/p2pshare/cli/internal/config"
	"github.com/p2pshare/p2pshare/cli/internal/console"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/retry"
	"github.com/p2pshare/p2pshare/share"
)

const (
	daemonLogName  = "daemon.log" // in the data directory, unless the setting log_file names another file
	daemonStartMax = time.Minute
)

// OfferDaemon asks a person whether to start a daemon in the background, if no peer is running. why is a sentence that says
// what needs the daemon. It returns nil also if the user declines, or can't be asked.
func OfferDaemon(con *console.Console, cmd *cobra.Command, why string) error {
	if !con.IsInteractive() {
		return nil
	}
	s, err := config.Read(con, cmd)
	if err != nil {
		return err
	}
	ctx := cmd.Context()
	if isPeerRunning(ctx, s.Home) || !con.Confirm(ctx, why+" It also serves what you have added.\nStart it in the background?") {
		return ctx.Err()
	}
	if err := startDaemon(ctx, s); err != nil {
		return err
	}
	con.PrintNote("it runs until p2pshare stop or a shutdown; to start it with the computer, see p2pshare help running")
	return RunWithDaemon(con, cmd, func(ctx context.Context, client *control.Client) error {
		return NoteEarlierShares(ctx, con, &Session{Client: client, Settings: s}, nil)
	})
}

func isPeerRunning(ctx context.Context, home string) bool {
	client, err := control.Connect(ctx, home)
	if err == nil {
		client.Close()
	}
	return !errors.Is(err, api.ErrNoPeer)
}

// startDaemon starts a process that outlives this one and its terminal, and waits until it answers.
func startDaemon(ctx context.Context, s *config.Settings) error {
	program, err := os.Executable()
	if err := cmp.Or(err, share.CheckMounted(s.Home, s.Home)); err != nil {
		return err
	}
	home, err := node.OpenHome(s.Home) // creates the directory for the log
	if err != nil {
		return err
	}
	home.Close()
	log := cmp.Or(s.LogFile, filepath.Join(s.Home, daemonLogName))
	daemon := exec.Command(program, "daemon", "--home", s.Home, "--log-file", log)
	daemon.SysProcAttr = detachedProcess()
	if err := daemon.Start(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, daemonStartMax)
	defer cancel()
	go func() { // ends with the daemon, or with this process
		daemon.Wait()
		cancel()
	}()
	for range retry.Attempts(ctx, homeRetry) {
		if isPeerRunning(ctx, s.Home) && ctx.Err() == nil {
			return nil
		}
	}
	daemon.Process.Kill() // it may have ended already
	return fault.Errorf(fault.Failed, "the daemon did not start").WithHint("p2pshare daemon shows why")
}
