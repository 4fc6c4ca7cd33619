package cli

import (
	"bytes"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/p2pshare/p2pshare/cli/internal/console"
	"github.com/p2pshare/p2pshare/cli/internal/human"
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
	visitCommands(newRootCommand(new(console.Console)), func(cmd *cobra.Command) {
		if cmd.HasParent() && !cmd.Hidden {
			words := commandWords(cmd) // help takes two of them at most, so a third one precedes it, as in "group help plan leave"
			texts[cmd.CommandPath()] = runCommand(t, slices.Insert(words, max(0, len(words)-2), "help")...)
		}
	})
	for what, text := range texts {
		for line := range strings.Lines(text) {
			if line = strings.TrimSuffix(line, "\n"); utf8.RuneCountInString(line) > human.ScreenColumns {
				t.Errorf("%s: more than %d columns: %s", what, human.ScreenColumns, line)
			}
		}
	}
}

// COMMAND --help must show only the command's own flags, and help COMMAND all flags.
func TestShortHelpOmitsSettings(t *testing.T) {
	for _, command := range []string{"add", "get", "send"} {
		short, whole := runCommand(t, command, "--help"), runCommand(t, "help", command)
		if flags := strings.Count(short, "  --"); flags > 18 {
			t.Errorf("%s --help shows %d flags", command, flags)
		}
		for _, f := range []string{"  --max-up RATE", "  --no-lan ", "  --json "} {
			if strings.Contains(short, f) || !strings.Contains(whole, f) {
				t.Errorf("%s: %q is in the short help, or not in the whole one", command, f)
			}
		}
		if !strings.Contains(short, "p2pshare help settings") || !strings.Contains(short, "  --internet ") {
			t.Errorf("%s --help has neither --internet nor the way to the other settings:\n%s", command, short)
		}
	}
	if settings := runCommand(t, "help", "settings"); !strings.Contains(settings, "  --relay-daily SIZE") || !strings.Contains(settings, "  --log-file FILE") {
		t.Errorf("help settings lacks settings:\n%s", settings)
	}
}

func TestFlagsOfEarlierProgramsAreAccepted(t *testing.T) {
	list, err := os.ReadFile("testdata/flags.txt")
	if err != nil {
		t.Fatal(err)
	}
	root := newRootCommand(new(console.Console))
	root.InitDefaultHelpCmd()
	checked := 0
	for line := range strings.Lines(string(list)) {
		path, flags, ok := strings.Cut(line, ":")
		if !ok || strings.HasPrefix(line, "#") {
			continue
		}
		cmd, rest, err := root.Find(strings.Fields(path)[1:])
		if err != nil || len(rest) > 0 {
			t.Errorf("there is no command %s", path)
			continue
		}
		cmd.InitDefaultHelpFlag()
		cmd.InitDefaultVersionFlag()
		cmd.LocalFlags() // adds the flags of its parents
		for _, text := range strings.Fields(flags) {
			name, value := strings.CutSuffix(text, "=")
			var f *pflag.Flag
			if long, ok := strings.CutPrefix(name, "--"); ok {
				f = cmd.Flag(long)
			} else {
				f = cmd.Flags().ShorthandLookup(name[1:])
			}
			if f == nil || (f.NoOptDefVal == "") != value {
				t.Errorf("%s does not take %s as before", path, text)
			}
			checked++
		}
	}
	if checked < 400 {
		t.Errorf("%d flags were checked, want at least 400", checked)
	}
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
