package sharing

import (
	"context"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/share"
	"github.com/spf13/cobra"
)

// checkNameLinkOrID checks the name, link or ID that the user has given. If it is invalid, the error has a hint. A
// publisher that is not in the trust book is left to the peer because it may be a device or a folder.
func checkNameLinkOrID(cmd *cobra.Command, what string, literal bool) error {
	_, err := share.ParseTyped(what, share.InterpretOptions{Literal: literal})
	if err == nil {
		return nil
	}
	_, notHere := os.Stat(what)
	switch word, command, refusal := api.FindGroupWord(what); {
	case refusal != nil:
		return refusal.WithHint("p2pshare group %s %s", command, word)
	case notHere == nil && cmd.Name() == "ls":
		return console.WithHint(err, "that is not shared; p2pshare ls without an argument lists what is", fault.Usage)
	case notHere == nil:
		return console.WithHint(err, "that is a file on this device; to share it, run p2pshare add "+fault.QuoteForShell(what), fault.Usage)
	}
	return err
}

// addNotSharedHint adds a hint to the error for an argument that names no share: a share with a similar name, or
// the shared directory that contains the file.
func addNotSharedHint(ctx context.Context, use *connect.Session, what string, err error) error {
	if e := fault.Of(err); e == nil || e.Kind != fault.KindNotShared {
		return err
	}
	spelled := map[string]string{}
	elsewhere := ""
	for l, listErr := range use.Shares(ctx) {
		if listErr != nil {
			return err
		}
		abs, pathErr := share.AbsolutePath(what)
		if l.Kind == share.KindDir && pathErr == nil && l.State != string(share.StateMissing) && share.Contains(l.Path, abs) {
			return console.WithHint(err, "it is part of "+fault.QuoteForShell(l.Name)+": add that again with --exclude, or remove all of it", fault.NotFound)
		}
		spelled[strings.ToLower(l.Name)] = l.Name
		if strings.EqualFold(l.Name, strings.TrimSuffix(what, "/")) {
			elsewhere = l.Path
		}
	}
	if elsewhere != "" { // a path here has won over the name
		return console.WithHint(err, "did you mean the share at "+fault.QuoteForShell(elsewhere)+"?", fault.NotFound)
	}
	near := fault.Nearest(strings.ToLower(what), slices.Sorted(maps.Keys(spelled)))
	if len(near) == 0 {
		return err
	}
	return console.WithHint(err, "did you mean "+fault.QuoteForShell(spelled[near[0]])+"?", fault.NotFound)
}
