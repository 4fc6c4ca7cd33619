// Package cli implements the command line: commands, settings, output, and the peer that runs in the
// command's process. The work is done by the packages coord, share and node, which also know the protocols.
//
// # The path of a command
//
// Run builds the command line (this file). The file of a command reads its flags and arguments, config.go
// reads the settings, and session.go connects to the running daemon, or starts a peer for the duration of the
// command (peer.go). In both cases the command uses the peer through package control, shows progress
// (progress.go), and prints results (output.go). Errors become a line, a hint and an exit code (errors.go and
// package fault).
package cli

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"
	"unicode/utf8"

	golog "github.com/ipfs/go-log/v2"
	"github.com/libp2p/go-libp2p/gologshim"
	"github.com/p2pshare/p2pshare/cli/control"
	"github.com/p2pshare/p2pshare/cli/control/api"
	"github.com/p2pshare/p2pshare/cli/fault"
	"github.com/p2pshare/p2pshare/share"
	"github.com/spf13/cobra"
)

// IO holds the streams and the environment of a command.
type IO struct {
	In       io.Reader
	Out, Err io.Writer
	// Env returns the value of an environment variable, or "" if it is not set.
	Env func(string) string
}

// Main runs p2pshare with the process's arguments and streams, and returns its exit code. The first signal of
// terminationSignals stops the command gracefully; the second kills the process.
func Main() int {
	ctx, stop := signal.NotifyContext(context.Background(), terminationSignals()...)
	defer stop()
	context.AfterFunc(ctx, func() {
		signal.Ignore(syscall.SIGHUP) // a closed terminal may cause two SIGHUPs, and the second one would kill the process
		stop()
	})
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

// runDoubleClicked opens the web interface for a user who has double-clicked the program in Explorer. The peer runs until
// the user closes the window.
func runDoubleClicked(ctx context.Context, std IO) int {
	fmt.Fprintln(std.Out, "p2pshare opens in your browser. It runs until you close this window.")
	code := Run(ctx, []string{"ui"}, std)
	if code != int(fault.Done) {
		keepWindowOpen()
	}
	return code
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
	args = insertGetCommand(args)
	a := &app{io: o, out: bufio.NewWriter(o.Out)}
	root := a.rootCommand(args...)
	// Parsing the flags may fail, but --json must apply to that error as well.
	a.json = slices.Contains(args, "--json")
	root.SetArgs(append([]string{}, rewriteExcludedWords(root, args)...)) // for nil, cobra would take those of the process
	root.SetIn(o.In)
	root.SetOut(a.out)
	root.SetErr(o.Err)
	err := checkArgsAreUTF8(args)
	if err == nil {
		err = root.ExecuteContext(ctx)
	}
	if ctx.Err() != nil && err != nil {
		err = asInterrupted(err)
	}
	if err != nil {
		a.reportError(err)
	}
	if err := a.out.Flush(); err != nil && a.code == fault.Done {
		a.reportError(err)
	}
	return int(a.code)
}

// app is the state of one command.
type app struct {
	io  IO
	out *bufio.Writer // results; write errors are checked once, at the end

	warned bool // the user was already told which settings the running peer ignores
	noted  int  // rows of a terminal that the notes take

	ipfsObstacle error // why the running peer must not join the IPFS network for this command; see findIPFSObstacle

	lastAdded   control.Added // the share that add has printed last
	unannounced int           // number of added shares that are still being announced

	more bool // another result follows immediately, so out need not be flushed

	json    bool
	quiet   bool
	verbose int
	log     *slog.Logger // set if a daemon has the setting log_file or log_level; nil: see the method ownLogger

	code fault.Code // exit code, from the first reported error

	remedies []string // see printRemedies
}

// rootCommand returns the root command with the subcommands that args may need, or with all of them if there are no
// args.
func (a *app) rootCommand(args ...string) *cobra.Command {
	root := &cobra.Command{
		Use:   "p2pshare",
		Short: "Share files between peers, found by name and verified",
		Long: `p2pshare shares files and directories between peers. They are found by name or
content ID, fetched from whoever has them, and every byte is verified.`,
		Version: programVersion(),
		Args:    rejectUnknownSubcommand,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if a.verbose > 0 { // -v without a command prints the version, as in other programs
				return a.versionCommand().RunE(cmd, nil)
			}
			return cmd.Help()
		},
		SilenceErrors:     true,
		SilenceUsage:      true,
		CompletionOptions: cobra.CompletionOptions{DisableDefaultCmd: true},
		PersistentPreRunE: func(cmd *cobra.Command, _ []string) error {
			a.setUpLibp2pLogging()
			return cmp.Or(rejectEmptyTargetFlags(cmd), a.expandHomeInPathFlags(cmd))
		},
	}
	flags := root.PersistentFlags()
	flags.String("home", "", "data directory `DIR`, with this peer's identity (P2PSHARE_HOME)")
	flags.BoolVar(&a.json, "json", false, "print JSON Lines on stdout, one object a line")
	flags.BoolVarP(&a.quiet, "quiet", "q", false, "print only errors; with --json only final lines")
	flags.CountVarP(&a.verbose, "verbose", "v", "log to stderr, with `(-vv)` in more detail")
	flags.String("timeout", "", "give up after this `DURATION`, for example 90s or 5m")
	addHiddenBoolFlags(root)
	root.SetFlagErrorFunc(flagError)
	root.SetVersionTemplate("p2pshare {{.Version}}\n")

	one := findOnlyCommandNeeded(root, args)
	for _, c := range commandTable() {
		if one == "" || one == c.name {
			root.AddCommand(c.make(a))
		}
	}
	a.addHelp(root)
	if one == "" {
		a.registerArgumentCompletion(root)
	}
	if len(args) > 0 && args[0] == cobra.ShellCompRequestCmd {
		eachCommand(root, stripUsageBackquotes)
	}
	return root
}

// checkArgsAreUTF8 refuses arguments that are not valid UTF-8, because share names must be UTF-8, and paths are sent
// to the daemon as JSON.
func checkArgsAreUTF8(args []string) error {
	for _, arg := range args {
		if !utf8.ValidString(arg) {
			return usageError("the argument \"%s\" is not valid UTF-8", share.Escape(arg))
		}
	}
	return nil
}

// targetFlags lists the flags that restrict a command to one peer, group, path or key.
var targetFlags = []string{"from", "to", "at", "group", "path", "key"}

// rejectEmptyTargetFlags refuses an empty value for a flag of targetFlags. An unset shell variable produces an empty value,
// and the command would then apply to all peers instead of one.
func rejectEmptyTargetFlags(cmd *cobra.Command) error {
	for _, name := range targetFlags {
		if f := cmd.Flags().Lookup(name); f != nil && f.Changed && f.Value.String() == "" {
			return commandUsageError(cmd, "--%s is empty", name)
		}
	}
	return nil
}

// setUpLibp2pLogging discards the log messages of libp2p and its libraries, unless -v is set.
func (a *app) setUpLibp2pLogging() {
	level, handler := golog.LevelFatal, slog.Handler(slog.DiscardHandler)
	if a.verbose > 0 {
		level, handler = golog.LevelError, newLogger(a.io.Err, slog.LevelWarn).Handler()
	}
	golog.SetupLogging(golog.Config{Stderr: a.verbose > 0, Level: level, Format: golog.PlaintextOutput})
	gologshim.SetDefaultHandler(handler)
}

// ownLogger returns the logger for our own packages. It discards everything unless the user sets -v, log_file or
// log_level.
func (a *app) ownLogger() *slog.Logger {
	switch {
	case a.log != nil:
	case a.verbose == 0:
		a.log = slog.New(slog.DiscardHandler)
	default:
		a.log = newLogger(a.io.Err, a.logLevel())
	}
	return a.log
}

// logLevel returns the log level that the flag -v selects. The setting log_level overrides it.
func (a *app) logLevel() slog.Level {
	if a.verbose > 1 {
		return slog.LevelDebug
	}
	return slog.LevelInfo
}

func withOptionalTimeout(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	if d == 0 {
		return context.WithCancel(ctx)
	}
	return api.WithUserTimeout(ctx, d)
}

type commandRow struct {
	name string
	make func(*app) *cobra.Command
}

// commandTable returns all commands. A new command also needs an entry in commandGroups in help.go, which
// determines the headings and the order of the help page.
func commandTable() []commandRow {
	return []commandRow{
		{"add", (*app).addCommand},
		{"get", (*app).getCommand},
		{"send", (*app).sendCommand},
		{"receive", (*app).receiveCommand},
		{"inbox", (*app).inboxCommand},
		{"follow", (*app).followCommand},
		{"sync", (*app).syncCommand},
		{"find", (*app).findCommand},
		{"ls", (*app).lsCommand},
		{"rm", (*app).rmCommand},
		{"transfers", (*app).transfersCommand},
		{"limits", (*app).limitsCommand},
		{"serve-link", (*app).serveLinkCommand},
		{"verify", (*app).verifyCommand},
		{"gc", (*app).gcCommand},
		{"id", (*app).idCommand},
		{"lan", (*app).lanCommand},
		{"group", (*app).groupCommand},
		{"pin", (*app).pinCommand},
		{"unpin", (*app).unpinCommand},
		{"pins", (*app).pinsCommand},
		{"trust", (*app).trustCommand},
		{"untrust", (*app).untrustCommand},
		{"forget", (*app).forgetCommand},
		{"block", (*app).blockCommand},
		{"unblock", (*app).unblockCommand},
		{"peers", (*app).peersCommand},
		{"status", (*app).statusCommand},
		{"ui", (*app).uiCommand},
		{"web", (*app).webCommand},
		{"daemon", (*app).daemonCommand},
		{"bootstrap", (*app).bootstrapCommand},
		{"doctor", (*app).doctorCommand},
		{"repair", (*app).repairCommand},
		{"config", (*app).configCommand},
		{"completion", (*app).completionCommand},
		{"__bash", (*app).bashCompleteCommand},
		{"man", (*app).manCommand},
		{"service", (*app).serviceCommand},
		{"version", (*app).versionCommand},
	}
}

func isCommand(name string) bool {
	return slices.ContainsFunc(commandTable(), func(c commandRow) bool { return c.name == name })
}

// findOnlyCommandNeeded returns the name of the command in args. Run then creates only this command, because creating all of
// them with their flags takes longer than many commands run. The result "" means that Run must create all commands: to list
// them, to suggest one for a misspelt name, or for man. The result is also "" if the command is preceded by anything other
// than global flags in their long form, such as --json or --home DIR.
func findOnlyCommandNeeded(root *cobra.Command, args []string) string {
	for i := 0; i < len(args); i++ {
		flag, ok := strings.CutPrefix(args[i], "--")
		if !ok {
			if args[i] != "man" && isCommand(args[i]) {
				return args[i]
			}
			return ""
		}
		f := root.PersistentFlags().Lookup(flag)
		if f == nil {
			return ""
		}
		if f.NoOptDefVal == "" {
			i++ // skip the flag's value
		}
	}
	return ""
}
