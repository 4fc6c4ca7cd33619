// Package cli is the command line of p2pshare. It has the table of commands, and runs one of them. The work is done by the
// packages coord, share and node, which also know the protocols.
//
// The work happens below internal, on five floors. Each imports only those below it, and its package comment says where to begin:
//
//	commands  one package for each product
//	connect   the running peer, or one that is started for the command
//	user      the person's terminal, settings, desktop and services
//	control   the API of the running peer
//	fault     errors with their remedies and exit codes
//
// # The path of a command
//
// [Run] creates a console, and looks up the command in commands.go. The command checks its arguments, and calls config.Read
// for the settings. connect.Run then connects it to the running daemon, or starts a peer in this process. In both cases
// the command sends its requests through package control, and prints progress and results on the console. Run turns the
// command's error into a line, a hint and an exit code.
package cli

import (
	"context"
	"errors"
	"maps"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/internal/commands/help"
	"github.com/p2pshare/p2pshare/cli/internal/commands/sharing"
	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/service"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/share"
)

// IO holds the streams and the environment of a command. It has these fields:
//
//	In       io.Reader
//	Out, Err io.Writer
//	Env      func(string) string // returns the value of an environment variable, or "" if it is not set
//	Machine  node.Machine        // a simulated computer for tests; nil: the real one
type IO = console.IO

// Main runs p2pshare with the process's arguments and streams, and returns its exit code. The first signal of
// terminationSignals stops the command gracefully; the second kills the process.
func Main() int {
	ctx, stop := cancelOnSignal()
	defer stop()
	service.TuneGarbageCollection()
	useTermuxNameServers()
	enableANSIEscapes(os.Stdout)
	enableANSIEscapes(os.Stderr)
	cobra.MousetrapHelpText = "" // runDoubleClicked replaces it on Windows
	std := IO{In: os.Stdin, Out: os.Stdout, Err: os.Stderr, Env: os.Getenv}
	if len(os.Args) < 2 && isDoubleClicked() {
		return runDoubleClicked(ctx, std)
	}
	return Run(ctx, os.Args[1:], std)
}

// runDoubleClicked opens the web interface for a user who has double-clicked the program in Explorer. The daemon runs in the
// background, with a tray icon.
func runDoubleClicked(ctx context.Context, std IO) int {
	code := Run(ctx, []string{"ui", "--open"}, std)
	if code != int(fault.Done) && console.IsTerminal(std.Err) {
		keepWindowOpen()
	}
	return code
}

// cancelOnSignal returns a context that ends with the first of terminationSignals. Its cause is connect.ErrTerminated unless that
// was Ctrl-C.
func cancelOnSignal() (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(context.Background())
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, terminationSignals()...)

	go func() {
		select {
		case first := <-signals:
			if first != os.Interrupt {
				cancel(connect.ErrTerminated)
			}
		case <-ctx.Done():
		}
		signal.Ignore(syscall.SIGHUP) // a closed terminal may cause two SIGHUPs, and the second one would kill the process
		signal.Stop(signals)
		cancel(nil)
	}()
	return ctx, func() { cancel(nil) }
}

// terminationSignals returns the signals that end a command. Under nohup, SIGHUP is ignored.
func terminationSignals() []os.Signal {
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) {
		signals = append(signals, syscall.SIGHUP)
	}
	return signals
}

// Run runs one command and returns its exit code. If ctx ends first, it returns the exit code of an
// interrupt. Run changes the process-wide logging of libp2p, so it is not safe for concurrent use.
func Run(ctx context.Context, args []string, o IO) int {
	ctx = api.WithCommandClock(ctx)
	args = insertGetCommand(args)
	con := console.New(o)
	root := newRootCommand(con, args...)
	con.Version = root.Version
	// Parsing the flags may fail, but --json must apply to that error as well.
	con.JSON = slices.Contains(args, "--json")
	root.SetArgs(append([]string{}, sharing.RewriteExcludedWords(root, args)...)) // for nil, cobra would take those of the process
	root.SetIn(o.In)
	root.SetOut(con.Out)
	root.SetErr(o.Err)
	err := checkArgsAreUTF8(args)
	if err == nil {
		err = api.JudgeDeadline(ctx, root.ExecuteContext(ctx))
	}
	if ctx.Err() != nil && err != nil {
		err = asInterrupted(err)
	}
	if err != nil {
		con.ReportError(err)
	}
	if err := con.Out.Flush(); err != nil && con.ExitCode == fault.Done {
		con.ReportError(err)
	}
	return int(con.ExitCode)
}

// checkArgsAreUTF8 refuses arguments that are not valid UTF-8, because share names must be UTF-8, and paths are sent
// to the daemon as JSON.
func checkArgsAreUTF8(args []string) error {
	if i := slices.Index(args, "--"); i > 0 && args[i-1] == "--send" && slices.Contains(args[:i], "ui") {
		args = args[:i] // a file manager has no terminal, so the command itself reports such files, and goes on with the others
	}
	for _, arg := range args {
		if !utf8.ValidString(arg) {
			return console.GeneralUsageError("the argument \"%s\" is not valid UTF-8", share.Escape(arg))
		}
	}
	return nil
}

// asInterrupted converts the error that a command returned after Ctrl-C. An error with the code Failed or Timeout, or
// that of a deadline, becomes "interrupted". Other errors stay, because they tell the user more.
func asInterrupted(err error) error {
	e := fault.Of(err)
	if errors.Is(err, coord.ErrUnsure) && e.Code == fault.Interrupted {
		return e
	}
	if e.Code == fault.Failed || e.Code == fault.Timeout || e.IsDeadline() {
		return fault.Errorf(fault.Interrupted, "interrupted")
	}
	return e
}

// Packaged returns the files that a package of this version contains in addition to the
// program: manual pages, completion scripts, systemd units and menu entries. The keys of the map are
// paths below a prefix such as /usr/local.
func Packaged(version string) (map[string]string, error) {
	root := newRootCommand(new(console.Console))
	root.Version = version
	files, err := help.PackagedFiles(root)
	if err != nil {
		return nil, err
	}
	units, err := service.PackagedUnits()
	maps.Copy(files, units)
	maps.Copy(files, service.PackagedEntries())
	return files, err
}
