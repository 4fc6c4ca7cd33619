package cli

import (
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/cli/manual"
)

// documents returns the README and the pages of the manual, by relative path.
func documents(t *testing.T) map[string]string {
	t.Helper()
	paths, err := filepath.Glob("manual/*.md")
	if err != nil || len(paths) != len(manual.Topics()) {
		t.Fatalf("%d pages, %d topics, %v", len(paths), len(manual.Topics()), err)
	}
	texts := map[string]string{}
	for _, path := range append(paths, "../README.md") {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		texts[filepath.ToSlash(path)] = string(text)
	}
	return texts
}

var (
	link    = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	heading = regexp.MustCompile(`(?m)^#+ (.*)$`)
	notWord = regexp.MustCompile(`[^\p{L}\p{N} -]`)
)

// anchors returns the link anchors of all headings, as GitHub creates them.
func anchors(text string) (all []string) {
	for _, h := range heading.FindAllStringSubmatch(text, -1) {
		all = append(all, strings.ReplaceAll(notWord.ReplaceAllString(strings.ToLower(h[1]), ""), " ", "-"))
	}
	return all
}

func TestManualLinksAreValid(t *testing.T) {
	texts := documents(t)
	for path, text := range texts {
		for _, l := range link.FindAllStringSubmatch(text, -1) {
			if strings.HasPrefix(l[1], "https://") {
				continue // tests do not use the internet
			}
			file, anchor, _ := strings.Cut(l[1], "#")
			to := path
			if file != "" {
				to = strings.TrimPrefix(filepath.ToSlash(filepath.Join(filepath.Dir(path), file)), "../cli/") // as documents names it
			}
			if _, err := os.Stat(to); err != nil {
				t.Errorf("%s: %s leads nowhere: %v", path, l[1], err)
			} else if anchor != "" && !slices.Contains(anchors(texts[to]), anchor) {
				t.Errorf("%s: %s: there is no such heading; there are %q", path, l[1], anchors(texts[to]))
			}
		}
	}
}

func TestReadmeGroupsThePagesAsHelpDoes(t *testing.T) {
	_, table, _ := strings.Cut(documents(t)["../README.md"], "\n## Manual\n")
	for _, part := range manual.Parts() {
		var links []string
		for _, topic := range part.Topics {
			links = append(links, "["+topic+"](cli/manual/"+topic+".md)")
		}

		row := "| **" + part.Title + "** | " + strings.Join(links, ", ")
		var found bool
		_, table, found = strings.Cut(table, row)
		if !found {
			t.Fatalf("the README's table of pages lacks this row, or has it in another place: %s", row)
		}
	}
}

var (
	called = regexp.MustCompile("(?m)(?:^|[$`] |`|\\(|; |\\| )p2pshare ((?:[a-z][a-z-]*[ `]?)+)")
	flag   = regexp.MustCompile("(?:[ `(])(--[a-z][a-z-]*)")
)

// othersFlags lists flags of other programs in the manual, with the text that must be in the same line.
var othersFlags = map[string]string{
	"--content-disposition": "wget ",
	"--ignore-missing":      "sha256sum ",
	"--network":             "docker run ",
	"--now":                 "systemctl ",
	"--strip-components":    "tar ",
	"--user":                "ctl ",
}

func TestManualMentionsOnlyExistingCommandsAndFlags(t *testing.T) {
	root := newRootCommand(new(console.Console))
	flags := map[string]bool{"--help": true, "--version": true}
	var walk func(*cobra.Command)
	walk = func(c *cobra.Command) {
		note := func(f *pflag.Flag) { flags["--"+f.Name] = true }
		c.Flags().VisitAll(note)
		c.PersistentFlags().VisitAll(note)
		for _, sub := range c.Commands() {
			walk(sub)
		}
	}
	walk(root)
	named := 0
	texts := documents(t)
	visitCommands(root, func(cmd *cobra.Command) {
		name := strings.Join(commandWords(cmd), " ")
		texts["details of "+name] = manual.Details(name)
	})
	for path, text := range texts {
		for line := range strings.Lines(text) {
			for _, f := range flag.FindAllStringSubmatch(line, -1) {
				if other := othersFlags[f[1]]; !flags[f[1]] && (other == "" || !strings.Contains(line, other)) {
					t.Errorf("%s: no command has the flag %s", path, f[1])
				}
			}
		}
		for _, c := range called.FindAllStringSubmatch(hideNameInProse(text), -1) {
			words := strings.Fields(strings.Trim(c[1], "` "))
			if words[0] == "help" {
				if code := Run(t.Context(), words, IO{In: strings.NewReader(""), Out: io.Discard, Err: io.Discard}); code != 0 {
					t.Errorf("%s: p2pshare %s: exit %d, want 0", path, strings.Join(words, " "), code)
				}
				continue
			}
			named++
			if found, rest, err := root.Find(words); err != nil || found == root || (found.HasSubCommands() && len(rest) > 0 && found.Name() != "config") {
				t.Errorf("%s: there is no command p2pshare %s", path, strings.Join(words, " "))
			}
		}
	}
	if named < 50 {
		t.Errorf("only %d commands were found in the manual", named)
	}
}

func TestHelpShowsThePagesOfTheManual(t *testing.T) {
	for _, topic := range manual.Topics() {
		text := runCommand(t, "help", "manual", topic)
		if !isCommand(topic) && runCommand(t, "help", topic) != text {
			t.Errorf("help %s does not print the page", topic)
		}
		if !strings.HasPrefix(text, manual.Title(topic)+"\n===") || strings.Contains(text, ".md)") || strings.Contains(text, "![") {
			t.Errorf("help %s prints what a terminal can't show:\n%s", topic, text)
		}
		for line := range strings.Lines(text) {
			line = strings.TrimSuffix(line, "\n")
			if human.Width(line) > human.ScreenColumns && !strings.HasPrefix(line, "  ") && strings.Contains(line, " ") {
				t.Errorf("help %s: more than %d columns: %s", topic, human.ScreenColumns, line)
			}
		}
	}
}

func TestHelpKnowsOtherNamesOfPages(t *testing.T) {
	for name, topic := range map[string]string{
		"running": "daemon", "browser": "web", "copies": "groups", "internet": "networks", "local-network": "networks",
		"searching": "downloads", "sending-fr": "first-steps-fr", "security": "privacy",
		"replicas": "groups", "activity": "downloads", "history": "downloads", "desktop": "daemon", "tls-proxy": "web",
	} {
		if runCommand(t, "help", name) != runCommand(t, "help", "manual", topic) {
			t.Errorf("help %s does not print the page %s", name, topic)
		}
	}
}

func TestHelpPrefersACommandToAPageOfTheSameName(t *testing.T) {
	for _, name := range []string{"daemon", "web"} {
		text := runCommand(t, "help", name)
		if !strings.Contains(text, "Usage:\n  p2pshare "+name) || !strings.Contains(text, "p2pshare help manual "+name) {
			t.Errorf("help %s lacks the usage of the command, or the way to the page:\n%s", name, text)
		}
	}
}

func TestDetailsAreOnlyInTheLongHelp(t *testing.T) {
	paths, err := filepath.Glob("manual/details/*.txt")
	if err != nil || len(paths) == 0 {
		t.Fatal("no details", err)
	}
	shown := 0
	visitCommands(newRootCommand(new(console.Console)), func(cmd *cobra.Command) {
		name := strings.Join(commandWords(cmd), " ")
		details := manual.Details(name)
		if details == "" {
			return
		}
		shown++
		if long := runCommand(t, strings.Fields("help "+name)...); !containsWords(long, details) {
			t.Errorf("help %s lacks the details:\n%s", name, long)
		}
		if short := runCommand(t, strings.Fields(name+" --help")...); containsWords(short, details) || !strings.Contains(short, "more details: ") {
			t.Errorf("%s --help has the details, or lacks the way to them:\n%s", name, short)
		}
	})
	if shown != len(paths) {
		t.Errorf("%d commands have details, but there are the files %q", shown, paths)
	}
}

// containsWords reports whether text contains part, regardless of where their lines break.
func containsWords(text, part string) bool {
	return strings.Contains(strings.Join(strings.Fields(text), " "), strings.Join(strings.Fields(part), " "))
}

// hideNameInProse changes the lines outside blocks of code that begin with the program's name, because they are no commands.
func hideNameInProse(text string) string {
	parts := strings.Split(text, "```")
	for i := 0; i < len(parts); i += 2 {
		parts[i] = strings.ReplaceAll(parts[i], "\np2pshare ", "\nThe program ")
	}
	return strings.Join(parts, "```")
}
