package cli

import (
	"context"
	"io"
	"iter"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/cli/control"
	"github.com/p2pshare/p2pshare/cli/control/groups"
	"github.com/p2pshare/p2pshare/cli/control/jobs"
	"github.com/p2pshare/p2pshare/cli/manual"
	"github.com/p2pshare/p2pshare/node/patience"
	"github.com/p2pshare/p2pshare/share"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Completion of arguments asks the running daemon for shares, pins, trusted peers and offers. Without a
// daemon there are no suggestions, because starting a peer would take too long. Peers outside the local
// network are never asked.

// completeMax is the longest time that the user waits after pressing Tab, and candidatesMax the maximum
// number of suggestions.
const (
	completeMax   = time.Second
	candidatesMax = 1000
)

type completer func(ctx context.Context, c *control.Client, add func(text, about string))

func (a *app) registerArgumentCompletion(root *cobra.Command) {
	for path, of := range map[string]struct {
		files bool // the argument can also be a path
		list  []completer
	}{
		"get":            {list: []completer{completePinnedNames, completeNeighborShares}}, // a neighbor that does not answer takes the rest of the time
		"rm":             {list: []completer{completeOwnShares}},
		"ls":             {list: []completer{completeOwnDirs, completeNeighborShares}},
		"verify":         {list: []completer{completeOwnShares}},
		"serve-link":     {files: true, list: []completer{completeOwnShares}},
		"pin":            {files: true, list: []completer{completeOwnShares, completeNeighborShares}},
		"sync":           {files: true, list: []completer{completeSyncedDirs}},
		"unpin":          {list: []completer{completePinnedNames}},
		"trust":          {list: []completer{completeNeighborPeers}},
		"untrust":        {list: []completer{trustEntryCompleter("petname")}},
		"forget":         {list: []completer{trustEntryCompleter("choice")}},
		"block":          {list: []completer{completeNeighborPeers}},
		"unblock":        {list: []completer{trustEntryCompleter("block")}},
		"group unfollow": {list: []completer{completeGroupNames}},
		"group grant":    {list: []completer{completeMemberPeers}},
		"group revoke":   {list: []completer{completeMemberPeers}},
		"group remove":   {list: []completer{completeMemberPeers}},

		"transfers pause":  {list: []completer{completeTransferIDs}},
		"transfers resume": {list: []completer{completeTransferIDs}},
		"transfers cancel": {list: []completer{completeTransferIDs}},
		"inbox accept":     {list: []completer{completeInboxIDs}},
		"inbox decline":    {list: []completer{completeInboxIDs}},
		"inbox end":        {list: []completer{completeSentOfferIDs}},
	} {
		cmd, _, err := root.Find(strings.Fields(path))
		if err != nil {
			panic(err) // a command was renamed, but not in this table
		}
		cmd.ValidArgsFunction = a.newCompletionFunc(of.files, cmd.ValidArgsFunction, of.list...)
	}
	eachCommand(root, func(cmd *cobra.Command) {
		if cmd.Flags().Lookup("group") != nil {
			cmd.RegisterFlagCompletionFunc("group", a.newCompletionFunc(false, nil, completeGroupNames))
		}
	})
	for path, words := range map[string]func() []string{
		"config": func() []string { return append([]string{"home"}, settingKeys()...) },
		"help": func() []string {
			return append(subcommandNames(root), slices.DeleteFunc(manual.Topics(), isCommand)...)
		},
		"man": func() []string { return subcommandNames(root) },
	} {
		if cmd, _, err := root.Find([]string{path}); err == nil && cmd != root {
			cmd.ValidArgsFunction = func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
				return words(), cobra.ShellCompDirectiveNoFileComp
			}
		}
	}
}

func eachCommand(cmd *cobra.Command, fn func(*cobra.Command)) {
	fn(cmd)
	for _, c := range cmd.Commands() {
		eachCommand(c, fn)
	}
}

// stripUsageBackquotes removes backquotes from flag descriptions, because shells would print them.
func stripUsageBackquotes(cmd *cobra.Command) {
	for _, flags := range []*pflag.FlagSet{cmd.Flags(), cmd.PersistentFlags()} {
		flags.VisitAll(func(f *pflag.Flag) { _, f.Usage = pflag.UnquoteUsage(f) })
	}
}

// newCompletionFunc returns a completion function. It first calls first, which may be nil. Only if that suggests nothing, it
// asks the running daemon with the completers in list.
func (a *app) newCompletionFunc(alsoPaths bool, first cobra.CompletionFunc, list ...completer) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
		directive := cobra.ShellCompDirectiveNoFileComp
		if alsoPaths || strings.ContainsAny(typed, `/\`) { // the user is typing a path
			directive = cobra.ShellCompDirectiveDefault
		}
		var found []string
		if first != nil {
			if found, _ = first(cmd, args, typed); len(found) > 0 {
				return found, cobra.ShellCompDirectiveNoFileComp
			}
		}
		s, err := a.readSettings(cmd)
		if err != nil {
			return nil, directive
		}
		ctx, cancel := patience.WithTimeout(cmd.Context(), completeMax)
		defer cancel()
		client, err := control.Connect(ctx, s.home)
		if err != nil {
			return nil, directive
		}
		defer client.Close()
		taken := map[string]bool{}
		for _, one := range list {
			one(ctx, client, func(text, about string) {
				if text == "" || taken[text] || slices.Contains(args, text) || len(found) == candidatesMax ||
					!strings.HasPrefix(text, typed) || share.Escape(text) != text {
					return // share.Escape changes names that a terminal can't show; the user can type the ID instead
				}
				taken[text] = true
				if about != "" {
					text += "\t" + share.Escape(about)
				}
				found = append(found, text)
			})
		}
		return found, directive
	}
}

func forEachUntilError[T any](lines iter.Seq2[T, error], fn func(T)) {
	for l, err := range lines {
		if err != nil {
			return
		}
		fn(l)
	}
}

// nameUnlessFlagLike returns name, or fallback if name begins with -, because a command would parse that name as a flag.
func nameUnlessFlagLike(name, fallback string) string {
	if strings.HasPrefix(name, "-") {
		return fallback
	}
	return name
}

func completeOwnShares(ctx context.Context, c *control.Client, add func(text, about string)) {
	forEachUntilError(c.Shares(ctx), func(l control.Listed) { add(nameUnlessFlagLike(l.Name, l.Path), sizeText(l.Size)) })
}

func completeOwnDirs(ctx context.Context, c *control.Client, add func(text, about string)) {
	forEachUntilError(c.Shares(ctx), func(l control.Listed) {
		if l.Kind == share.KindDir {
			add(nameUnlessFlagLike(l.Name, l.ID.String()), sizeText(l.Size))
		}
	})
}

func completeNeighborShares(ctx context.Context, c *control.Client, add func(text, about string)) {
	forEachUntilError(c.Neighbors(ctx, control.ProbeRequest{}), func(n control.Neighbor) {
		for _, s := range n.First {
			add(nameUnlessFlagLike(s.Name, s.ID.String()), sizeText(s.Size)+", "+aliasText(n.Name))
		}
	})
}

func completeNeighborPeers(ctx context.Context, c *control.Client, add func(text, about string)) {
	forEachUntilError(c.Neighbors(ctx, control.ProbeRequest{}), func(n control.Neighbor) { add(n.Peer.String(), aliasText(n.Name)) })
}

func completePinnedNames(ctx context.Context, c *control.Client, add func(text, about string)) {
	forEachUntilError(c.Pins(ctx, url.Values{"stale": {"true"}}), func(p groups.PinLine) { add(nameUnlessFlagLike(p.Name, p.ID.String()), sizeText(p.Size)+", pinned") })
}

func completeGroupNames(ctx context.Context, c *control.Client, add func(text, about string)) {
	forEachUntilError(c.Groups(ctx, ""), func(g groups.GroupStatus) { add(g.Group, "") })
}

func completeMemberPeers(ctx context.Context, c *control.Client, add func(text, about string)) {
	forEachUntilError(c.GroupMembers(ctx, url.Values{"stale": {"true"}}), func(m groups.MemberLine) { add(string(m.Peer), "") })
}

func completeTransferIDs(ctx context.Context, c *control.Client, add func(text, about string)) {
	forEachUntilError(c.Transfers(ctx), func(t jobs.Transfer) { add(t.ID, t.Name) })
}

func completeInboxIDs(ctx context.Context, c *control.Client, add func(text, about string)) {
	forEachUntilError(c.Inbox(ctx, false), func(o share.Offer) { add(o.ID, o.Alias) })
}

func completeSentOfferIDs(ctx context.Context, c *control.Client, add func(text, about string)) {
	forEachUntilError(c.Offers(ctx), func(o share.Offer) { add(o.ID, string(o.State)) })
}

func trustEntryCompleter(kind string) completer {
	return func(ctx context.Context, c *control.Client, add func(text, about string)) {
		forEachUntilError(c.Names(ctx), func(e control.TrustEntry) {
			switch {
			case e.Kind != kind:
			case kind == "choice":
				add(string(e.Name), "")
			case kind == "petname":
				add(string(e.Petname), e.Peer.String())
			case e.Peer != "":
				add(e.Peer.String(), string(e.Petname))
			default:
				add(e.ID.String(), "")
			}
		})
	}
}

func (a *app) completionCommand() *cobra.Command {
	return &cobra.Command{
		Use:                   "completion bash|zsh|fish|powershell",
		Short:                 "Print a completion script for a shell",
		Example:               "  source <(p2pshare completion bash)\n  p2pshare completion fish > ~/.config/fish/completions/p2pshare.fish",
		Args:                  expectArgs("one of bash, zsh, fish, powershell", 1, 1),
		ValidArgs:             []string{"bash", "zsh", "fish", "powershell"},
		DisableFlagsInUseLine: true,
		RunE: func(cmd *cobra.Command, args []string) error {
			if slices.Contains(cmd.ValidArgs, args[0]) {
				return writeCompletion(a.out, cmd.Root(), args[0])
			}
			return commandUsageError(cmd, "no completion for the shell %q", args[0])
		},
	}
}

func writeCompletion(w io.Writer, root *cobra.Command, shell string) error {
	switch shell {
	case "zsh":
		return root.GenZshCompletion(w)
	case "fish":
		return root.GenFishCompletion(w, true)
	case "powershell":
		return root.GenPowerShellCompletionWithDesc(w)
	}
	_, err := io.WriteString(w, bashCompletion)
	return err
}
