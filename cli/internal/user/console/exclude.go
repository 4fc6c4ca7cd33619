package console

import (
	"context"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/share"
)

// ReadExcludeFlags returns the patterns that the values of --exclude mean for each of the absolute paths; see share.Exclusions. It
// prints what each value leaves out. If one leaves out nothing, a user at a terminal must agree before anything is shared.
func (c *Console) ReadExcludeFlags(ctx context.Context, typed, paths []string) (map[string][]string, error) {
	read, err := share.ReadExclusions(ctx, c.expandExcludes(typed), paths, findWorkDir())
	if err != nil || !read.HasEntries {
		return read.Patterns, err
	}
	mayLeak := false
	for i, effect := range read.Effects {
		if typed[i] == "" {
			continue
		}
		isException := strings.HasPrefix(typed[i], "!")
		c.noteExclusion(typed[i], isException, effect)
		mayLeak = mayLeak || (!effect.Matches && !isException)
	}
	if mayLeak && c.IsInteractive() {
		agrees, _ := c.AskForConsent(ctx, "Continue all the same?")
		if !agrees {
			return nil, fault.Errorf(fault.Refused, "nothing was changed").WithHint("name a file or subfolder by its path, as Tab completes it")
		}
	}
	return read.Patterns, nil
}

// expandExcludes replaces the home directory in those values of --exclude that are paths.
func (c *Console) expandExcludes(typed []string) []string {
	texts := slices.Clone(typed)
	for i, text := range texts {
		if expanded, err := c.ExpandHome(text); err == nil && strings.Contains(filepath.ToSlash(text), "/") {
			texts[i] = expanded
		}
	}
	return texts
}

func findWorkDir() string {
	dir, _ := filepath.Abs(".") // if it was deleted, no relative path exists
	return dir
}

func (c *Console) noteExclusion(typed string, isException bool, effect share.ExclusionEffect) {
	flag := "--exclude " + share.Escape(typed)
	verb := "leaves out"
	if isException {
		verb = "keeps"
	}
	var parts []string
	for _, path := range effect.Whole {
		parts = append(parts, share.Escape(RelativePath(path)))
	}
	if effect.Files > 0 || len(parts) == 0 {
		parts = append(parts, human.Plural(int(effect.Files), "file"))
	}
	switch {
	case !effect.Matches:
		c.PrintWarning("%s %s nothing", flag, verb)
	case !c.JSON: // a script may expect the result as the only line
		c.PrintNote("%s %s %s", flag, verb, strings.Join(parts, " and "))
	}
}

// excludeValue is the value of an --exclude that may stand between paths.
type excludeValue struct {
	*listValue
	flags       *pflag.FlagSet
	pathsBefore []int // for each value, the number of arguments that were typed before it
}

func (v *excludeValue) Set(text string) error {
	v.pathsBefore = append(v.pathsBefore, v.flags.NArg())
	return v.listValue.Set(text)
}

// AddExcludeFlag adds --exclude to a command that takes several paths.
func AddExcludeFlag(cmd *cobra.Command, to *[]string) {
	cmd.Flags().Var(&excludeValue{listValue: (*listValue)(to), flags: cmd.Flags()}, "exclude", "leave out this path or `PATTERN` (repeatable)")
}

// ListPathsAfterExcludes returns share.NamedPaths.Following for a command with AddExcludeFlag.
func ListPathsAfterExcludes(cmd *cobra.Command) (following [][]string) {
	args := cmd.Flags().Args()
	starts := cmd.Flags().Lookup("exclude").Value.(*excludeValue).pathsBefore
	ends := append(slices.Clone(starts), len(args))[1:]

	var here WorkingDir
	for i, start := range starts {
		var paths []string
		for _, arg := range args[start:ends[i]] {
			path, _ := here.AbsolutePath(arg) // the command reports the error
			paths = append(paths, path)
		}
		following = append(following, paths)
	}
	return following
}
