package sharing

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/share"
)

// This file reports what add has held back, and how the user gets the other result.

// askAboutNetwork asks once whether the paths that are shared on another network go to this one too. If so, they become pending again.
func (p *pathAdder) askAboutNetwork(ctx context.Context) error {
	refused := p.elsewhere
	p.elsewhere = nil

	situation := refused[0].refusal.Message
	path := fault.QuoteForShell(refused[0].request.Path)
	question := "Share it on this network too?"
	if len(refused) > 1 {
		situation += fmt.Sprintf(" (and %s)", human.Plural(len(refused)-1, "other path"))
		path = "PATH…"
		question = "Share them on this network too?"
	}

	if !p.con.AskToLoosen(ctx, situation+".\n"+question) {
		if ctx.Err() == nil {
			command := slices.Concat([]string{"p2pshare add", path, "--extend here"}, p.ownFlags)
			p.con.ReportError(fault.Errorf(fault.Refused, "%s, so it was not added", situation).
				WithHint("to share it on this one too: %s", strings.Join(command, " ")))
		}
		return ctx.Err()
	}

	for _, r := range refused {
		r.request.ExtendHere = true
		p.pending = append(p.pending, r.request)
	}
	return nil
}

// listOwnFlags returns the typed flags that describe the share, as they can be typed again.
func listOwnFlags(cmd *cobra.Command) (typed []string) {
	own := []string{"name", "exit", "hidden", "exclude", "mirror", "note", "lan-only", "to", "unlisted", "expire", "drop-restrictions", "watch"}
	cmd.Flags().Visit(func(f *pflag.Flag) {
		if !slices.Contains(own, f.Name) {
			return
		}

		for _, value := range console.FlagValues(f) {
			if value == f.NoOptDefVal {
				typed = append(typed, "--"+f.Name)
			} else {
				typed = append(typed, "--"+f.Name+"="+fault.QuoteForShell(value))
			}
		}
	})
	return typed
}

// reportPrivate names the private downloads that were not added. That is an error only if nothing else was.
func (p *pathAdder) reportPrivate() {
	if len(p.private) == 0 {
		return
	}
	finding := "left out " + console.FormatPaths(p.private) + ", which is for you only"
	const remedy = "--to WHO gives it to one device, and --drop-restrictions to everybody"
	p.private = nil

	if len(p.shared) > 0 {
		p.con.PrintSafeDefault("%s; %s", finding, remedy)
	} else {
		p.con.ReportError(fault.Errorf(fault.Refused, "%s", finding).WithHint(remedy))
	}
}

// printIfKept prints the warning that a share has kept its restrictions, in the words of the command. It ignores other events.
func (p *pathAdder) printIfKept(show *console.Progress, e api.Event) (isPrinted bool) {
	w, isWarning := e.(*api.Warning)
	if !isWarning || w.Key != share.KeyKeptRestrictions {
		return false
	}

	show.EraseBar()
	p.con.PrintSafeDefault("%v stays shared %v; --drop-restrictions changes that", w.Values["name"], w.Values["kept"])
	return true
}
