package console

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/cli/fault"
	"github.com/p2pshare/p2pshare/cli/internal/human"
	"github.com/p2pshare/p2pshare/share"
)

// A path overrules an exclusion unasked only if it stands alone. This file asks about the others; see share.FindDoubts.

// pathsNamed is how many paths a message names for each reason.
const pathsNamed = 5

// ChosenPaths is what a command passes on.
type ChosenPaths struct {
	Kept       map[string][]string // the absolute paths, each with its patterns
	ObeysRules bool                // the user was asked, and has left the doubtful paths out
}

// ChoosePaths asks about doubtful paths. It sets the WorkDir and Kept of named.
func (c *Console) ChoosePaths(ctx context.Context, named share.NamedPaths) (chosen ChosenPaths, err error) {
	kept := listWithoutPatterns(named.Paths)
	if len(named.Excludes) > 0 && len(named.Paths) > 0 {
		kept, err = c.ReadExcludeFlags(ctx, named.Excludes, named.Paths)
		if err != nil {
			return chosen, err
		}
		if len(kept) == 0 {
			return chosen, fault.Errorf(fault.Usage, "--exclude leaves out every PATH")
		}
	}

	doubts, err := c.findDoubts(ctx, named, kept)
	if err != nil {
		return chosen, err
	}

	hasLeftOut, err := c.settleDoubts(ctx, kept, doubts, nil)
	return ChosenPaths{Kept: kept, ObeysRules: hasLeftOut}, err
}

// ChooseWholePaths is ChoosePaths for a command that takes no patterns. A folder that would include a doubtful path shares its fate.
func (c *Console) ChooseWholePaths(ctx context.Context, named share.NamedPaths) (kept map[string][]string, _ error) {
	kept = listWithoutPatterns(named.Paths)
	doubts, err := c.findDoubts(ctx, named, kept)
	if err != nil {
		return nil, err
	}

	for _, d := range doubts.Paths {
		delete(doubts.Patterns, d.Path)
	}
	_, err = c.settleDoubts(ctx, kept, doubts, slices.Sorted(maps.Keys(doubts.Patterns)))
	return kept, err
}

// WarnOfDoubts is ChooseWholePaths for a command that can't ask. It reports whether it has printed a warning.
func (c *Console) WarnOfDoubts(ctx context.Context, named share.NamedPaths) (bool, error) {
	doubts, err := c.findDoubts(ctx, named, listWithoutPatterns(named.Paths))
	if err != nil || len(doubts.Paths) == 0 {
		return false, err
	}

	c.warnScript(describeDoubts(doubts))
	return true, nil
}

func (c *Console) findDoubts(ctx context.Context, named share.NamedPaths, kept map[string][]string) (share.Doubts, error) {
	named.Excludes = c.expandExcludes(named.Excludes)
	named.WorkDir = findWorkDir()
	named.Kept = kept
	return share.FindDoubts(ctx, named)
}

func listWithoutPatterns(paths []string) map[string][]string {
	all := make(map[string][]string, len(paths))
	for _, path := range paths {
		all[path] = nil
	}
	return all
}

// settleDoubts takes the doubtful paths and the folders out of kept, unless the user wants them. A script only gets a warning.
func (c *Console) settleDoubts(ctx context.Context, kept map[string][]string, doubts share.Doubts, folders []string) (hasLeftOut bool, _ error) {
	findings := describeDoubts(doubts)
	if len(findings) == 0 {
		return false, nil
	}
	if !c.IsInteractive() {
		c.warnScript(findings)
		return false, nil
	}

	if len(doubts.Wildcards) > 0 {
		findings = append(findings, "the shell seems to have expanded "+formatWildcards(doubts)+", so other matches are in doubt too")
	}
	if len(folders) > 0 {
		findings = append(findings, "such a path is also part of "+formatPaths(folders))
	}
	c.PrintWarning("%s", strings.Join(findings, "; "))

	question := "Include them all the same?"
	count := len(doubts.Paths) + len(folders)
	if count == 1 && len(doubts.Watched)+len(doubts.Wildcards) == 0 {
		question = "Include it all the same?"
	}
	agrees, _ := c.AskForConsent(ctx, question)
	if agrees || ctx.Err() != nil {
		return false, ctx.Err()
	}

	leaveOut(kept, doubts, folders)
	if len(kept) == 0 {
		return false, fault.Errorf(fault.Refused, "every path is left out, so nothing was changed").WithHint("to pass one on, name it alone")
	}
	c.PrintNote("left out %s", describeLeftOut(doubts, count))
	return true, nil
}

func (c *Console) warnScript(findings []string) {
	c.PrintWarning("included although %s; a script passes on each path that it names", strings.Join(findings, ", and although "))
}

func leaveOut(kept map[string][]string, doubts share.Doubts, folders []string) {
	for _, folder := range folders {
		delete(kept, folder)
	}
	for _, d := range doubts.Paths {
		delete(kept, d.Path)
	}

	for folder, patterns := range doubts.Patterns {
		if earlier, isKept := kept[folder]; isKept {
			kept[folder] = append(earlier, patterns...)
		}
	}
}

func describeLeftOut(doubts share.Doubts, count int) string {
	var parts []string
	if count > 0 {
		parts = append(parts, human.Plural(count, "path"))
	}
	if len(doubts.Wildcards) > 0 {
		parts = append(parts, "all that matches "+formatWildcards(doubts))
	}
	if len(doubts.Watched) > 0 {
		parts = append(parts, "the later files that the rules cover")
	}
	return strings.Join(parts, ", and ")
}

// describeDoubts returns one clause for each reason.
func describeDoubts(doubts share.Doubts) (findings []string) {
	byReason := map[share.DoubtReason][]string{}
	for _, d := range doubts.Paths {
		byReason[d.Reason] = append(byReason[d.Reason], d.Path)
	}

	if paths := byReason[share.DoubtIgnored]; len(paths) > 0 {
		findings = append(findings, "a .p2pignore file covers "+formatPaths(paths))
	}
	if paths := byReason[share.DoubtRulesUnknown]; len(paths) > 0 {
		findings = append(findings, "a .p2pignore file that can't be read may cover "+formatPaths(paths))
	}
	if paths := byReason[share.DoubtExcludedByShare]; len(paths) > 0 {
		findings = append(findings, "the --exclude of an earlier add covers "+formatPaths(paths))
	}
	if len(doubts.Watched) > 0 {
		findings = append(findings, "the rules of a folder above may cover later files in "+formatPaths(doubts.Watched))
	}
	if paths := byReason[share.DoubtMatched]; len(paths) > 0 {
		findings = append(findings, "--exclude matches "+formatPaths(paths))
	}
	if paths := byReason[share.DoubtBesideExclude]; len(paths) > 0 {
		findings = append(findings, "--exclude may be meant for "+formatPaths(paths)+" (it takes one value: repeat it, or put a pattern in quotes)")
	}
	return findings
}

func formatWildcards(doubts share.Doubts) string {
	return share.Escape(strings.Join(doubts.Wildcards, " and "))
}

func formatPaths(paths []string) string {
	var first []string
	for _, path := range paths[:min(len(paths), pathsNamed)] {
		first = append(first, share.Escape(RelativePath(path)))
	}

	text := strings.Join(first, ", ")
	if more := len(paths) - len(first); more > 0 {
		text += " and " + human.Plural(more, "other path")
	}
	return text
}
