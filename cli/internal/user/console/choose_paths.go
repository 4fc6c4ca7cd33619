package console

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/share"
)

// A path overrules an exclusion unasked only if it stands alone. This file asks about the others; see share.FindDoubts.

// pathsNamed is how many paths a message names for each reason.
const pathsNamed = 5

// ChoosePaths leaves the doubtful paths out, unless the user wants them. It returns the other absolute paths, each with its patterns.
// It sets the WorkDir and Kept of named.
func (c *Console) ChoosePaths(ctx context.Context, named share.NamedPaths) (kept map[string][]string, err error) {
	kept = listWithoutPatterns(named.Paths)
	if len(named.Excludes) > 0 && len(named.Paths) > 0 {
		kept, err = c.ReadExcludeFlags(ctx, named.Excludes, named.Paths)
		if err != nil {
			return nil, err
		}
		if len(kept) == 0 {
			return nil, fault.Errorf(fault.Usage, "--exclude leaves out every PATH")
		}
	}

	doubts, err := c.findDoubts(ctx, named, kept)
	if err != nil {
		return nil, err
	}
	return kept, c.settleDoubts(ctx, kept, doubts, nil)
}

// ChooseWholePaths is ChoosePaths for a command that takes no patterns. A folder that would include a doubtful path shares its fate.
func (c *Console) ChooseWholePaths(ctx context.Context, named share.NamedPaths) (kept map[string][]string, _ error) {
	kept = listWithoutPatterns(named.Paths)
	doubts, err := c.findDoubts(ctx, named, kept)
	if err != nil {
		return nil, err
	}

	return kept, c.settleDoubts(ctx, kept, doubts, listFoldersInDoubt(doubts))
}

// listFoldersInDoubt returns the named folders that would include a doubtful path.
func listFoldersInDoubt(doubts share.Doubts) []string {
	folders := maps.Clone(doubts.Patterns)
	for _, d := range doubts.Paths {
		delete(folders, d.Path)
	}
	return slices.Sorted(maps.Keys(folders))
}

// DropDoubtfulPaths is ChooseWholePaths for a part of a list, about which a command can't ask.
func (c *Console) DropDoubtfulPaths(ctx context.Context, named share.NamedPaths) (kept map[string][]string, _ error) {
	kept = listWithoutPatterns(named.Paths)
	doubts, err := c.findDoubts(ctx, named, kept)
	if err != nil || len(doubts.Paths) == 0 {
		return kept, err
	}

	folders := listFoldersInDoubt(doubts)
	leaveOut(kept, doubts, folders)
	c.PrintSafeDefault("left out %s, because %s; %s", describeLeftOut(doubts, folders), describeDoubts(doubts, folders), nameItAlone)
	return kept, nil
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

const nameItAlone = "to pass one on, name it alone"

// settleDoubts takes the doubtful paths and the folders out of kept, unless the user wants them.
func (c *Console) settleDoubts(ctx context.Context, kept map[string][]string, doubts share.Doubts, folders []string) error {
	if len(doubts.Paths) == 0 {
		return nil
	}

	findings := describeDoubts(doubts, folders)
	because := ", because " + findings
	if c.IsInteractive() {
		if len(doubts.Wildcards) > 0 {
			findings += "; the shell seems to have expanded " + formatWildcards(doubts) + ", so other matches are in doubt too"
		}
		c.PrintWarning("%s", findings)
		because = ""
	}

	question := "Include them all the same?"
	if len(doubts.Paths)+len(folders)+len(doubts.Wildcards) == 1 {
		question = "Include it all the same?"
	}
	if c.AskToLoosen(ctx, question) || ctx.Err() != nil {
		return ctx.Err()
	}

	leaveOut(kept, doubts, folders)
	if len(kept) == 0 {
		return fault.Errorf(fault.Refused, "every path is left out%s, so nothing was changed", because).WithHint(nameItAlone)
	}
	c.PrintSafeDefault("left out %s%s; %s", describeLeftOut(doubts, folders), because, nameItAlone)
	return nil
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

func describeLeftOut(doubts share.Doubts, folders []string) string {
	text := human.Plural(len(doubts.Paths)+len(folders), "path")
	if len(doubts.Wildcards) > 0 {
		text += ", and all that matches " + formatWildcards(doubts)
	}
	return text
}

// describeDoubts returns one clause for each reason.
func describeDoubts(doubts share.Doubts, folders []string) string {
	var findings []string
	byReason := map[share.DoubtReason][]string{}
	for _, d := range doubts.Paths {
		byReason[d.Reason] = append(byReason[d.Reason], d.Path)
	}

	if paths := byReason[share.DoubtIgnored]; len(paths) > 0 {
		findings = append(findings, "a .p2pignore file covers "+FormatPaths(paths))
	}
	if paths := byReason[share.DoubtRulesUnknown]; len(paths) > 0 {
		findings = append(findings, "a .p2pignore file that can't be read may cover "+FormatPaths(paths))
	}
	if paths := byReason[share.DoubtExcludedByShare]; len(paths) > 0 {
		findings = append(findings, "the --exclude of an earlier add covers "+FormatPaths(paths))
	}
	if paths := byReason[share.DoubtMatched]; len(paths) > 0 {
		findings = append(findings, "--exclude matches "+FormatPaths(paths))
	}
	if paths := byReason[share.DoubtBesideExclude]; len(paths) > 0 {
		findings = append(findings, "--exclude may be meant for "+FormatPaths(paths)+" (it takes one value: repeat it, or put a pattern in quotes)")
	}
	if len(folders) > 0 {
		findings = append(findings, "such a path is also part of "+FormatPaths(folders))
	}
	return strings.Join(findings, "; ")
}

func formatWildcards(doubts share.Doubts) string {
	return share.Escape(strings.Join(doubts.Wildcards, " and "))
}

// FormatPaths names the first paths as the user would type them, and counts the others.
func FormatPaths(paths []string) string {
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
