package e2e

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/manual"
	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// TestExamplesOfTheManual types the examples of the README and the manual into shells, one shell for each
// person, and compares the output with the page.
//
// An example is a line "ann$ COMMAND" in a code block, followed by its output. The examples of a page run
// from top to bottom on one local network. In the output, "…" stands for any text, and numbers and weekdays may differ.
// IDs, codes and links change in each run: their first output defines the real value, which later commands
// then use. SERVER stands for the address of the machine with the prompt "server$". An example without output
// runs until it ends, or until it prints that Ctrl-C ends it.
func TestExamplesOfTheManual(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("bash"); err != nil {
		t.Skip("the examples are typed into bash")
	}
	paths, err := filepath.Glob("../../manual/*.md")
	if err != nil || len(paths) == 0 {
		t.Fatal("no pages", err)
	}
	for _, path := range append(paths, readmePath) {
		examples, err := readExamples(path)
		if err != nil {
			t.Fatal(err)
		}
		if path == readmePath {
			examples = append(examples, readPastedBlocks(t)...)
		}
		examples = slices.DeleteFunc(examples, func(e example) bool { return e.person == "" })
		topic := strings.TrimSuffix(filepath.Base(path), ".md")
		if len(examples) == 0 || manual.Original(topic) != topic { // a translation has the same examples
			continue
		}
		t.Run(topic, func(t *testing.T) {
			t.Parallel()
			playExamples(t, examples)
		})
	}
}

// example is a command on a page with its output. Examples in the text, and those after a prompt without a name,
// have no person.
type example struct {
	place, section  string // page and line, and the heading above
	person, command string
	output          []string
}

// notRunnable maps parts of commands that can't run here to the reason.
var notRunnable = map[string]string{
	"--internet": "needs the public networks",
}

var (
	promptLine    = regexp.MustCompile(`^([a-z]*)\$ (.*)$`)
	commandInText = regexp.MustCompile("`(p2pshare [^`]+)`")
)

func readExamples(path string) (all []example, err error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	inBlock := false
	open := false // open is true if the following lines belong to the last example
	section := ""
	for i, line := range strings.Split(string(text), "\n") {
		if strings.HasPrefix(line, "```") {
			inBlock = !inBlock
			open = false
			continue
		}
		place := fmt.Sprintf("%s:%d", filepath.Base(path), i+1)
		if !inBlock {
			if heading, found := strings.CutPrefix(line, "## "); found {
				section = heading
			}
			for _, m := range commandInText.FindAllStringSubmatch(line, -1) {
				all = append(all, example{place: place, section: section, command: m[1]})
			}
			continue
		}
		if m := promptLine.FindStringSubmatch(line); m != nil {
			open = true
			for part := range notRunnable {
				open = open && !strings.Contains(m[2], part)
			}
			if open {
				all = append(all, example{place: place, section: section, person: m[1], command: m[2]})
			}
		} else if open && strings.TrimSpace(line) != "" {
			last := &all[len(all)-1]
			last.output = append(last.output, line)
		}
	}
	return all, nil
}

// playExamples runs the examples of one page.
func playExamples(t *testing.T, examples []example) {
	var people []string
	for _, e := range examples {
		if !slices.Contains(people, e.person) {
			people = append(people, e.person)
		}
	}
	slices.Sort(people) // so that ann is 10.77.0.1
	hosts := lab.NewNetwork(t).LAN(len(people))
	shells := map[string]*shell{}
	for i, person := range people {
		shells[person] = openShell(t, hosts[i], person)
	}
	real := placeholders{}
	for _, e := range examples {
		e.command = strings.ReplaceAll(e.command, "SERVER", fmt.Sprintf("10.77.0.%d", slices.Index(people, "server")+1))
		shells[e.person].play(t, e, real)
	}
}

// shell is the shell of one person, on a terminal.
type shell struct {
	*lab.Terminal
	home string
	busy bool // the last command may still be running
}

const shellPrompt = "READY> "

var daemonReady = regexp.MustCompile(`(?s)ready.*?(12D3KooW\w+).*?p2pshare stop`)

// openShell starts a shell on a machine that has the files of the manual.
func openShell(t *testing.T, netns, person string) *shell {
	t.Helper()
	home := filepath.Join(t.TempDir(), person)
	for name, size := range map[string]int{
		"photo.jpg": 3_000_000, "talk.mp4": 3_000_000, "film.mkv": 2_000_000, "report.pdf": 40_000,
		"photos/2026/img1.jpg": 3_000_000, "photos/2025/img2.jpg": 60_000, "papers/notes.txt": 6,
	} {
		if person == "bob" { // bob only downloads
			continue
		}
		path := filepath.Join(home, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		content := make([]byte, size)
		rand.NewChaCha8([32]byte([]byte(fmt.Sprintf("%-32.32s", person+name)))).Read(content)
		if err := os.WriteFile(path, content, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	bin := filepath.Join(t.TempDir(), "bin")
	if err := os.MkdirAll(home, 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.MkdirAll(bin, 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(lab.Program, filepath.Join(bin, "p2pshare")); err != nil {
		t.Fatal(err)
	}
	c := lab.CommandIn(t.Context(), netns, "bash", "--norc", "--noprofile", "--noediting", "-i")
	c.Dir = home
	c.Env = []string{"HOME=" + home, "PATH=" + bin + ":" + os.Getenv("PATH"), "TERM=xterm", "LANG=C.UTF-8",
		"PS1=" + shellPrompt, "P2PSHARE_ALIAS=" + person, "XDG_RUNTIME_DIR=" + t.TempDir(), "BASH_SILENCE_DEPRECATION_WARNING=1"}
	return startShell(t, c, netns, home)
}

// startShell runs c on a terminal, and waits for shellPrompt.
func startShell(t *testing.T, c *exec.Cmd, netns, home string) *shell {
	t.Helper()
	master, slave := lab.OpenTerminal(t, 200)
	c.Stdin = slave
	c.Stdout = slave
	c.Stderr = slave
	c.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	err := c.Start()
	slave.Close()
	if err != nil {
		t.Fatal(err)
	}
	s := &shell{Terminal: lab.ReadTerminal(master, c), home: home}
	t.Cleanup(func() {
		exec.Command("sh", "-c", "kill -9 $(ip netns pids "+netns+")").Run() // the shell and its background processes
		s.End()
	})
	s.Await(t, 0, regexp.MustCompile(shellPrompt+`$`))
	return s
}

// interruptCommand types Ctrl-C, and waits until the shell reads commands again. The prompt does not prove that: if the command has
// just ended by itself, the shell gets the signal afterwards, and drops what is typed. So it must also answer a numbered echo.
func (s *shell) interruptCommand(t *testing.T) {
	t.Helper()
	n := s.Shown.Len()
	s.Write(t, "\x03")
	s.Await(t, n, regexp.MustCompile(shellPrompt))
	for number, end := 0, time.Now().Add(lab.CommandMax); s.busy; number++ {
		if time.Now().After(end) {
			t.Fatal("the shell does not answer after Ctrl-C")
		}
		s.Write(t, fmt.Sprintf("echo answer $((%d)).\n", number))
		answer := regexp.MustCompile(fmt.Sprintf(`(?s)answer %d\..*%s`, number, shellPrompt))
		for retry := time.Now().Add(2 * time.Second); s.busy && time.Now().Before(retry); lab.Pause(t.Context(), lab.LookEvery) {
			text, _ := s.Shown.After(n)
			s.busy = !answer.MatchString(text)
		}
	}
}

// glance matches the commands that change nothing, and show only the devices that answer within a second or two.
var glance = regexp.MustCompile(`^p2pshare (lan|pins|group (status|plan))\b[^|;&]*$`)

// play types a command, and waits for the output on the page. It repeats a glance, because a device may be busy.
func (s *shell) play(t *testing.T, e example, real placeholders) {
	t.Helper()
	if s.busy {
		s.interruptCommand(t)
	}
	n := s.Shown.Len()
	s.Write(t, real.replace(e.command)+"\n")
	if strings.HasSuffix(e.command, "&") { // a daemon, which prints its ID when it accepts commands
		s.Await(t, n, daemonReady)
		return
	}
	commands := strings.Count(e.command, "\n") + 1
	text := ""
	ended := false
	answered := false
	shown := 0 // number of lines of e.output that were found
	deadline := time.After(lab.CommandMax)
	repeatUntil := time.Now().Add(time.Minute)
	for {
		raw, more := s.Shown.After(n)
		text = strings.ReplaceAll(plainText(raw), s.home, "/home/"+e.person)
		ended = strings.Count(text, shellPrompt) >= commands // a daemon in the background may print after it
		shown = real.match(e.output, text)
		serving := len(e.output) > 0 || strings.Contains(text, "Ctrl-C")
		if shown == len(e.output) && (ended || serving) {
			s.busy = !ended
			return
		}
		missing := "its end"
		if shown < len(e.output) {
			missing = e.output[shown]
		}
		if _, answer, asks := strings.Cut(missing, "? Type the group's name: "); asks && !answered && strings.HasSuffix(text, "name: ") {
			answered = true
			s.Write(t, answer+"\n")
		}
		if ended && glance.MatchString(e.command) && time.Now().Before(repeatUntil) {
			lab.Pause(t.Context(), lab.LookEvery)
			n = s.Shown.Len()
			s.Write(t, real.replace(e.command)+"\n")
			continue
		}
		if ended {
			t.Errorf("%s: %s: the program does not print what the page shows: %q. It prints:\n%s", e.place, e.command, missing, text)
			return
		}
		select {
		case <-more:
		case <-deadline:
			t.Errorf("%s: %s: after %v the program still runs, without %q. It prints:\n%s", e.place, e.command, lab.CommandMax, missing, text)
			s.busy = true
			return
		}
	}
}

var controlSequence = regexp.MustCompile("\x1b\\[[0-9;?]*[a-zA-Z]")

// plainText converts terminal output to plain text, with one line for each line and each
// state of the progress bar.
func plainText(raw string) string {
	return strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(controlSequence.ReplaceAllString(raw, ""))
}

// placeholders maps the IDs, codes and links on a page to the real ones.
type placeholders map[string]string

const weekdays = `\b(?:Mon|Tues?|Wed(?:nes)?|Thu(?:rs)?|Fri|Sat(?:ur)?|Sun)(?:day)?\b`

var (
	// changing matches the parts of a line that differ in each run.
	changing = regexp.MustCompile(`203\.0\.113\.\d+:\d+|p2pshare(?:-[a-z]+-|:)[^\s…]+…?|/ip[46]/[^\s…]+…?|12D3KooW\w*…?|(?:b3:)?\b[0-9a-f]{8,64}\b…?|\b\d{4}(?:(?:-[a-z]+){3}){1,2}\b|…|\d+(?:[.,:]\d+)*(?: (?:[KMGT]?i?B|ms|s|min|h)\b)?|` + weekdays)
	weekday  = regexp.MustCompile(weekdays)
	secret   = regexp.MustCompile(`^(?:203\.0\.113\.|p2pshare|/ip|12D3|b3:|[0-9a-f]{8}|\d{4}-[a-z])`)
)

func (p placeholders) replace(command string) string {
	return changing.ReplaceAllStringFunc(command, func(s string) string { return cmp.Or(p[s], s) })
}

// match searches for the lines in text, in this order, and returns the number of lines that
// it found. It records the real values of their placeholders.
func (p placeholders) match(lines []string, text string) int {
	for i, line := range lines {
		if line == "…" { // the page omits some lines here
			continue
		}
		var names []string
		var expr strings.Builder
		rest := strings.Join(strings.Fields(line), " ")
		last := 0
		for _, at := range changing.FindAllStringIndex(rest, -1) {
			expr.WriteString(regexp.QuoteMeta(rest[last:at[0]]))
			token := rest[at[0]:at[1]]
			last = at[1]
			switch {
			case token == "…":
				expr.WriteString(`.*`)
			case secret.MatchString(token):
				names = append(names, token)
				expr.WriteString(`(\S+)`)
			case weekday.MatchString(token):
				expr.WriteString(weekdays)
			case strings.Contains(token, ":"): // a time of day, which has a date if it is after midnight
				expr.WriteString(`(?:\d{4}-\d\d-\d\d )?[\d.:]+`)
			default:
				expr.WriteString(`[\d.,:]+(?: (?:[KMGT]?i?B|ms|s|min|h)\b)?`)
			}
		}
		expr.WriteString(regexp.QuoteMeta(rest[last:]))
		found := regexp.MustCompile(`(?m)^\s*` + strings.ReplaceAll(expr.String(), " ", `\s+`) + `\s*$`).FindStringSubmatchIndex(text)
		if found == nil {
			return i
		}
		for k, name := range names {
			p[name] = text[found[2*k+2]:found[2*k+3]]
		}
		text = text[found[1]:]
	}
	return len(lines)
}
