package e2e

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// question matches the prompt for choosing a file.
var question = regexp.MustCompile(`which one\? \[1-4, or nothing for none\] $`)

// erasedLines matches lines of the progress bar that were erased.
var erasedLines = regexp.MustCompile("\r[^\r\n]*\x1b\\[K")

// checkEscaped checks that text from other peers can't control the terminal.
func checkEscaped(t *testing.T, shown string) string {
	t.Helper()
	text := strings.ReplaceAll(erasedLines.ReplaceAllString(shown, ""), "\r\n", "\n")
	for _, r := range text {
		if r != '\n' && (unicode.In(r, unicode.Cc, unicode.Cf, unicode.Zl, unicode.Zp, unicode.Co) || r == utf8.RuneError) {
			t.Errorf("the terminal is sent %U: %q", r, text)
			break
		}
	}
	return text
}

// columnsOf counts the columns of a text whose only wide characters are fullwidth forms of ASCII.
func columnsOf(s string) int {
	n := 0
	for _, r := range s {
		n++
		if r > 0xff00 && r < 0xff5f {
			n++
		}
	}
	return n
}

// TestGetAsksWhichFileIsMeant publishes four files with one name, in spellings that are difficult to show in
// a table. The command must let the user choose.
func TestGetAsksWhichFileIsMeant(t *testing.T) {
	t.Parallel()
	boot := lab.NewPeer(t, lab.Loopback...)
	flags := append(slices.Clone(lab.Loopback), "--bootstrap", boot.Serve(t, "bootstrap").Addr(t))
	names := []string{"report.txt", "report" + strings.Repeat("\u200d", 70) + ".txt", "ｒｅｐｏｒｔ.ｔｘｔ", "REPO\u00adRT.txt"}
	prefixes := make([]string, len(names)) // of the content IDs
	for i, name := range names {
		p := lab.NewPeer(t, flags...)
		if err := os.WriteFile(filepath.Join(p.Dir, "f"), fmt.Append(nil, "content ", i), 0o644); err != nil {
			t.Fatal(err)
		}
		add := p.Start(t, "add", "f", "--name", name)
		added := add.Await(t, "added", lab.OfKind("added"))
		prefixes[i] = strings.TrimPrefix(added.Text("id"), "b3:")[:8]
		add.AwaitReady(t)
		awaitAnnounced(t, p, added, "f", "--name", name)
	}
	same := func(*exec.Cmd) {}
	for _, test := range []struct {
		name    string
		columns uint16
		answers []string // answers to the successive questions; %d is the number of report.txt
		code    int
		gets    bool
	}{
		{"a number", 200, []string{"%d\n"}, 0, true},
		{"a number with spaces around", 200, []string{"  %d \n"}, 0, true},
		{"a narrow terminal", 60, []string{"%d\n"}, 0, true},
		{"wrong numbers, and one that is right", 200, []string{"5\n", "0\n", "%d\n"}, 0, true},
		{"wrong answers only", 200, []string{"-1\n", "one\n", strings.Repeat("1", 60) + "\n"}, 4, false},
		{"too long an answer", 200, []string{strings.Repeat("1", 300) + "\n"}, 4, false},
		{"nothing", 200, []string{"\n"}, 4, false},
		{"an escape sequence", 200, []string{"\x1b[A\n", "\n"}, 4, false},
		{"Ctrl-C", 200, []string{"\x03"}, 130, false},
		{"Ctrl-D", 200, []string{"\x04"}, 4, false},
		{"Ctrl-C after a wrong number", 200, []string{"7\n", "\x03"}, 130, false},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			p := lab.NewPeer(t, flags...)
			term := p.OnTerminal(t, test.columns, same, "get", "report.txt")
			number := 0
			seen := 0 // seen is the length of the output before the last answer
			for i, answer := range test.answers {
				text := checkEscaped(t, term.Await(t, seen, question))
				if i == 0 {
					row := regexp.MustCompile(`(?m)^ *(\d+)  report\.txt#` + prefixes[0]).FindStringSubmatch(text)
					if row == nil {
						t.Fatalf("the table lacks report.txt#%s:\n%s", prefixes[0], text)
					}
					fmt.Sscan(row[1], &number)
					for line := range strings.Lines(text) {
						if w := columnsOf(strings.TrimSuffix(line, "\n")); w > int(test.columns) && !strings.HasPrefix(line, "note: ") {
							t.Errorf("a line of %d columns does not fit %d: %q", w, test.columns, line)
						}
					}
				}
				if strings.Contains(answer, "%d") {
					answer = fmt.Sprintf(answer, number)
				}
				seen = term.Shown.Len()
				term.Write(t, answer)
			}
			code := term.End()
			text := term.Shown.String()
			if code != test.code {
				t.Errorf("exit %d, want %d:\n%s", code, test.code, text)
			}
			if asked := strings.Count(text, "which one?"); asked < len(test.answers) || asked > 3 {
				t.Errorf("it asks %d times, want %d and at most 3", asked, len(test.answers))
			}
			if rows := strings.Count(text, "report.txt#"); test.code == 4 && rows != 1 {
				t.Errorf("the table is shown %d times:\n%s", rows, text)
			}
			got, err := os.ReadFile(filepath.Join(p.Dir, "report.txt"))
			if (test.gets && (err != nil || string(got) != "content 0")) || (!test.gets && err == nil) {
				t.Errorf("report.txt holds %q, %v", got, err)
			}
		})
	}

	// The command must not ask if nobody can answer.
	for name, change := range map[string]func(*exec.Cmd){
		"stdin is a pipe": func(c *exec.Cmd) {
			c.Stdin = strings.NewReader("1\n")
			c.SysProcAttr.Ctty = 1 // stdout is the controlling terminal
		},
		"-q":     func(c *exec.Cmd) { c.Args = append(c.Args, "-q") },
		"--json": func(c *exec.Cmd) { c.Args = append(c.Args, "--json") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			term := lab.NewPeer(t, flags...).OnTerminal(t, 200, change, "get", "report.txt")
			if code := term.End(); code != 4 || strings.Contains(term.Shown.String(), "which one?") {
				t.Errorf("exit %d, want 4 and no question:\n%s", code, term.Shown.String())
			}
			checkEscaped(t, term.Shown.String())
		})
	}
	t.Run("stderr is a pipe", func(t *testing.T) {
		t.Parallel()
		var stderr bytes.Buffer
		term := lab.NewPeer(t, flags...).OnTerminal(t, 200, func(c *exec.Cmd) { c.Stderr = &stderr }, "get", "report.txt")
		if code := term.End(); code != 4 || strings.Contains(stderr.String(), "which one?") {
			t.Errorf("exit %d, want 4 and no question:\n%s", code, stderr.String())
		}
		checkEscaped(t, stderr.String())
	})
}

// The command reads 12 words, and does not wait for the end of the input.
func TestRestoreAsksForTheWords(t *testing.T) {
	t.Parallel()
	term := lab.NewPeer(t, lab.Loopback...).OnTerminal(t, 200, func(*exec.Cmd) {}, "group", "restore", "--sealed", "--key", "-")
	term.Await(t, 0, regexp.MustCompile(`word 1 of 12: $`))
	term.Write(t, "1 legal 2 winner 3 thank 4 year\n")
	term.Await(t, 0, regexp.MustCompile(`word 5 of 12: $`))
	term.Write(t, "wave, sausage, worth, useful, legal, winner, thank, yellow\n")
	term.Await(t, 0, regexp.MustCompile(`give the link as an argument`))
	if code := term.End(); code != 2 {
		t.Errorf("exit %d, want 2 for the missing link", code)
	}
}
