package help

import (
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/p2pshare/p2pshare/cli/internal/user/config"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/manual"
	"github.com/p2pshare/p2pshare/node/kit/patience"
	"github.com/p2pshare/p2pshare/share"
)

// Completion of arguments asks the running daemon for shares, pins, trusted peers and offers. Without a
// daemon there are no suggestions, because starting a peer would take too long. Peers outside the local
// network are never asked.

// CompletionCommand returns the command p2pshare completion.
func CompletionCommand(con *console.Console) *cobra.Command {
	return &cobra.Command{
		Use:                   "completion bash|zsh|fish|powershell",
		Short:                 "Print a completion script for a shell",
		Example:               "  eval \"$(p2pshare completion bash)\"\n  p2pshare completion fish > ~/.config/fish/completions/p2pshare.fish",
		Args:                  console.ExpectArgs("one of bash, zsh, fish, powershell", 1, 1),
		ValidArgs:             []string{"bash", "zsh", "fish", "powershell"},
		DisableFlagsInUseLine: true,
		RunE: func(cmd *cobra.Command, args []string) error {
			if slices.Contains(cmd.ValidArgs, args[0]) {
				return writeCompletion(con.Out, cmd.Root(), args[0])
			}
			return console.UsageError(cmd, "no completion for the shell %q", args[0])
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

// AddCompletion makes shells complete the arguments and the flags of the commands. root must have all commands.
func AddCompletion(con *console.Console, root *cobra.Command) {
	addArgumentCompletion(con, root)
	addFlagCompletion(con, root)
	addWordCompletion(root)
}

func addArgumentCompletion(con *console.Console, root *cobra.Command) {
	for _, name := range []string{"get", "receive", "sync"} {
		mustFindCommand(root, name).ValidArgsFunction = completeCode
	}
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
		"pins":           {list: []completer{completePinnedNames}},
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
		cmd := mustFindCommand(root, path)
		cmd.ValidArgsFunction = newCompletionFunc(con, of.files, cmd.ValidArgsFunction, of.list...)
	}
}

func addFlagCompletion(con *console.Console, root *cobra.Command) {
	petnames := func(cmd *cobra.Command, _ []string, typed string) ([]string, cobra.ShellCompDirective) {
		return completePetnames(con, cmd, typed), cobra.ShellCompDirectiveNoFileComp
	}
	mustFindCommand(root, "add").RegisterFlagCompletionFunc("to", petnames)
	mustFindCommand(root, "send").RegisterFlagCompletionFunc("to", petnames)
	mustFindCommand(root, "send").RegisterFlagCompletionFunc("at", petnames)
	mustFindCommand(root, "sync").RegisterFlagCompletionFunc("remove", newCompletionFunc(con, false, nil, completeSyncedDevices))
	eachCommand(root, func(cmd *cobra.Command) {
		if cmd.Flags().Lookup("group") != nil {
			cmd.RegisterFlagCompletionFunc("group", newCompletionFunc(con, false, nil, completeGroupNames))
		}
	})
}

// addWordCompletion completes the arguments that come from a fixed list of words.
func addWordCompletion(root *cobra.Command) {
	for path, words := range map[string]func() []string{
		"config": func() []string { return append([]string{"home"}, config.Keys()...) },
		"help": func() []string {
			return append(console.SubcommandNames(root), slices.DeleteFunc(manual.Topics(), isListedCommand)...)
		},
		"man": func() []string { return console.SubcommandNames(root) },
	} {
		if cmd, _, err := root.Find([]string{path}); err == nil && cmd != root {
			cmd.ValidArgsFunction = func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
				return words(), cobra.ShellCompDirectiveNoFileComp
			}
		}
	}
}

func mustFindCommand(root *cobra.Command, path string) *cobra.Command {
	cmd, _, err := root.Find(strings.Fields(path))
	if err != nil {
		panic(err) // a command was renamed, but not in this file
	}
	return cmd
}

// StripUsageBackquotes removes the backquotes from the descriptions of all flags, because shells would print them.
func StripUsageBackquotes(root *cobra.Command) {
	eachCommand(root, func(cmd *cobra.Command) {
		for _, flags := range []*pflag.FlagSet{cmd.Flags(), cmd.PersistentFlags()} {
			flags.VisitAll(func(f *pflag.Flag) { _, f.Usage = pflag.UnquoteUsage(f) })
		}
	})
}

// completeMax is the longest time that the user waits after pressing Tab, and candidatesMax the maximum
// number of suggestions.
const (
	completeMax   = time.Second
	candidatesMax = 1000
)

// newCompletionFunc returns a completion function. It first calls first, which may be nil. Only if that suggests nothing, it
// asks the running daemon with the completers in list.
func newCompletionFunc(con *console.Console, alsoPaths bool, first cobra.CompletionFunc, list ...completer) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
		directive := cobra.ShellCompDirectiveNoFileComp
		if alsoPaths || strings.ContainsAny(typed, `/\`) { // the user is typing a path
			directive = cobra.ShellCompDirectiveDefault
		}
		var found []string
		if first != nil {
			found, _ = first(cmd, args, typed)
			if len(found) > 0 {
				return found, cobra.ShellCompDirectiveNoFileComp
			}
		}
		s, err := config.Read(con, cmd)
		if err != nil {
			return nil, directive
		}
		ctx, cancel := patience.WithTimeout(cmd.Context(), completeMax)
		defer cancel()
		client, err := con.Connect(ctx, s.Home)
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
