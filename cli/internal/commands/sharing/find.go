package sharing

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"
	"unicode"

	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/config"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/share"
)

// FindCommand returns the command p2pshare find.
func FindCommand(con *console.Console) *cobra.Command {
	var without []string
	var explain, literal bool
	cmd := &cobra.Command{
		Use:   "find WORD…",
		Short: "Search for shared files by words of their names",
		Long: `It searches this device, the local network, your contacts and your groups, also
inside folders. Case and accents do not matter. The best results come first,
each with the word that p2pshare get takes.

Of other devices it finds only the names of shares, through the DHT. A name must
contain all words, or one if its folders have the others.

  -WORD           leave out names with this word; --without WORD does the same
  "final report"  these words in this order; there are no operators in quotes
  ext:pdf         names that end in .pdf; of several, any one matches
  size:>10M       larger files; also <, >=, <= and 1M..10M

If something could not be searched, the error or a line that begins with "partial"
says what. Without a result, the exit code is 7 if a device or pin was left out.`,
		Example: `  p2pshare find report 2024            # names with both words
  p2pshare find report -draft ext:pdf  # PDFs without the word draft
  p2pshare find holiday 'size:>100M'   # large files
  p2pshare find '"final report"'`,
		Args: console.ExpectArgs("a WORD", 1, -1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if refusal := console.RefuseWebAddress(strings.Join(args, " ")); refusal != nil {
				return refusal
			}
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
	flags.BoolVar(&literal, "literal", false, "search even for a number and words that resemble a code")
	config.AddNetworkFlags(cmd)
	return cmd
}

// argsToQueryParts converts the arguments of find to the parts that share.ParseQuery expects. An argument with
// spaces was quoted in the shell, so it is quoted in the query as well.
func argsToQueryParts(args, without []string) []string {
	quote := func(arg string) string {
		minus := ""
		if rest, ok := strings.CutPrefix(arg, "-"); ok {
			minus = "-"
			arg = rest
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
		defer live.eraseAll()
		hits := use.Find(ctx, req, live.printEvent)
		if con.IsBrief() {
			return live.printTable(hits)
		}
		return console.PrintLines(con, hits, "", func(h share.Hit) string { return hitLine(h, con.OutStyle()) })
	})
}

const hitsShown = 8

// On a terminal, searchPrinter redraws a list. Otherwise it prints a line for each new result.
type searchPrinter struct {
	con      *console.Console
	progress *console.Progress
	hits     []share.Hit
	gaps     []string // what was not searched, if it waits for the end of the table
	drawn    int      // number of lines that the list takes on the terminal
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
		f.gaps = e.Why
		if !con.JSON && !con.IsBrief() {
			f.printGaps()
		}
	default:
		f.eraseList()
		f.progress.PrintEvent(e)
		f.drawList()
	}
}

func (f *searchPrinter) printGaps() {
	for _, why := range f.gaps {
		f.con.PrintNote("partial: %s", why)
	}
}

func (f *searchPrinter) printTable(results iter.Seq2[share.Hit, error]) error {
	var hits []share.Hit
	uses := map[string]int{} // of each name by shares
	for h, err := range results {
		if err != nil {
			f.eraseAll()
			f.printGaps()
			return err
		}
		hits = append(hits, h)
		if h.Inside == nil {
			uses[h.Name.Lookup()]++
		}
	}
	devices := f.con.Devices()
	var rows [][]string
	for _, h := range hits {
		size := ""
		if h.Size >= 0 {
			size = human.Size(h.Size)
		}
		remarks := strings.TrimLeft(hitWarnings(h)+human.NoteSuffix(h.Note), ",: ")
		rows = append(rows, []string{size, hitWord(h, uses[h.Name.Lookup()] == 1), hitOrigin(h, devices), remarks})
	}
	f.con.PrintTable([]human.Column{{Header: "SIZE", IsNumber: true}, {Header: "GET IT AS"}, {Header: "FROM", IsProse: true}, {Header: "NOTE", IsProse: true}}, rows)
	f.con.Out.Flush()
	f.printGaps()
	return nil
}

// hitWord returns the argument with which get downloads a result.
func hitWord(h share.Hit, hasUniqueName bool) string {
	word := string(h.Name)
	switch {
	case h.Inside != nil:
		word = h.Inside.What
	case !hasUniqueName:
		word += "#" + h.ID.Short()
	case human.NameArgument(word) != fault.QuoteForShell(word):
		return human.NameArgument(word)
	}
	if h.Kind == share.KindDir && (h.Inside != nil || hasUniqueName) {
		word += "/"
	}
	if strings.HasPrefix(word, "-") {
		return "-- " + fault.QuoteForShell(word)
	}
	return fault.QuoteForShell(word)
}

// originsMax is how many publishers of a result are named.
const originsMax = 2

// hitOrigin names the publishers and the groups of a result.
func hitOrigin(h share.Hit, devices human.Devices) string {
	var who []string
	for _, p := range h.Publishers[:min(len(h.Publishers), originsMax)] {
		if p == devices.Self {
			who = append(who, "this device")
		} else {
			who = append(who, devices.Peer(p, ""))
		}
	}
	if more := len(h.Publishers) - originsMax; more > 0 {
		who = append(who, fmt.Sprintf("%d more", more))
	}
	for _, where := range h.Where {
		if strings.HasPrefix(where, "group ") {
			who = append(who, share.Escape(where))
		}
	}
	return strings.Join(who, ", ")
}

func (f *searchPrinter) showHit(e *control.Found) {
	con := f.con
	isSameShare := func(h share.Hit) bool { return h.ID == e.ID && h.Inside == nil && e.Inside == nil }
	i := slices.IndexFunc(f.hits, func(h share.Hit) bool { return isSameShare(h) || h.IsSameEntry(e.Hit) })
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
		line := hitLine(h, console.Style{})
		if con.IsBrief() {
			line = hitWord(h, true)
		}
		fmt.Fprintf(con.IO.Err, "%s\n", human.Clip(line, width))
	}
	fmt.Fprintf(con.IO.Err, "%s found so far\n", human.Plural(len(f.hits), "result"))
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
	id := h.ID.Short()
	name := human.Name(h.Name, h.Kind)
	if h.ID.IsZero() {
		id = ""
	}
	if h.Inside != nil {
		name = hitWord(h, true)
	}
	line := fmt.Sprintf("%9s  %s  %s  %s", human.SizeOrUnknown(h.Size), style.Dim(fmt.Sprintf("%8s", id)), name, strings.Join(where, ", "))
	if n := len(h.Publishers); n > 0 {
		line += ", " + human.Plural(n, "publisher")
		if h.Networks > 0 && h.Networks < n {
			line += " in " + human.Plural(h.Networks, "network")
		}
	}
	return line + hitWarnings(h) + human.NoteSuffix(h.Note)
}

// hitWarnings returns a text in which a comma stands before each warning.
func hitWarnings(h share.Hit) (line string) {
	if !h.Verified && !h.Reachable {
		line += ", not reachable"
	}
	if h.Mixed != "" {
		line += ", mixes " + h.Mixed
	}
	if h.Like != "" {
		line += ", " + human.LookalikeWarning(string(h.Like))
	}
	return line
}
