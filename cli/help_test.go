package cli

import (
	"bytes"
	"errors"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/p2pshare/p2pshare/cli/internal/commands/sharing"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
)

// TestHelpListsEachCommandOnce parses the help as scripts do.
func TestHelpListsEachCommandOnce(t *testing.T) {
	root := newRootCommand(new(console.Console))
	root.InitDefaultHelpCmd() // Execute does this as well
	_, text, _ := strings.Cut(runCommand(t, "help"), "\nCommands:\n")
	text = regexp.MustCompile(`(?m)^\S`).Split(text, 2)[0] // the next heading
	listed := map[string]int{}
	for _, line := range regexp.MustCompile(`(?m)^  [a-z][a-z-]*`).FindAllString(text, -1) {
		listed[strings.TrimSpace(line)]++
	}
	for _, name := range append(console.SubcommandNames(root), "help") {
		if listed[name] != 1 {
			t.Errorf("%s is listed %d times", name, listed[name])
		}
		delete(listed, name)
	}
	if len(listed) > 0 {
		t.Errorf("there is no command %v", listed)
	}
}

func TestHelpListsEachSubcommandOfGroup(t *testing.T) {
	group, _, _ := newRootCommand(new(console.Console)).Find([]string{"group"})
	text := runCommand(t, "help", "group")
	for _, name := range console.SubcommandNames(group) {
		if n := strings.Count(text, "\n  "+name+" "); n != 1 {
			t.Errorf("%s is listed %d times", name, n)
		}
	}
}

func TestFirstScreenFitsASmallTerminal(t *testing.T) {
	text := runCommand(t)
	if lines := strings.Count(text, "\n"); lines > 23 { // the prompt takes one line
		t.Errorf("the first screen has %d lines, want 23 at most", lines)
	}
	if same := runCommand(t, "--help"); same != text {
		t.Errorf("--help prints %q, want the first screen", same)
	}
	for _, command := range []string{"send", "get", "add", "ls", "rm", "lan", "find", "ui", "help"} {
		if !strings.Contains(text, "p2pshare "+command+" ") {
			t.Errorf("the first screen does not show %s", command)
		}
	}
}

func TestHelpFitsEightyColumns(t *testing.T) {
	texts := map[string]string{"": runCommand(t), "help --all": runCommand(t, "help", "--all"), "help manual": runCommand(t, "help", "manual"),
		"help settings": runCommand(t, "help", "settings")}
	for _, cmd := range listVisibleCommands() {
		texts["help of "+cmd.CommandPath()] = runCommandOn(t, "help", cmd)
		texts[cmd.CommandPath()+" --help"] = runShortHelp(t, cmd)
	}
	for what, text := range texts {
		for line := range strings.Lines(text) {
			line = strings.TrimSuffix(line, "\n")
			if utf8.RuneCountInString(line) > human.ScreenColumns {
				t.Errorf("%s: more than %d columns: %s", what, human.ScreenColumns, line)
			}
		}
	}
}

func TestShortHelpFitsAScreenAndLeadsToTheFullHelp(t *testing.T) {
	const linesMax, examplesMax = 30, 3
	for _, cmd := range listVisibleCommands() {
		text := runShortHelp(t, cmd)
		if lines := strings.Count(text, "\n"); lines > linesMax {
			t.Errorf("%d lines, want at most %d; shorten the first paragraph, or edit commonFlags:\n%s", lines, linesMax, text)
		}
		if examples := countExamples(text); examples > examplesMax {
			t.Errorf("%d examples, want at most %d:\n%s", examples, examplesMax, text)
		}
		pointer := ": p2pshare help " + strings.Join(commandWords(cmd), " ") + "\n"
		if !strings.HasPrefix(text, cmd.Short) || !strings.HasSuffix(text, pointer) {
			t.Errorf("want the purpose first, and %q last:\n%s", pointer, text)
		}
	}
}

func TestEverydayCommandsHaveExamples(t *testing.T) {
	for want, commands := range map[int][]string{
		3: {"send", "receive", "add", "get", "ls", "rm", "find", "lan", "sync", "pin", "pins", "trust", "block",
			"group", "group create", "group invite", "group join", "group leave",
			"ui", "daemon", "status", "transfers", "config", "doctor", "bootstrap"},
		2: {"group status"},
		1: {"stop", "uninstall"},
	} {
		for _, command := range commands {
			text := runCommand(t, strings.Fields(command+" --help")...)
			if got := countExamples(text); got != want {
				t.Errorf("%s --help has %d examples, want %d", command, got, want)
			}
		}
	}
}

func countExamples(help string) int {
	_, rest, _ := strings.Cut(help, "\nExamples:")
	examples, _, _ := strings.Cut(rest, "\n\n")
	return strings.Count(examples, "\n")
}

func TestShortHelpHasOnlyCommonFlags(t *testing.T) {
	for command, common := range map[string]string{"add": "--watch", "get": "--max-down", "send": "--max-up"} {
		text := runCommand(t, command, "--help")
		for name, want := range map[string]bool{common: true, "--internet": true, "--no-lan": false, "--json": false} {
			if got := strings.Contains(text, "  "+name+" "); got != want {
				t.Errorf("%s --help lists %s: %v, want %v", command, name, got, want)
			}
		}
	}
	if settings := runCommand(t, "help", "settings"); !strings.Contains(settings, "  --relay-daily SIZE") || !strings.Contains(settings, "  --log-file FILE") {
		t.Errorf("help settings lacks settings:\n%s", settings)
	}
}

func TestShortHelpTeachesOneWay(t *testing.T) {
	secondWays := []string{"serve-link", "p2pshare inbox", "p2pshare limits", "p2pshare peers", "--ipfs", "--copies"}
	for _, cmd := range listVisibleCommands() {
		text := runShortHelp(t, cmd)
		for _, way := range secondWays {
			isOwnHelp := strings.Contains(cmd.CommandPath(), way)
			if strings.Contains(text, way) && !isOwnHelp {
				t.Errorf("%s --help mentions %s", cmd.CommandPath(), way)
			}
		}
	}
}

func TestFullHelpManPageAndCompletionHaveEverything(t *testing.T) {
	flagRow := regexp.MustCompile(`(?m)^(?:\.B)? {0,6}(?:-\w, )?--([a-z-]+)`)
	roffToText := strings.NewReplacer(`\-`, "-", `\(aq`, "'", `\(ti`, "~", `\e`, `\`, `\&`, "", "\n.PP\n", "\n")
	for _, cmd := range listVisibleCommands() {
		texts := map[string]string{
			"help": runCommandOn(t, "help", cmd),
			"man":  roffToText.Replace(runCommandOn(t, "man", cmd)),
		}
		for where, text := range texts {
			if !containsWords(text, cmd.Long) || !containsWords(text, cmd.Example) {
				t.Errorf("%s lacks a part of the description or an example:\n%s", where, text)
			}
		}
		texts["completion"] = runCommandOn(t, cobra.ShellCompRequestCmd, cmd, "--")
		cmd.LocalFlags() // adds the flags of its parents
		for where, text := range texts {
			listed := map[string]bool{}
			for _, row := range flagRow.FindAllStringSubmatch(text, -1) {
				listed[row[1]] = true
			}
			cmd.Flags().VisitAll(func(f *pflag.Flag) {
				if !f.Hidden && !listed[f.Name] {
					t.Errorf("%s of %s lacks --%s", where, cmd.CommandPath(), f.Name)
				}
			})
		}
	}
}

func TestExamplesParse(t *testing.T) {
	for _, cmd := range listVisibleCommands() {
		for example := range strings.Lines(cmd.Example) {
			if err := parseExample(example); err != nil {
				t.Errorf("%s: %v", strings.TrimSpace(example), err)
			}
		}
	}
	for _, wrong := range []string{"send a", "p2pshare sned a", "p2pshare send a --too b", "p2pshare send a --expire soon", "p2pshare pin # a"} {
		if parseExample(wrong) == nil {
			t.Errorf("%s is accepted", wrong)
		}
	}
}

var (
	exampleCall = regexp.MustCompile(`p2pshare ((?:'[^']*'|[^|>#)])*)`) // up to a comment or an operator of the shell
	exampleWord = regexp.MustCompile(`'[^']*'|\S+`)
)

// parseExample checks the command, the flags and the number of arguments in a line for a shell. It does not run the command.
func parseExample(line string) error {
	call := exampleCall.FindStringSubmatch(line)
	if call == nil {
		return errors.New("the line does not call p2pshare")
	}
	var args []string
	for _, word := range exampleWord.FindAllString(call[1], -1) {
		args = append(args, strings.Trim(word, "'"))
	}
	root := newRootCommand(new(console.Console))
	root.InitDefaultHelpCmd()
	cmd, rest, err := root.Find(sharing.RewriteExcludedWords(root, args))
	if err != nil {
		return err
	}
	if err := cmd.ParseFlags(rest); err != nil {
		return err
	}
	return cmd.ValidateArgs(cmd.Flags().Args())
}

// listVisibleCommands returns all commands and subcommands that help lists.
func listVisibleCommands() (all []*cobra.Command) {
	root := newRootCommand(new(console.Console))
	root.InitDefaultHelpCmd()
	visitCommands(root, func(cmd *cobra.Command) {
		if cmd.HasParent() && !cmd.Hidden {
			all = append(all, cmd)
		}
	})
	return all
}

func runShortHelp(t *testing.T, cmd *cobra.Command) string {
	t.Helper()
	return runCommand(t, append(commandWords(cmd), "--help")...)
}

// runCommandOn runs a command such as man, whose arguments are the words of topic.
func runCommandOn(t *testing.T, command string, topic *cobra.Command, more ...string) string {
	t.Helper()
	return runCommand(t, slices.Concat([]string{command}, commandWords(topic), more)...)
}

// commandWords returns the words that a user types for a command, without the program's name.
func commandWords(cmd *cobra.Command) []string { return strings.Fields(cmd.CommandPath())[1:] }

// visitCommands calls fn for a command and for all commands below it.
func visitCommands(cmd *cobra.Command, fn func(*cobra.Command)) {
	fn(cmd)
	for _, sub := range cmd.Commands() {
		visitCommands(sub, fn)
	}
}

func TestCompletionDescriptionsHaveNoMarkup(t *testing.T) {
	for _, command := range []string{"get", "group create", "serve-link"} {
		var out bytes.Buffer
		args := append([]string{cobra.ShellCompRequestCmd}, append(strings.Fields(command), "--")...)
		Run(t.Context(), args, IO{Out: &out, Err: new(bytes.Buffer), Env: func(string) string { return "" }})
		if text := out.String(); !strings.Contains(text, "DIR") || strings.Contains(text, "`") {
			t.Errorf("flags of %s are described with marks, or not at all:\n%s", command, text)
		}
	}
}
