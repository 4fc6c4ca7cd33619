package help

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/manual"
)

// ManCommand returns the command p2pshare man.
func ManCommand(con *console.Console) *cobra.Command {
	var dir string
	cmd := &cobra.Command{
		Use:   "man [COMMAND [SUBCOMMAND]]",
		Short: "Print the manual page of a command, or write all of them",
		Long: `The pages are for man(1). With --dir it writes the pages of all commands into an
existing folder, for example share/man/man1.`,
		Example: "  p2pshare man get | man -l -\n  p2pshare man --dir ~/.local/share/man/man1",
		Args:    console.ExpectArgs("[COMMAND [SUBCOMMAND]]", 0, commandWordsMax),
		RunE: func(cmd *cobra.Command, args []string) error {
			if dir != "" && len(args) > 0 {
				return console.UsageError(cmd, "--dir writes the pages of all commands")
			}
			if dir != "" {
				return writeManPages(con, cmd.Root(), dir)
			}
			topic, rest, _ := cmd.Root().Find(args) // its only error is about the words in rest
			if len(rest) > 0 {
				return console.RejectUnknownSubcommand(topic, rest)
			}
			_, err := con.Out.WriteString(manPage(topic))
			return err
		},
	}
	cmd.Flags().StringVar(&dir, "dir", "", "write the pages of all commands into `DIR`")
	return cmd
}

func manName(cmd *cobra.Command) string { return strings.ReplaceAll(cmd.CommandPath(), " ", "-") }

func writeManPages(con *console.Console, root *cobra.Command, dir string) error {
	dir = console.CleanPath(dir)
	for _, cmd := range documentedCommands(root) {
		path := filepath.Join(dir, manName(cmd)+".1")
		if err := os.WriteFile(path, []byte(manPage(cmd)), 0o644); err != nil {
			return err
		}
		con.PrintInfo("%s", path)
	}
	return nil
}

// manPage returns the manual page of a command, written in the man macros of roff (man(7)).
func manPage(cmd *cobra.Command) string {
	cmd.InitDefaultHelpFlag()
	var b strings.Builder
	fmt.Fprintf(&b, ".TH %s 1 \"\" \"p2pshare %s\" \"p2pshare\"\n", quoteRoffWord(strings.ToUpper(manName(cmd))), escapeRoff(cmd.Root().Version))
	fmt.Fprintf(&b, ".SH NAME\n%s \\- %s\n", escapeRoff(manName(cmd)), escapeRoff(cmd.Short))
	use := cmd.UseLine()
	if !cmd.HasParent() {
		use = "p2pshare COMMAND [ARGUMENT…] [flags]"
	}
	fmt.Fprintf(&b, ".SH SYNOPSIS\n.nf\n%s\n.fi\n", escapeRoff(use))
	if text := cmd.Long; text != "" {
		fmt.Fprintf(&b, ".SH DESCRIPTION\n%s\n", strings.ReplaceAll(escapeRoff(text), "\n\n", "\n.PP\n"))
	}
	if text := manual.Details(commandName(cmd)); text != "" {
		fmt.Fprintf(&b, ".SH DETAILS\n%s\n", strings.ReplaceAll(escapeRoff(text), "\n\n", "\n.PP\n"))
	}
	if cmd.HasExample() {
		fmt.Fprintf(&b, ".SH EXAMPLES\n.nf\n%s\n.fi\n", escapeRoff(cmd.Example))
	}
	if cmd.HasAvailableSubCommands() {
		b.WriteString(".SH COMMANDS\n")
		for _, sub := range console.VisibleSubcommands(cmd) {
			fmt.Fprintf(&b, ".TP\n.B %s\n%s\n", quoteRoffWord(sub.Name()), escapeRoff(sub.Short))
		}
	}
	writeRoffFlags(&b, "OPTIONS", cmd.NonInheritedFlags())
	writeRoffFlags(&b, "GLOBAL OPTIONS", cmd.InheritedFlags())
	b.WriteString(".SH EXIT STATUS\n")
	for _, c := range fault.Codes {
		fmt.Fprintf(&b, ".TP\n.B %d\n%s\n", c.Code, escapeRoff(c.Meaning))
	}
	b.WriteString(".SH SEE ALSO\n")
	if cmd.HasParent() {
		fmt.Fprintf(&b, ".BR %s (1)\n", quoteRoffWord(manName(cmd.Parent())))
	} else {
		fmt.Fprintf(&b, "%s\n", escapeRoff("p2pshare help COMMAND, and p2pshare man COMMAND."))
	}
	return b.String()
}

func writeRoffFlags(b *strings.Builder, title string, flags *pflag.FlagSet) {
	if !flags.HasAvailableFlags() {
		return
	}
	fmt.Fprintf(b, ".SH %s\n", title)
	flags.VisitAll(func(f *pflag.Flag) {
		if f.Hidden {
			return
		}
		kind, usage := pflag.UnquoteUsage(f)
		name := "--" + f.Name
		if f.Shorthand != "" {
			name = "-" + f.Shorthand + ", " + name
		}
		if kind != "" {
			name += " " + kind
		}
		fmt.Fprintf(b, ".TP\n.B %s\n%s\n", escapeRoff(name), escapeRoff(usage))
	})
}

// escapeRoff escapes text, which may have several lines.
func escapeRoff(text string) string {
	text = strings.NewReplacer(`\`, `\e`, "-", `\-`, "'", `\(aq`, "`", `\(ga`, "^", `\(ha`, "~", `\(ti`).Replace(strings.TrimRight(text, "\n"))
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		if strings.HasPrefix(line, ".") {
			lines[i] = `\&` + line
		}
	}
	return strings.Join(lines, "\n")
}

func quoteRoffWord(text string) string {
	return `"` + strings.ReplaceAll(escapeRoff(text), `"`, `\(dq`) + `"`
}

func documentedCommands(cmd *cobra.Command) []*cobra.Command {
	all := []*cobra.Command{cmd}
	for _, sub := range console.VisibleSubcommands(cmd) {
		all = append(all, documentedCommands(sub)...)
	}
	return all
}
