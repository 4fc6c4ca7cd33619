package cli

import (
	"cmp"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/internal/commands/following"
	"github.com/p2pshare/p2pshare/cli/internal/commands/grouping"
	"github.com/p2pshare/p2pshare/cli/internal/commands/help"
	"github.com/p2pshare/p2pshare/cli/internal/commands/running"
	"github.com/p2pshare/p2pshare/cli/internal/commands/sending"
	"github.com/p2pshare/p2pshare/cli/internal/commands/sharing"
	"github.com/p2pshare/p2pshare/cli/internal/commands/syncing"
	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/user/config"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/service"
	"github.com/p2pshare/p2pshare/share"
)

// commandRow is the name of a command, and the function that creates it.
type commandRow struct {
	name string
	make func(*console.Console) *cobra.Command
}

// commandTable returns all commands. A new command also needs an entry in commandGroups in package help, which
// determines the headings and the order of the help page.
func commandTable() []commandRow {
	return []commandRow{
		{"add", sharing.AddCommand},
		{"get", sharing.GetCommand},
		{"follow", following.FollowCommand},
		{"find", sharing.FindCommand},
		{"ls", sharing.LsCommand},
		{"rm", sharing.RmCommand},
		{"transfers", sharing.TransfersCommand},
		{"limits", sharing.LimitsCommand},
		{"serve-link", sharing.ServeLinkCommand},
		{"verify", sharing.VerifyCommand},
		{"gc", sharing.GCCommand},
		{"trust", sharing.TrustCommand},
		{"untrust", sharing.UntrustCommand},
		{"forget", sharing.ForgetCommand},
		{"block", sharing.BlockCommand},
		{"unblock", sharing.UnblockCommand},

		{"send", sending.SendCommand},
		{"receive", sending.ReceiveCommand},
		{"inbox", sending.InboxCommand},

		{"sync", syncing.Command},

		{"group", grouping.GroupCommand},
		{"pin", grouping.PinCommand},
		{"unpin", grouping.UnpinCommand},
		{"pins", grouping.PinsCommand},

		{"id", running.IDCommand},
		{"lan", running.LANCommand},
		{"peers", running.PeersCommand},
		{"status", running.StatusCommand},
		{"ui", running.UICommand},
		{"web", running.WebCommand},
		{"daemon", running.DaemonCommand},
		{"stop", running.StopCommand},
		{"uninstall", running.UninstallCommand},
		{"bootstrap", running.BootstrapCommand},
		{"doctor", running.DoctorCommand},
		{"repair", running.RepairCommand},

		{"config", func(con *console.Console) *cobra.Command { return config.Command(con, connect.AskAboutReachAfterJoin) }},
		{"service", func(con *console.Console) *cobra.Command { return service.Command(con, connect.NoteServicesWork) }},
		{"man", help.ManCommand},
		{"completion", help.CompletionCommand},
		{"__bash", newBashCommand},
		{"version", versionCommand},
	}
}

// newBashCommand returns the hidden command that completes a line for bash. To do so, it runs a second root command.
func newBashCommand(con *console.Console) *cobra.Command {
	return help.BashCommand(con, func() *cobra.Command { return newRootCommand(con) })
}

func isCommand(name string) bool {
	return slices.ContainsFunc(commandTable(), func(c commandRow) bool { return c.name == name })
}

// newRootCommand returns the root command with the subcommands that args may need, or with all of them if there are no
// args.
func newRootCommand(con *console.Console, args ...string) *cobra.Command {
	root := &cobra.Command{
		Use:   "p2pshare",
		Short: "Share files between devices, found by name and verified",
		Long: `p2pshare shares files and folders between devices. They are found by name or
content ID, fetched from whoever has them, and every byte is verified.`,
		Version: programVersion(),
		Args:    console.RejectUnknownSubcommand,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if con.Verbose > 0 { // -v without a command prints the version, as in other programs
				return versionCommand(con).RunE(cmd, nil)
			}
			return cmd.Help()
		},
		SilenceErrors:     true,
		SilenceUsage:      true,
		CompletionOptions: cobra.CompletionOptions{DisableDefaultCmd: true},
		PersistentPreRunE: func(cmd *cobra.Command, _ []string) error {
			con.SetUpLibp2pLogging()
			return cmp.Or(rejectEmptyTargetFlags(cmd), con.ExpandHomeInPathFlags(cmd))
		},
	}
	flags := root.PersistentFlags()
	flags.String("home", "", "data directory `DIR`, with this device's identity (P2PSHARE_HOME)")
	flags.BoolVar(&con.JSON, "json", false, "print JSON Lines on stdout, one object a line")
	flags.BoolVarP(&con.Quiet, "quiet", "q", false, "print only errors; with --json only final lines")
	flags.CountVarP(&con.Verbose, "verbose", "v", "show full IDs, and log to stderr; `(-vv)` logs more")
	flags.String("timeout", "", "give up after this `DURATION`, for example 90s or 5m")
	config.AddHiddenBoolFlags(root)
	root.SetFlagErrorFunc(console.ExplainFlagError)
	root.SetVersionTemplate("p2pshare {{.Version}}\n")

	one := findOnlyCommandNeeded(root, args)
	for _, c := range commandTable() {
		if one == "" || one == c.name {
			root.AddCommand(c.make(con))
		}
	}
	help.AddTo(con, root)
	if one == "" {
		help.AddCompletion(con, root)
	}
	if len(args) > 0 && args[0] == cobra.ShellCompRequestCmd {
		help.StripUsageBackquotes(root)
	}
	return root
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

// targetFlags lists the flags that restrict a command to one peer, group, path or key.
var targetFlags = []string{"from", "to", "at", "group", "path", "key"}

// rejectEmptyTargetFlags refuses an empty value for a flag of targetFlags. An unset shell variable produces an empty value,
// and the command would then apply to all peers instead of one.
func rejectEmptyTargetFlags(cmd *cobra.Command) error {
	for _, name := range targetFlags {
		if f := cmd.Flags().Lookup(name); f != nil && f.Changed && f.Value.String() == "" {
			return console.UsageError(cmd, "--%s is empty", name)
		}
	}
	return nil
}

// insertGetCommand inserts the command get if the only argument is a code that p2pshare send has printed, as in
// p2pshare 4821-guitar-river-lamp. If there is a command already, or a file with that name exists, the arguments
// stay unchanged.
func insertGetCommand(args []string) []string {
	isFlag := func(arg string) bool { return strings.HasPrefix(arg, "-") }
	begin := 0
	for begin < len(args) && isFlag(args[begin]) {
		if args[begin] == "--home" || args[begin] == "--timeout" { // skip its value
			begin++
		}
		begin++
	}
	begin = min(begin, len(args))
	words := args[begin:]
	if i := slices.IndexFunc(words, isFlag); i >= 0 {
		words = words[:i]
	}
	code := strings.Join(words, " ")
	if !console.IsTypedCode(words) || isCommand(words[0]) { // "get 4821-guitar-river-lamp" also looks like a code
		return args
	}
	if len(words) > 1 && slices.ContainsFunc(words[:len(words)-1], isCommand) && share.LooksLikeCode(words[len(words)-1]) {
		return args // the first word is the value of a flag, as in "--bootstrap ADDRESS get CODE"
	}
	if _, err := os.Lstat(code); err == nil {
		return args
	}
	return slices.Concat(args[:begin], []string{"get"}, args[begin:])
}
