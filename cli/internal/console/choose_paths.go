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

// A path overrules an exclusion unasked only if it stands alone. This file asks about the others; see share.FindDoubtfulPaths.

// pathsNamed is how many paths a message names for each reason.
const pathsNamed = 5

// ChoosePaths returns the absolute paths that a command passes on, each with its patterns. excludes has the values of --exclude.
func (c *Console) ChoosePaths(ctx context.Context, paths, excludes []string) (kept map[string][]string, err error) {
	kept = listWithoutPatterns(paths)
	if len(excludes) > 0 && len(paths) > 0 {
		kept, err = c.ReadExcludeFlags(ctx, excludes, paths)
		if err != nil {
			return nil, err
		}
		if len(kept) == 0 {
			return nil, fault.Errorf(fault.Usage, "--exclude leaves out every PATH")
		}
	}

	doubts := share.FindDoubtfulPaths(paths, c.expandExcludes(excludes), findWorkDir())
	doubts = slices.DeleteFunc(doubts, func(d share.DoubtfulPath) bool {
		_, isKept := kept[d.Path]
		return !isKept
	})
	return kept, c.settleDoubts(ctx, kept, doubts, nil)
}

// ChooseWholePaths is ChoosePaths for a command that takes no patterns. A folder that would include a doubtful path shares its fate.
func (c *Console) ChooseWholePaths(ctx context.Context, paths []string) (kept map[string][]string, _ error) {
	doubts := share.FindDoubtfulPaths(paths, nil, findWorkDir())

	folders := map[string]bool{}
	for _, d := range doubts {
		for folder := range d.Patterns {
			folders[folder] = true
		}
	}
	for _, d := range doubts {
		delete(folders, d.Path)
	}

	kept = listWithoutPatterns(paths)
	return kept, c.settleDoubts(ctx, kept, doubts, slices.Sorted(maps.Keys(folders)))
}

func listWithoutPatterns(paths []string) map[string][]string {
	all := make(map[string][]string, len(paths))
	for _, path := range paths {
		all[path] = nil
	}
	return all
}

// settleDoubts takes the doubtful paths and the folders out of kept, unless the user wants them. A script only gets a warning.
func (c *Console) settleDoubts(ctx context.Context, kept map[string][]string, doubts []share.DoubtfulPath, folders []string) error {
	if len(doubts) == 0 {
		return nil
	}

	findings := describeDoubts(doubts)
	if !c.IsInteractive() {
		c.PrintWarning("included although %s; a script passes on each path that it names", strings.Join(findings, ", and although "))
		return nil
	}

	if len(folders) > 0 {
		findings = append(findings, "such a path is also part of "+formatPaths(folders))
	}
	c.PrintWarning("%s", strings.Join(findings, "; "))

	question := "Include them all the same?"
	count := len(doubts) + len(folders)
	if count == 1 {
		question = "Include it all the same?"
	}
	agrees, _ := c.AskForConsent(ctx, question)
	if agrees || ctx.Err() != nil {
		return ctx.Err()
	}

	leaveOut(kept, doubts, folders)
	if len(kept) == 0 {
		return fault.Errorf(fault.Refused, "every path is left out, so nothing was changed").WithHint("to pass one on, name it alone")
	}
	c.PrintNote("left out %s", human.Plural(count, "path"))
	return nil
}

func leaveOut(kept map[string][]string, doubts []share.DoubtfulPath, folders []string) {
	for _, folder := range folders {
		delete(kept, folder)
	}

	for _, d := range doubts {
		delete(kept, d.Path)
		for folder, patterns := range d.Patterns {
			if earlier, isKept := kept[folder]; isKept {
				kept[folder] = append(earlier, patterns...)
			}
		}
	}
}

// describeDoubts returns one clause for each reason.
func describeDoubts(doubts []share.DoubtfulPath) (findings []string) {
	byReason := map[share.DoubtReason][]string{}
	for _, d := range doubts {
		byReason[d.Reason] = append(byReason[d.Reason], d.Path)
	}

	if paths := byReason[share.DoubtIgnored]; len(paths) > 0 {
		findings = append(findings, "a .p2pignore file covers "+formatPaths(paths))
	}
	if paths := byReason[share.DoubtRulesUnknown]; len(paths) > 0 {
		findings = append(findings, "a .p2pignore file that can't be read may cover "+formatPaths(paths))
	}
	if paths := byReason[share.DoubtMatched]; len(paths) > 0 {
		findings = append(findings, "--exclude matches "+formatPaths(paths))
	}
	if paths := byReason[share.DoubtBesideExclude]; len(paths) > 0 {
		findings = append(findings, "--exclude may be meant for "+formatPaths(paths)+" (it takes one value: repeat it, or put a pattern in quotes)")
	}
	return findings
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
