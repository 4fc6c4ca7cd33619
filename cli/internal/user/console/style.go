package console

import (
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// Style emphasizes text for one stream: bold for what to type or tell, dim for labels and IDs, and red for errors. The zero
// value leaves text as it is.
//
// Only the program's own words choose a style, so that a stranger's file name can't imitate a label or a command. Pad a column
// before you style it.
type Style struct{ on bool }

// OutStyle returns the style of stdout.
func (c *Console) OutStyle() Style { return c.outStyle }

func chooseStyle(stream io.Writer, env func(string) string) Style {
	f, isFile := stream.(*os.File)
	if !isFile || !IsTerminal(f) {
		return Style{}
	}
	isWanted := env("NO_COLOR") == "" && env("TERM") != "dumb"
	return Style{on: isWanted && followsEscapes(f)}
}

// Bold marks what the user types, or tells somebody.
func (s Style) Bold(text string) string { return s.enclose("1", text) }

// Dim marks a label or an ID.
func (s Style) Dim(text string) string { return s.enclose("2", text) }

// Red marks an error.
func (s Style) Red(text string) string { return s.enclose("31", text) }

func (s Style) enclose(code, text string) string {
	if !s.on || text == "" {
		return text
	}
	return "\x1b[" + code + "m" + text + "\x1b[0m"
}

// The patterns are compiled at their first use, because most commands of scripts need none.
var (
	labelPattern = compileLater(`^([a-z]+(?: it| in)?)(  +)(.*)`)
	// commandPattern matches a command with its subcommand, flags and placeholders.
	commandPattern = compileLater(`p2pshare (?:(?:group|service) [a-z]+|config set|help [a-z-]+|(?:inbox|transfers) (?:accept|end|pause|resume|cancel)|` +
		`add|block|bootstrap|config|daemon|doctor|find|follow|gc|get|help|id|inbox|lan|ls|pins?|receive|repair|rm|send|serve-link|status|stop|sync|` +
		`transfers|trust|ui|uninstall|verify)\b(?: (?:--[a-z=-]+|[A-Z]{2,}…?|%s|admin\b))*`)
)

func compileLater(pattern string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(pattern) })
}

// Sprintf is like fmt.Sprintf. It styles the labels and commands of the format, but not those in the arguments.
func (s Style) Sprintf(format string, args ...any) string {
	if !s.on {
		return fmt.Sprintf(format, args...)
	}
	return fmt.Sprintf(s.Rows(s.Commands(format)), args...)
}

// Commands makes the commands in a text bold. The text must contain nothing from other peers.
func (s Style) Commands(text string) string {
	if !s.on {
		return text
	}
	return commandPattern().ReplaceAllStringFunc(text, s.Bold)
}

// Rows styles lines by their labels, such as "saved" in "saved  photo.jpg". No line may begin with text from another peer.
func (s Style) Rows(text string) string {
	if !s.on {
		return text
	}
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		if m := labelPattern().FindStringSubmatch(line); m != nil {
			lines[i] = s.styleRow(m[1], m[2], m[3])
		}
	}
	return strings.Join(lines, "\n")
}

func (s Style) styleRow(label, gap, value string) string {
	switch label {
	case "get it", "send it", "join", "link", "browser", "recovery":
		value = s.Bold(value)
	case "ready", "peer", "addr":
		value = s.Dim(value)
	case "problem", "lost", "damaged", "unsafe", "skipped":
		return s.Red(label) + gap + value
	}
	return s.Dim(label) + gap + value
}

// styleHint makes a command bold if a hint begins with it. Later words may be part of a file name.
func (s Style) styleHint(hint string) string {
	if !s.on {
		return hint
	}
	at := commandPattern().FindStringIndex(hint)
	if at == nil || !slices.Contains([]string{"", "did you mean ", "run ", "start ", "start it with ", "start one with "}, hint[:at[0]]) {
		return hint
	}
	return s.Commands(hint[:at[1]]) + hint[at[1]:]
}

func (s Style) noteLine(text string) string    { return s.Dim("note:") + " " + text }
func (s Style) warningLine(text string) string { return s.Red("warning:") + " " + text }
