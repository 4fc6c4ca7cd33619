package help

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/internal/user/console"
)

// bashCompletion is a script that works with plain bash 3.2 or later. It passes the command line to p2pshare
// __bash and uses the output as the suggestions. Cobra's own script needs the package bash-completion, which
// many machines don't have.
const bashCompletion = `# bash completion for p2pshare: eval "$(p2pshare completion bash)"
_p2pshare() {
  local line first=1
  COMPREPLY=()
  while IFS= read -r line; do
    if [[ $first ]]; then
      first=
      [[ $line == files ]] || compopt +o default +o bashdefault 2>/dev/null
    else
      COMPREPLY+=("$line")
    fi
  done <<<"$("$1" __bash "$COMP_POINT" "${COMP_LINE:0:COMP_POINT}" "$COMP_WORDBREAKS" 2>/dev/null)"
}
complete -o bashdefault -o default -F _p2pshare p2pshare
`

// BashCommand returns the command that the script bashCompletion runs. It prints "files" or "words", then one
// suggestion per line. newRoot returns a new root command with all commands.
func BashCommand(con *console.Console, newRoot func() *cobra.Command) *cobra.Command {
	return &cobra.Command{
		Use:    "__bash POINT LINE BREAKS",
		Hidden: true,
		Args:   cobra.ExactArgs(3),
		// The typed text may contain anything, and its flags are not meant for this command.
		DisableFlagParsing: true,
		RunE: func(cmd *cobra.Command, args []string) error {
			point, err := strconv.Atoi(args[0])
			if err != nil {
				return err
			}
			// In most locales, bash counts the cursor position in characters. Scripts of earlier versions
			// send the whole line, so it is cut at the cursor here.
			line := []rune(args[1])
			words, last := splitShell(string(line[:max(0, min(point, len(line)))]), args[2])
			if len(words) == 0 {
				return nil
			}
			var out bytes.Buffer
			root := newRoot()
			root.SetArgs(append([]string{cobra.ShellCompNoDescRequestCmd}, append(words[1:], last.text)...))
			root.SetOut(&out)
			root.SetErr(new(bytes.Buffer))
			if err := root.ExecuteContext(cmd.Context()); err != nil {
				return err
			}
			found := strings.Split(strings.TrimRight(out.String(), "\n"), "\n")
			directive, _ := strconv.Atoi(strings.TrimPrefix(found[len(found)-1], ":"))
			mode := "files"
			if cobra.ShellCompDirective(directive)&cobra.ShellCompDirectiveNoFileComp != 0 {
				mode = "words"
			}
			fmt.Fprintln(con.Out, mode)
			for _, text := range found[:len(found)-1] {
				if rest, ok := last.quoteCompletion(text); ok {
					fmt.Fprintln(con.Out, rest)
				}
			}
			return nil
		},
	}
}

// shellWord is the word at the cursor. Bash replaces only the part after the last word break, a character of
// COMP_WORDBREAKS.
type shellWord struct {
	text   string // without quotes and escapes
	prefix string // bash keeps this beginning of the word; it ends with a word break such as ':'
	quote  byte   // the open quote, or 0
}

// quoteCompletion returns the part of a suggestion that bash inserts, quoted like the word at the cursor. It returns
// false if the suggestion does not begin with the typed text.
func (w shellWord) quoteCompletion(text string) (string, bool) {
	rest, ok := strings.CutPrefix(text, w.prefix)
	if !ok || !strings.HasPrefix(text, w.text) {
		return "", false
	}
	switch w.quote {
	case '\'':
		return strings.ReplaceAll(rest, "'", `'\''`), true
	case '"':
		return backslashEscape(rest, "\"\\$`"), true
	}
	return backslashEscape(rest, " \t\"'\\$`&|;<>()[]{}*?!#~"), true
}

func backslashEscape(text, special string) string {
	var b strings.Builder
	for _, r := range text {
		if strings.ContainsRune(special, r) {
			b.WriteByte('\\')
		}
		b.WriteRune(r)
	}
	return b.String()
}

// splitShell splits a command line into complete words and the last word, which may be empty. The argument
// breaks is the value of bash's variable COMP_WORDBREAKS. These characters do not separate words: they only
// determine which part of the last word bash replaces.
func splitShell(line, breaks string) (words []string, last shellWord) {
	begun := false
	for i := 0; i < len(line); i++ {
		c := line[i]
		switch {
		case last.quote == '\'' && c != '\'':
		case c == '\\' && (last.quote == 0 || (i+1 < len(line) && strings.IndexByte("\"\\$`", line[i+1]) >= 0)):
			begun = true
			i++
			if i == len(line) {
				return words, last
			}
		case c == last.quote:
			last.quote = 0
			continue
		case last.quote == 0 && (c == '"' || c == '\''):
			begun = true
			last.quote = c
			last.prefix = last.text
			continue
		case last.quote == 0 && (c == ' ' || c == '\t'):
			if begun {
				words = append(words, last.text)
			}
			begun = false
			last = shellWord{}
			continue
		case last.quote == 0 && strings.IndexByte(breaks, c) >= 0:
			last.prefix = last.text + string(c)
		}
		begun = true
		last.text += string(line[i : i+1])
	}
	return words, last
}
