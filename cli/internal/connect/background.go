package connect

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"github.com/gofrs/flock"
	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/config"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/share"
	"github.com/spf13/cobra"
)

const (
	daemonLogName  = "daemon.log"    // in the data directory, unless the setting log_file names another file
	daemonStartMax = 2 * time.Minute // without --timeout
	startPoll      = 50 * time.Millisecond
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
	if isPeerRunning(ctx, con, s.Home) || !con.Confirm(ctx, why+" It also serves what you have added.\nStart it in the background?") {
		return ctx.Err()
	}
	log := "P2PSHARE_LOG_FILE=" + cmp.Or(s.LogFile, filepath.Join(s.Home, daemonLogName))
	if err := EnsureDaemon(ctx, s, []string{log}, func(h api.Hello) bool { return !h.Temporary }); err != nil {
		return err
	}
	con.PrintNote("it runs until p2pshare stop or a shutdown; to start it with the computer, see p2pshare help running")
	return RunWithDaemon(con, cmd, func(ctx context.Context, client *control.Client) error {
		NoteDaemonsWork(ctx, con, s, client)
		return nil
	})
}

// NoteServicesWork is NoteDaemonsWork for a service. It prints nothing for one with another data directory than the command's,
// because that has none of this user's shares.
func NoteServicesWork(con *console.Console, cmd *cobra.Command, home string) {
	s, err := config.Read(con, cmd)
	if err != nil || s.Home != home {
		return
	}
	client, err := con.Connect(cmd.Context(), home)
	if err != nil {
		return
	}
	defer client.Close()
	NoteDaemonsWork(cmd.Context(), con, s, client)
}

func isPeerRunning(ctx context.Context, con *console.Console, home string) bool {
	client, err := con.Connect(ctx, home)
	if err == nil {
		client.Close()
	}
	return !errors.Is(err, api.ErrNoPeer)
}

// EnsureDaemon starts a daemon in the background, unless a suitable peer is running. The daemon gets the variables, and
// the command's own flags and variables, which take precedence.
func EnsureDaemon(ctx context.Context, s *config.Settings, variables []string, suits func(api.Hello) bool) error {
	ctx, cancel := WithTimeout(ctx, cmp.Or(s.Timeout, daemonStartMax))
	defer cancel()
	isRunning := func() bool {
		client, err := control.Connect(ctx, s.Home)
		if err != nil { // the daemon reports what is wrong with the data directory
			return false
		}
		defer client.Close()
		return suits(client.Hello())
	}
	if isRunning() {
		return nil
	}
	if err := share.CheckMounted(s.Home, s.Home); err != nil {
		return err
	}
	if err := os.MkdirAll(s.Home, 0o700); err != nil {
		return err
	}
	lock := flock.New(filepath.Join(s.Home, "start.lock")) // of many calls at once, only one starts a daemon
	defer lock.Close()
	for !isRunning() {
		if locked, err := lock.TryLock(); err != nil {
			return err
		} else if locked && !isRunning() {
			return startDaemon(ctx, s, variables, isRunning)
		}
		select {
		case <-time.After(startPoll):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}

func startDaemon(ctx context.Context, s *config.Settings, variables []string, isRunning func() bool) error {
	program, err := os.Executable()
	if err != nil {
		return err
	}
	own, err := s.OverridesWithoutSecrets() // secrets have no flags, so they are in the environment
	if err != nil {
		return err
	}
	var events, stderr bytes.Buffer
	daemon := exec.Command(program, "--home", s.Home, "daemon", "--json")
	daemon.Env = slices.Concat(variables, os.Environ(), own)
	daemon.Dir = s.Home // a file manager starts programs in the folder that it shows, whose disk must stay free to eject
	daemon.Stdout, daemon.Stderr = &events, &stderr
	daemon.SysProcAttr = detachedProcess()
	if err := daemon.Start(); err != nil {
		return err
	}
	ended := make(chan error, 1)
	go func() { ended <- daemon.Wait() }() // normally this process ends first
	for !isRunning() {
		select {
		case <-time.After(startPoll):
		case <-ctx.Done():
			return errors.Join(context.Cause(ctx), daemon.Process.Kill())
		case <-ended:
			if isRunning() { // a daemon from elsewhere was faster
				return nil
			}
			return explainFailedStart(events.Bytes(), cmp.Or(stderr.String(), daemon.ProcessState.String()))
		}
	}
	return nil
}

// explainFailedStart returns the error among the events of a daemon that has ended. After a crash there are only its last words.
func explainFailedStart(events []byte, lastWords string) error {
	cause := &fault.Error{Message: fault.OneLine(lastWords)}
	for line := range bytes.Lines(events) {
		event, _ := api.DecodeEvent(line, cause) // a crash may cut a line
		if e, isError := event.(*fault.Error); isError {
			cause = e
		}
	}
	return fault.Errorf(fault.Failed, "the daemon did not start: %s", cause.Message).
		WithHint("%s", cmp.Or(cause.Hint, "run p2pshare daemon in a terminal"))
}
