package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/p2pshare/p2pshare/cli/control/api"

	"github.com/p2pshare/p2pshare/cli/control"
	"github.com/p2pshare/p2pshare/share"
	"github.com/spf13/cobra"
)

func (a *app) findCommand() *cobra.Command {
	var without []string
	var explain bool
	cmd := &cobra.Command{
		Use:   "find WORD…",
		Short: "Search for shared files by words of their names",
		Long: `It searches the shares of this peer, of its groups and of the local network, and
asks the peers that the DHT lists for the rarest word. A name must contain all
words. Results appear on stderr as they arrive, and are listed at the end, the best
first: more trusted, reachable, and reported from more networks. Names inside
shared directories are not searched.

  -WORD           leave out names with this word; --without WORD does the same
  "final report"  these words in this order; there are no operators in quotes
  ext:pdf         names that end in .pdf; of several, any one matches
  size:>10M       larger files; also <, >=, <= and 1M..10M

A search asks a limited number of peers for a few seconds. It prints "partial" if
there may be more results.`,
		Example: "  p2pshare find report 2024\n  p2pshare find report -draft ext:pdf 'size:>1M'\n  p2pshare find '\"final report\"'",
		Args:    expectArgs("a WORD", 1, -1),
		RunE: func(cmd *cobra.Command, args []string) error {
			req := control.FindRequest{Query: argsToQueryParts(args, without), Explain: explain}
			if _, err := share.ParseQuery(req.Query...); err != nil {
				return err
			}
			return a.runFind(cmd, req)
		},
	}
	flags := cmd.Flags()
	addListFlag(cmd, &without, "without", "leave out names with this `WORD`, like -WORD (repeatable)")
	flags.BoolVar(&explain, "explain", false, "print one line for each source that was tried")
	addNetworkFlags(cmd)
	return cmd
}

// argsToQueryParts converts the arguments of find to the parts that share.ParseQuery expects. An argument with
// spaces was quoted in the shell, so it is quoted in the query as well.
func argsToQueryParts(args, without []string) []string {
	quote := func(arg string) string {
		minus := ""
		if rest, ok := strings.CutPrefix(arg, "-"); ok {
			minus, arg = "-", rest
		}
		if strings.ContainsFunc(arg, unicode.IsSpace) && !strings.Contains(arg, `"`) {
			arg = `"` + arg + `"`
		}
		return minus + arg
	}
	var parts []string
	for _, arg := range args {
		parts = append(parts, quote(arg))
	}
	for _, arg := range without {
		parts = append(parts, quote("-"+arg))
	}
	return parts
}

// rewriteExcludedWords replaces each -WORD in the arguments of find by --without=WORD, because cobra would parse it
// as short flags. Arguments that consist only of existing short flags, such as -v and -qv, remain.
func rewriteExcludedWords(root *cobra.Command, args []string) []string {
	cmd, _, err := root.Find(args)
	if err != nil || cmd.Name() != "find" {
		return args
	}
	cmd.InitDefaultHelpFlag()
	isFlag := func(letter rune) bool {
		s := string(letter)
		return letter < unicode.MaxASCII && (cmd.Flags().ShorthandLookup(s) != nil || cmd.InheritedFlags().ShorthandLookup(s) != nil)
	}
	args = slices.Clone(args)
	for i, arg := range args {
		if arg == "--" {
			break
		}
		word, ok := strings.CutPrefix(arg, "-")
		if !ok || word == "" || word[0] == '-' || !strings.ContainsFunc(word, func(r rune) bool { return !isFlag(r) }) {
			continue
		}
		args[i] = "--without=" + word
	}
	return args
}

func (a *app) runFind(cmd *cobra.Command, req control.FindRequest) error {
	s, err := a.readSettings(cmd)
	if err != nil {
		return err
	}
	ctx, cancel := withOptionalTimeout(cmd.Context(), s.timeout)
	defer cancel()
	req.Peers = s.takePeersForRequest()
	return a.connectAndRun(ctx, s, needNetwork, func(ctx context.Context, use *session) error {
		live := &searchPrinter{progress: a.newProgress()}
		err := printLines(a, use.Find(ctx, req, live.printEvent), "", hitLine)
		live.eraseAll()
		return err
	})
}

const hitsShown = 8

// On a terminal, searchPrinter redraws a list. Otherwise it prints a line for each new result.
type searchPrinter struct {
	progress *progress
	hits     []share.Hit
	drawn    int // number of lines that the list takes on the terminal
}

func (f *searchPrinter) printEvent(e api.Event) {
	a := f.progress.app
	switch e := e.(type) {
	case *control.Found:
		f.showHit(e)
	case *control.Searched:
		f.eraseAll()
		if a.json && !a.quiet {
			a.emitJSON(e)
		}
		if !a.json {
			for _, why := range e.Why {
				a.printNote("partial: %s", why)
			}
		}
	default:
		f.eraseList()
		f.progress.printEvent(e)
		f.drawList()
	}
}

func (f *searchPrinter) showHit(e *control.Found) {
	a := f.progress.app
	i := slices.IndexFunc(f.hits, func(h share.Hit) bool { return h.ID == e.ID })
	known := i >= 0
	if known {
		f.hits[i] = e.Hit
	} else {
		f.hits = append(f.hits, e.Hit)
	}
	switch {
	case a.quiet:
	case a.json:
		a.emitJSON(e)
	case f.progress.width != nil:
		f.eraseList()
		f.drawList()
	case !known:
		fmt.Fprintf(a.io.Err, "+ %s\n", hitLine(e.Hit))
	}
}

// drawList prints the list, starting at the cursor's line.
func (f *searchPrinter) drawList() {
	a := f.progress.app
	if f.progress.width == nil || len(f.hits) == 0 {
		return
	}
	f.progress.eraseBar()
	width := max(f.progress.width()-1, 20)
	shown := f.hits[max(0, len(f.hits)-hitsShown):]
	for _, h := range shown {
		fmt.Fprintf(a.io.Err, "%s\n", clipToColumns(hitLine(h), width))
	}
	fmt.Fprintf(a.io.Err, "%s found so far\n", plural(len(f.hits), "content"))
	f.drawn = len(shown) + 1
}

func (f *searchPrinter) eraseList() {
	if f.drawn > 0 {
		f.progress.eraseBar()
		fmt.Fprintf(f.progress.app.io.Err, "\x1b[%dA\r\x1b[J", f.drawn)
		f.drawn = 0
	}
}

func (f *searchPrinter) eraseAll() {
	f.eraseList()
	f.progress.eraseBar()
}

func hitLine(h share.Hit) string {
	where := make([]string, len(h.Where))
	for i, w := range h.Where {
		where[i] = share.Escape(w)
	}
	line := fmt.Sprintf("%9s  %s  %s  %s", sizeOrUnknownText(h.Size), h.ID.Short(), nameText(h.Name, h.Kind), strings.Join(where, ", "))
	if n := len(h.Publishers); n > 0 {
		line += ", " + plural(n, "publisher")
		if h.Networks > 0 && h.Networks < n {
			line += " in " + plural(h.Networks, "network")
		}
	}
	switch {
	case h.Verified:
	case h.Reachable:
		line += ", unverified"
	default:
		line += ", not reachable"
	}
	if h.Mixed != "" {
		line += ", mixes " + h.Mixed
	}
	if h.Like != "" {
		line += ", " + lookalikeWarning(string(h.Like))
	}
	return line + quotedNoteSuffix(h.Note)
}
