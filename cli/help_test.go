package cli

import (
	"bytes"
	"os"
	"regexp"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// TestHelpListsEachCommandOnce parses the help as scripts do.
func TestHelpListsEachCommandOnce(t *testing.T) {
	root := new(app).rootCommand()
	root.InitDefaultHelpCmd() // Execute does this as well
	var help strings.Builder
	writeHelp(&help, root, false)
	_, text, _ := strings.Cut(help.String(), "\nCommands:\n")
	text = regexp.MustCompile(`(?m)^\S`).Split(text, 2)[0] // the next heading
	listed := map[string]int{}
	for _, line := range regexp.MustCompile(`(?m)^  [a-z][a-z-]*`).FindAllString(text, -1) {
		listed[strings.TrimSpace(line)]++
	}
	for _, name := range append(subcommandNames(root), "help") {
		if listed[name] != 1 {
			t.Errorf("%s is listed %d times", name, listed[name])
		}
		delete(listed, name)
	}
	if len(listed) > 0 {
		t.Errorf("there is no command %v", listed)
	}
}

// runHelp returns what a command prints on stdout.
func runHelp(t *testing.T, args ...string) string {
	t.Helper()
	var out, err bytes.Buffer
	if code := Run(t.Context(), args, IO{In: strings.NewReader(""), Out: &out, Err: &err, Env: func(string) string { return "" }}); code != 0 {
		t.Fatalf("%q: exit %d: %s", args, code, &err)
	}
	return out.String()
}

func TestFirstScreenFitsASmallTerminal(t *testing.T) {
	text := runHelp(t)
	if lines := strings.Count(text, "\n"); lines > 23 { // the prompt takes one line
		t.Errorf("the first screen has %d lines, want 23 at most", lines)
	}
	if help := runHelp(t, "--help"); help != text {
		t.Errorf("--help prints %q, want the first screen", help)
	}
	for _, command := range []string{"send", "get", "add", "ls", "rm", "lan", "find", "ui", "help"} {
		if !strings.Contains(text, "p2pshare "+command+" ") {
			t.Errorf("the first screen does not show %s", command)
		}
	}
}

func TestHelpFitsEightyColumns(t *testing.T) {
	texts := map[string]string{"": runHelp(t), "help --all": runHelp(t, "help", "--all"), "help manual": runHelp(t, "help", "manual"),
		"help settings": runHelp(t, "help", "settings")}
	eachCommand(new(app).rootCommand(), func(cmd *cobra.Command) {
		if cmd.HasParent() && !cmd.Hidden {
			var help strings.Builder
			writeHelp(&help, cmd, true)
			texts[cmd.CommandPath()] = help.String()
		}
	})
	for what, text := range texts {
		for line := range strings.Lines(text) {
			if line = strings.TrimSuffix(line, "\n"); utf8.RuneCountInString(line) > helpColumns {
				t.Errorf("%s: more than %d columns: %s", what, helpColumns, line)
			}
		}
	}
}

// COMMAND --help must show only the command's own flags, and help COMMAND all flags.
func TestShortHelpOmitsSettings(t *testing.T) {
	for _, command := range []string{"add", "get", "send"} {
		short, whole := runHelp(t, command, "--help"), runHelp(t, "help", command)
		if flags := strings.Count(short, "  --"); flags > 18 {
			t.Errorf("%s --help shows %d flags", command, flags)
		}
		for _, f := range []string{"  --max-up RATE", "  --no-lan ", "  --json "} {
			if strings.Contains(short, f) || !strings.Contains(whole, f) {
				t.Errorf("%s: %q is in the short help, or not in the whole one", command, f)
			}
		}
		if !strings.Contains(short, "p2pshare help settings") || !strings.Contains(short, "  --ipfs ") {
			t.Errorf("%s --help has neither --ipfs nor the way to the other settings:\n%s", command, short)
		}
	}
	if settings := runHelp(t, "help", "settings"); !strings.Contains(settings, "  --relay-daily SIZE") || !strings.Contains(settings, "  --log-file FILE") {
		t.Errorf("help settings lacks settings:\n%s", settings)
	}
}

func TestFlagsOfEarlierProgramsAreAccepted(t *testing.T) {
	list, err := os.ReadFile("testdata/flags.txt")
	if err != nil {
		t.Fatal(err)
	}
	root := new(app).rootCommand()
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
