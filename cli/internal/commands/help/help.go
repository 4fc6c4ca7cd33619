// Package help explains the commands: it has the commands help, man and completion, and answers a shell that completes
// a line. It takes the texts from the commands themselves and from package manual, and imports no other command.
//
// A new command needs an entry in commandGroups in this file. If it has many flags, it gets a row in command.go, and if the
// daemon can suggest its arguments, one in complete.go.
package help

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/config"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/cli/manual"
)

// AddTo adds the command help to root and to each command that has subcommands, and sets the output of --help.
func AddTo(con *console.Console, root *cobra.Command) {
	eachCommand(root, func(cmd *cobra.Command) { // list the flags in the order in which the code defines them, which is by subject
		cmd.Flags().SortFlags = false
		cmd.PersistentFlags().SortFlags = false
	})
	root.SetHelpFunc(func(cmd *cobra.Command, _ []string) {
		if cmd.HasParent() {
			writeShortHelp(cmd.OutOrStdout(), con, cmd)
			return
		}
		fmt.Fprint(cmd.OutOrStdout(), con.OutStyle().Commands(firstScreen))
	})
	for _, cmd := range root.Commands() {
		if cmd.HasSubCommands() {
			help := helpCommand(con)
			help.Hidden = true // lists show only the help command of root
			cmd.AddCommand(help)
		}
	}
	root.SetHelpCommand(helpCommand(con))
}

// helpCommand returns a subcommand "help". "p2pshare help" also shows pages of the manual.
func helpCommand(con *console.Console) *cobra.Command {
	var all bool
	cmd := &cobra.Command{
		Use:     "help [COMMAND [SUBCOMMAND] | [manual] PAGE]",
		Short:   "Show help for a command, or a page of the manual",
		Example: "  p2pshare help get\n  p2pshare help first-steps\n  p2pshare help manual daemon",
		Long: `Without arguments it lists the commands. p2pshare help manual lists the pages of
the manual, and p2pshare help settings the settings. If a page has the
name of a command, p2pshare help manual PAGE shows the page.`,
		Args: console.ExpectArgs("[COMMAND [SUBCOMMAND]]", 0, commandWordsMax),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 1 && !cmd.Parent().HasParent() {
				switch args[0] {
				case "manual":
					writeManualIndex(con.Out)
					return nil
				case "settings":
					writeSettingsHelp(con.Out)
					return nil
				}
				if page, ok := manual.Page(args[0]); ok && !isListedCommand(args[0]) {
					return showManualPage(con, page)
				}
			}
			if len(args) == 2 && args[0] == "manual" && !cmd.Parent().HasParent() {
				page, ok := manual.Page(args[1])
				if !ok {
					return fault.Errorf(fault.Usage, "the manual has no page %q", args[1]).WithHint("p2pshare help manual lists the pages")
				}
				return showManualPage(con, page)
			}
			topic, rest, _ := cmd.Parent().Find(args) // its only error is about the words in rest
			if len(rest) > 0 {
				return console.RejectUnknownSubcommand(topic, rest)
			}
			if topic.HasParent() {
				writeFullHelp(con.Out, con, topic)
			} else {
				writeCommandList(con.Out, con, topic, all)
			}
			return nil
		},
	}
	cmd.Flags().BoolVar(&all, "all", false, "list all commands, the pages of the manual, and the exit codes")
	return cmd
}

const helpColumns = 80

// commandWordsMax is the length of the longest commands, such as "group plan leave".
const commandWordsMax = 3

// firstScreen is the output of p2pshare without a command. It fits a terminal of 24 lines.
const firstScreen = `p2pshare sends files directly from one device to another: to one person, or
to everybody who looks for them.

  p2pshare send FILE…   send files to one person; prints a code
  p2pshare get CODE     download what was sent to you
  p2pshare add FILE…    share files with everybody, until Ctrl-C
  p2pshare get NAME     download a shared file by its name, link or ID
  p2pshare ls           list what you share
  p2pshare rm NAME      stop sharing a file
  p2pshare lan          show who is on the local network, and what they share
  p2pshare find WORD…   search for shared files by words of their names
  p2pshare sync DIR     keep a folder the same on several devices
  p2pshare group        join devices that keep copies of each other's files
  p2pshare pin FILE     let your group keep copies of a file
  p2pshare ui           do all this in the browser
  p2pshare bootstrap    let devices on different networks find each other

p2pshare help               more commands
p2pshare help first-steps   the first page of the manual
p2pshare help manual        all pages of the manual
p2pshare COMMAND --help     how to use a command
`

// commandGroup is a heading of the help with its commands. A terminal gets the rare ones only with --all.
type commandGroup struct{ title, commands, rare string }

// commandGroups lists the commands in the order of the help page: the four things that people do, and then the rest.
var commandGroups = []commandGroup{
	{"Send once", "send receive", "inbox serve-link web"},
	{"Share until you stop", "add get ls rm find lan", "follow"},
	{"Sync a folder", "sync", ""},
	{"Keep copies on several devices", "group pin pins", "unpin verify gc"},
	{"Choose whom you trust", "trust block", "untrust forget unblock"},
	{"Run p2pshare", "ui daemon stop status transfers config doctor bootstrap uninstall", "service repair limits peers id"},
	{"Get help", "", "help version completion man"},
}

// subcommandGroups orders the subcommands of the commands that have many. --help lists only the first group.
var subcommandGroups = map[string][]commandGroup{"group": {
	{"Every day", "create invite join status leave", ""},
	{"Members and settings", "members remove grant revoke set plan log", ""},
	{"Read a group without joining it", "link follow unfollow", ""},
	{"Repair", "backup verify restore recover", ""},
}}

// writeCommands lists the subcommands of parent. Scripts parse the list: a command is a line after "Commands:" that begins
// with two spaces and a lower-case letter.
func writeCommands(w io.Writer, con *console.Console, parent *cobra.Command, groups []commandGroup, withRare bool) {
	fmt.Fprintf(w, "\nCommands:")
	for _, group := range groups {
		names := strings.Fields(group.commands)
		if withRare {
			names = append(names, strings.Fields(group.rare)...)
		}
		if len(names) == 0 {
			continue
		}
		fmt.Fprintf(w, "\n")
		if group.title != "" {
			fmt.Fprintf(w, " %s\n", group.title)
		}
		for _, name := range names {
			if cmd, _, err := parent.Find([]string{name}); err == nil && cmd != parent {
				fmt.Fprintf(w, "  %s%*s %s\n", con.OutStyle().Bold(name), cmd.NamePadding()-len(name), "", cmd.Short)
			}
		}
	}
}

// isListedCommand reports whether commandGroups has a command of this name.
func isListedCommand(name string) bool {
	for _, group := range commandGroups {
		if slices.Contains(strings.Fields(group.commands+" "+group.rare), name) {
			return true
		}
	}
	return false
}

// commandName returns the words of a command without the program's name, such as "group recover".
func commandName(cmd *cobra.Command) string {
	return strings.TrimPrefix(cmd.CommandPath(), cmd.Root().Name()+" ")
}

// pageCommand returns the shortest command that shows a page of the manual. If a command has the name of the page,
// "help NAME" shows the help of that command.
func pageCommand(topic string) string {
	if isListedCommand(topic) {
		return "p2pshare help manual " + topic
	}
	return "p2pshare help " + topic
}

// reflowText wraps paragraphs at helpColumns. Paragraphs with an indented line stay unchanged.
func reflowText(text string) string {
	paragraphs := strings.Split(text, "\n\n")
	for i, p := range paragraphs {
		if !strings.HasPrefix(p, " ") && !strings.Contains(p, "\n ") {
			paragraphs[i] = strings.Join(human.Wrap(p, helpColumns), "\n")
		}
	}
	return strings.Join(paragraphs, "\n\n") + "\n"
}

// writeCommandList writes the help of the program. A pipe always gets all commands, because scripts look for them there.
func writeCommandList(w io.Writer, con *console.Console, root *cobra.Command, all bool) {
	isShort := con.IsBrief() && !all
	fmt.Fprint(w, "Usage:\n  p2pshare COMMAND [ARGUMENT…] [flags]\n")
	writeCommands(w, con, root, commandGroups, !isShort)
	root.InitDefaultHelpFlag()
	root.InitDefaultVersionFlag()
	if !isShort {
		writeFlags(w, "Global flags", append(listFlags(root.PersistentFlags()), root.Flags().Lookup("help"), root.Flags().Lookup("version")))
	}
	if !all {
		fmt.Fprint(w, con.OutStyle().Commands(`
More help:
  p2pshare help COMMAND   all about a command; COMMAND --help is shorter
  p2pshare help manual    the pages of the manual
  p2pshare help drive     shared files in a file manager or a player
  p2pshare help settings  the settings
  p2pshare help --all     all commands and global flags, and the exit codes
`))
		return
	}
	fmt.Fprintln(w)
	writeManualIndex(w)
	fmt.Fprint(w, "\nExit codes:\n")
	for _, c := range fault.Codes {
		fmt.Fprintf(w, "  %3d  %s\n", c.Code, c.Meaning)
	}
}

func writeManualIndex(w io.Writer) {
	fmt.Fprint(w, "Pages of the manual, shown by p2pshare help manual PAGE:\n")
	for _, part := range manual.Parts() {
		fmt.Fprintf(w, "\n %s\n", part.Title)
		for _, topic := range part.Topics {
			name := fmt.Sprintf("  %-20s ", topic)
			title := human.Wrap(manual.Title(topic), helpColumns-len(name))
			fmt.Fprintln(w, strings.Join(indentLines(title, name, strings.Repeat(" ", len(name))), "\n"))
		}
	}
}

func writeSettingsHelp(w io.Writer) {
	fmt.Fprint(w, `Every command that runs p2pshare takes these flags. While a daemon runs, the
commands use it, and its settings count.

To keep a setting, save it in config.toml, as in p2pshare config set max_up 10M.
p2pshare config prints the path of that file and all values, and
p2pshare config KEY explains a setting. A flag overrides the environment
(P2PSHARE_MAX_UP=10M), and that overrides config.toml.
`)
	cmd := &cobra.Command{}
	config.AddDaemonAndRelayFlags(cmd)
	cmd.Flags().SortFlags = false
	var daemon, relay, others []*pflag.Flag
	for _, f := range listFlags(cmd.Flags()) {
		switch key := strings.ReplaceAll(f.Name, "-", "_"); {
		case slices.Contains(config.DaemonKeys, key):
			daemon = append(daemon, f)
		case slices.Contains(config.RelayKeys, key):
			relay = append(relay, f)
		default:
			others = append(others, f)
		}
	}
	writeFlags(w, "Settings of every command", others)
	writeFlags(w, "Settings of a daemon", daemon)
	writeFlags(w, "Settings of a bootstrap peer", relay)
}

func writeFlags(w io.Writer, title string, flags []*pflag.Flag) {
	set := pflag.NewFlagSet("", pflag.ContinueOnError)
	set.SortFlags = false
	for _, f := range flags {
		shown := *f
		if f.Value.Type() == "bool" {
			shown.Value = struct{ pflag.Value }{f.Value} // without IsBoolFlag, pflag prints no "[=true|false]"
		}
		set.AddFlag(&shown)
	}
	if set.HasAvailableFlags() {
		fmt.Fprintf(w, "\n%s:\n%s", title, set.FlagUsagesWrapped(helpColumns))
	}
}

func listFlags(set *pflag.FlagSet) (flags []*pflag.Flag) {
	set.VisitAll(func(f *pflag.Flag) { flags = append(flags, f) })
	return flags
}

func eachCommand(cmd *cobra.Command, fn func(*cobra.Command)) {
	fn(cmd)
	for _, c := range cmd.Commands() {
		eachCommand(c, fn)
	}
}
