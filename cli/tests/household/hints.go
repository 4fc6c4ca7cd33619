package household

import (
	"fmt"
	"io"
	"path"
	"regexp"
	"slices"
	"strings"
)

// hintDepthMax limits how many hints in a row a person follows.
const hintDepthMax = 2

// followHints types what the hints on a screen suggest. Of several ways to repeat the command, the person chooses one. A
// command in a note or a warning is only an offer, which a person takes now and then. A comparison ignores offers, because
// a note may depend on timing or on a spelling.
func (w *world) followHints(c *command, depth int) {
	if depth == hintDepthMax {
		return
	}
	var others, repeats [][]string
	for line := range strings.Lines(c.screen.String()) {
		label, text, _ := strings.Cut(strings.TrimSpace(line), ": ")
		isOffer := (label == "note" || label == "warning") && !w.isCompared
		if label != "hint" && !(isOffer && w.happens(0.25)) {
			continue
		}
		for _, args := range findSuggestions(text, c.args) {
			args, isKnown := w.fillPlaceholders(c, args)
			switch {
			case !isKnown || slices.ContainsFunc(args, leavesSimulation):
			case slices.Contains(args, c.verb()):
				repeats = append(repeats, args)
			default:
				others = append(others, args)
			}
		}
	}
	if len(repeats) > 0 {
		others = append(others, pick(w, repeats))
	}
	for _, args := range others {
		w.typeHint(c, args, depth)
	}
}

func (w *world) typeHint(from *command, args []string, depth int) {
	var input io.Reader
	if args[0] == "help" {
		input = strings.NewReader("") // a terminal would start a real pager
	}
	c := w.begin(from.device, input, args...)
	c.printedBy = from
	w.await(c)
	w.check.lookAround()
	w.followHints(c, depth+1)
}

// leavesSimulation reports whether an argument needs the public networks, or the services and the desktop of the real computer.
func leavesSimulation(arg string) bool {
	return slices.Contains([]string{"--ipfs", "--internet", "ipfs", "internet", "service", "ui", "doctor", "serve-link", "--background"}, arg)
}

// fillPlaceholders replaces words such as NAME. It returns false if the person does not know what to type for one.
func (w *world) fillPlaceholders(c *command, args []string) (filled []string, isKnown bool) {
	filled = slices.Clone(args)
	for i, arg := range args {
		switch {
		case !placeholderPattern.MatchString(arg):
		case args[i-1] == "-o" || args[i-1] == "--name":
			filled[i] = fmt.Sprint("other", w.random.IntN(100))
		case args[i-1] == "rm" && c.verb() == "add" && len(c.operands()) > 1:
			filled[i] = path.Base(c.operands()[1])
		default:
			return nil, false
		}
	}
	return filled, true
}

var (
	placeholderPattern = regexp.MustCompile(`^[A-Z:]{2,}…?$`)
	// wordPattern matches a word of a shell, which may be in single quotes.
	wordPattern = regexp.MustCompile(`'[^']*'|\S+`)
	// flagHintPattern matches the flags that a hint may suggest without a whole command.
	flagHintPattern = regexp.MustCompile(`(?:with |; )(--force|--drop-restrictions|--accept-change|--any|--partial-ok|-o PATH|--name NAME)`)
)

// operandCounts has the number of words that follow each command in a sentence, without flags.
var operandCounts = map[string]int{
	"add": 1, "get": 1, "rm": 1, "send": 1, "forget": 1, "verify": 0, "help": 1, "config": 1,
	"daemon": 0, "ls": 0, "lan": 0, "status": 0, "transfers": 0, "inbox": 0, "stop": 0, "id": 0,
}

var flagsWithValue = []string{"-o", "--to", "--name", "--expire", "--extend", "--from", "--path", "--peer", "--bootstrap", "--exclude", "--timeout"}

func isFlag(word string) bool { return len(word) > 1 && word[0] == '-' }

// findSuggestions returns the arguments of the commands that a sentence suggests. typed has the arguments of the command that
// has printed it.
func findSuggestions(sentence string, typed []string) (commands [][]string) {
	for _, rest := range strings.Split(sentence, "p2pshare ")[1:] {
		if args := cutCommand(rest); args != nil {
			commands = append(commands, args)
		}
	}
	for _, m := range flagHintPattern.FindAllStringSubmatch(sentence, -1) {
		commands = append(commands, slices.Concat(typed, strings.Fields(m[1])))
	}
	if strings.Contains(sentence, "run the same command again") {
		commands = append(commands, typed)
	}
	return commands
}

// cutCommand returns the arguments with which a text begins, or nil if it begins with no known command.
func cutCommand(text string) (args []string) {
	missing := -1 // operands; -1 before the command's name
	for _, word := range wordPattern.FindAllString(text, -1) {
		arg := strings.TrimRight(word, ",;:")
		count, isCommand := operandCounts[arg]
		switch {
		case len(args) > 0 && slices.Contains(flagsWithValue, args[len(args)-1]):
		case arg == "--extend":
			missing = 0
		case isFlag(arg):
		case missing < 0 && isCommand:
			missing = count
		case missing < 0:
			return nil
		case missing == 0:
			return args
		case arg == "set":
			missing = 2
		case arg == "unset":
			missing = 1
		default:
			missing--
		}
		args = append(args, strings.Trim(arg, "'"))
		if arg != word {
			break
		}
	}
	if missing < 0 {
		return nil
	}
	return args
}

func splitWords(line string) []string {
	words := wordPattern.FindAllString(line, -1)
	for i, word := range words {
		words[i] = strings.Trim(word, "'")
	}
	return words
}
