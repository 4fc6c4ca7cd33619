package sharing

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/control"
	"github.com/p2pshare/p2pshare/cli/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/config"
	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/console"
	"github.com/p2pshare/p2pshare/cli/internal/human"
	"github.com/p2pshare/p2pshare/share"
)

// FindCommand returns the command p2pshare find.
func FindCommand(con *console.Console) *cobra.Command {
	var without []string
	var explain, literal bool
	cmd := &cobra.Command{
		Use:   "find WORD…",
		Short: "Search for shared files by words of their names",
		Long: `It searches the shares of this device, of its groups and of the local network, and
asks the devices that the DHT lists for the rarest word. A name must contain all
words. Results appear on stderr as they arrive, and are listed at the end, the best
first: more trusted, reachable, and reported from more networks. Names inside
shared folders are not searched.

  -WORD           leave out names with this word; --without WORD does the same
  "final report"  these words in this order; there are no operators in quotes
  ext:pdf         names that end in .pdf; of several, any one matches
  size:>10M       larger files; also <, >=, <= and 1M..10M

A search asks a limited number of devices for a few seconds. It prints "partial" if
there may be more results.`,
		Example: "  p2pshare find report 2024\n  p2pshare find report -draft ext:pdf 'size:>1M'\n  p2pshare find '\"final report\"'",
		Args:    console.ExpectArgs("a WORD", 1, -1),
		RunE: func(cmd *cobra.Command, args []string) error {
			req := control.FindRequest{Query: argsToQueryParts(args, without), Explain: explain, Literal: literal}
			if _, err := share.ParseQuery(req.Query...); err != nil {
				return err
			}
			return runFind(con, cmd, req)
		},
	}
	flags := cmd.Flags()
	console.AddListFlag(cmd, &without, "without", "leave out names with this `WORD`, like -WORD (repeatable)")
	flags.BoolVar(&explain, "explain", false, "print one line for each source that was tried")
	flags.BoolVar(&literal, "literal", false, "search even for words that may be a part of a code")
	config.AddNetworkFlags(cmd)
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

// RewriteExcludedWords replaces each -WORD in the arguments of find by --without=WORD, because cobra would parse it
// as short flags. Arguments that consist only of existing short flags, such as -v and -qv, remain.
func RewriteExcludedWords(root *cobra.Command, args []string) []string {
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

func runFind(con *console.Console, cmd *cobra.Command, req control.FindRequest) error {
	s, err := config.Read(con, cmd)
	if err != nil {
		return err
	}
	ctx, cancel := connect.WithTimeout(cmd.Context(), s.Timeout)
	defer cancel()
	req.Peers = s.TakePeersForRequest()
	return connect.Run(ctx, con, s, connect.NeedNetwork, func(ctx context.Context, use *connect.Session) error {
		live := &searchPrinter{con: con, progress: con.NewProgress()}
		err := console.PrintLines(con, use.Find(ctx, req, live.printEvent), "", func(h share.Hit) string { return hitLine(h, con.OutStyle()) })
		live.eraseAll()
		return err
	})
}

const hitsShown = 8

// On a terminal, searchPrinter redraws a list. Otherwise it prints a line for each new result.
type searchPrinter struct {
	con      *console.Console
	progress *console.Progress
	hits     []share.Hit
	drawn    int // number of lines that the list takes on the terminal
}

func (f *searchPrinter) printEvent(e api.Event) {
	con := f.con
	switch e := e.(type) {
	case *control.Found:
		f.showHit(e)
	case *control.Searched:
		f.eraseAll()
		if con.JSON && !con.Quiet {
			con.EmitJSON(e)
		}
		if !con.JSON {
			for _, why := range e.Why {
				con.PrintNote("partial: %s", why)
			}
		}
	default:
		f.eraseList()
		f.progress.PrintEvent(e)
		f.drawList()
	}
}

func (f *searchPrinter) showHit(e *control.Found) {
	con := f.con
	i := slices.IndexFunc(f.hits, func(h share.Hit) bool { return h.ID == e.ID })
	known := i >= 0
	if known {
		f.hits[i] = e.Hit
	} else {
		f.hits = append(f.hits, e.Hit)
	}
	switch {
	case con.Quiet:
	case con.JSON:
		con.EmitJSON(e)
	case f.progress.Width != nil:
		f.eraseList()
		f.drawList()
	case !known:
		fmt.Fprintf(con.IO.Err, "+ %s\n", hitLine(e.Hit, console.Style{}))
	}
}

// drawList prints the list, starting at the cursor's line.
func (f *searchPrinter) drawList() {
	con := f.con
	if f.progress.Width == nil || len(f.hits) == 0 {
		return
	}
	f.progress.EraseBar()
	width := max(f.progress.Width()-1, 20)
	shown := f.hits[max(0, len(f.hits)-hitsShown):]
	for _, h := range shown {
		fmt.Fprintf(con.IO.Err, "%s\n", human.Clip(hitLine(h, console.Style{}), width))
	}
	fmt.Fprintf(con.IO.Err, "%s found so far\n", human.Plural(len(f.hits), "content"))
	f.drawn = len(shown) + 1
}

func (f *searchPrinter) eraseList() {
	if f.drawn > 0 {
		f.progress.EraseBar()
		fmt.Fprintf(f.con.IO.Err, "\x1b[%dA\r\x1b[J", f.drawn)
		f.drawn = 0
	}
}

func (f *searchPrinter) eraseAll() {
	f.eraseList()
	f.progress.EraseBar()
}

func hitLine(h share.Hit, style console.Style) string {
	where := make([]string, len(h.Where))
	for i, w := range h.Where {
		where[i] = share.Escape(w)
	}
	line := fmt.Sprintf("%9s  %s  %s  %s", human.SizeOrUnknown(h.Size), style.Dim(h.ID.Short()), human.Name(h.Name, h.Kind), strings.Join(where, ", "))
	if n := len(h.Publishers); n > 0 {
		line += ", " + human.Plural(n, "publisher")
		if h.Networks > 0 && h.Networks < n {
			line += " in " + human.Plural(h.Networks, "network")
		}
	}
	if !h.Verified && !h.Reachable {
		line += ", not reachable"
	}
	if h.Mixed != "" {
		line += ", mixes " + h.Mixed
	}
	if h.Like != "" {
		line += ", " + human.LookalikeWarning(string(h.Like))
	}
	return line + human.NoteSuffix(h.Note)
}
