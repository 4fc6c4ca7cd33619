package human

import (
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/share"
)

// ShortCode returns a code with the first four digits of its number. Only earlier versions need the others.
func ShortCode(text string) string {
	code, err := share.ParseCode(text)
	if err != nil {
		return text
	}
	code.Number = code.ShortNumber()
	return code.String()
}

// CommandWithCode returns a command that another person can type, such as "p2pshare --ipfs get CODE".
func CommandWithCode(flags []string, command, code string) string {
	return QuoteWords(slices.Concat([]string{"p2pshare"}, flags, []string{command}), fault.QuoteForShell) + " " + code
}

// GetCommand returns the command with which another device gets a share or an offer. The argument must already be quoted.
// A code stands last, where scripts look for it.
func GetCommand(flags []string, argument string) string {
	_, err := share.ParseCode(argument)
	if err == nil || len(flags) == 0 || strings.HasPrefix(argument, "-") {
		return CommandWithCode(flags, "get", argument)
	}
	return "p2pshare get " + argument + " " + QuoteWords(flags, fault.QuoteForShell)
}

// QuoteWords returns a command line with these words.
func QuoteWords(words []string, quote func(string) string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		quoted[i] = quote(word)
	}
	return strings.Join(quoted, " ")
}

// NameArgument returns the last words of a get command for a name.
func NameArgument(name string) string {
	text := fault.QuoteForShell(name)
	if strings.HasPrefix(name, "-") {
		text = "-- " + text
	}
	m, _ := share.ParseTyped(name, share.InterpretOptions{}) // zero after an error
	isBareName := m.What.String() == name && string(m.What.Name) == name
	if !isBareName || share.CheckSearchable(name) != nil {
		text = "--literal " + text
	}
	return text
}
