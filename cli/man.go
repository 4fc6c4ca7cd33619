package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/p2pshare/p2pshare/cli/fault"
	"github.com/p2pshare/p2pshare/cli/manual"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

func (a *app) manCommand() *cobra.Command {
	var dir string
	cmd := &cobra.Command{
		Use:   "man [COMMAND [SUBCOMMAND]]",
		Short: "Print the manual page of a command, or write all of them",
		Long: `The pages are for man(1). With --dir it writes the pages of all commands into an
existing directory, for example share/man/man1.`,
		Example: "  p2pshare man get | man -l -\n  p2pshare man --dir ~/.local/share/man/man1",
		Args:    expectArgs("[COMMAND [SUBCOMMAND]]", 0, 2),
		RunE: func(cmd *cobra.Command, args []string) error {
			if dir != "" && len(args) > 0 {
				return commandUsageError(cmd, "--dir writes the pages of all commands")
			}
			if dir != "" {
				return a.writeManPages(cmd.Root(), dir)
			}
			topic, rest, _ := cmd.Root().Find(args) // its only error is about the words in rest
			if len(rest) > 0 {
				return rejectUnknownSubcommand(topic, rest)
			}
			_, err := a.out.WriteString(manPage(topic))
			return err
		},
	}
	cmd.Flags().StringVar(&dir, "dir", "", "write the pages of all commands into `DIR`")
	return cmd
}

func manName(cmd *cobra.Command) string { return strings.ReplaceAll(cmd.CommandPath(), " ", "-") }

func (a *app) writeManPages(root *cobra.Command, dir string) error {
	for _, cmd := range documentedCommands(root) {
		path := filepath.Join(dir, manName(cmd)+".1")
		if err := os.WriteFile(path, []byte(manPage(cmd)), 0o644); err != nil {
			return err
		}
		a.printInfo("%s", path)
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
		for _, sub := range visibleSubcommands(cmd) {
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

// shells lists the path of each shell's completion script below a prefix such as /usr/local.
// PowerShell loads no scripts automatically, so the user's profile must do it.
var shells = []struct{ name, path string }{
	{"bash", "share/bash-completion/completions/p2pshare"},
	{"zsh", "share/zsh/site-functions/_p2pshare"},
	{"fish", "share/fish/vendor_completions.d/p2pshare.fish"},
	{"powershell", "share/powershell/p2pshare.ps1"},
}

// Packaged returns the files that a package of this version contains in addition to the
// program: manual pages, completion scripts and systemd units. The keys of the map are
// paths below a prefix such as /usr/local.
func Packaged(version string) (map[string]string, error) {
	root := (&app{}).rootCommand()
	root.Version = version
	files := map[string]string{}
	for _, cmd := range documentedCommands(root) {
		files["share/man/man1/"+manName(cmd)+".1"] = manPage(cmd)
	}
	for _, shell := range shells {
		var b strings.Builder
		if err := writeCompletion(&b, root, shell.name); err != nil {
			return nil, err
		}
		files[shell.path] = b.String()
	}
	for path, v := range map[string]service{
		"lib/systemd/user/" + unitName:   {packaged: true},
		"lib/systemd/system/" + unitName: {packaged: true, system: true, home: systemHome, settings: []string{"P2PSHARE_FOLDER=" + systemFolder}},
	} {
		unit, err := v.unitText("p2pshare") // systemd finds the program in PATH
		if err != nil {
			return nil, err
		}
		files[path] = unit
	}
	return files, nil
}

func documentedCommands(cmd *cobra.Command) []*cobra.Command {
	all := []*cobra.Command{cmd}
	for _, sub := range visibleSubcommands(cmd) {
		all = append(all, documentedCommands(sub)...)
	}
	return all
}
