package share

import (
	"context"
	"slices"

	"github.com/p2pshare/p2pshare/share/internal/store/exclusion"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/report"
)

// Exclusions is the meaning of the texts that a person has typed to leave files out of some paths.
type Exclusions struct {
	// Patterns has the value of AddOptions.Exclude or SyncOptions.Exclude for each path. It lacks the paths that are left out whole.
	Patterns map[string][]string
	// Effects has an element for each text. It is empty if a text is invalid, because Add and Sync then return an error.
	Effects []ExclusionEffect
	// HasEntries is true if any of the paths is a directory with entries, or is left out whole. Beside several paths, it is also true if a
	// text names an existing entry, because some of the paths may be further matches of its wildcard.
	HasEntries bool
}

// ExclusionEffect is what one text leaves out of all paths together.
type ExclusionEffect struct {
	Files   int64    // files that it leaves out, or that it keeps if it is an exception with '!'
	Whole   []string // paths that it leaves out whole; Files does not count them
	Matches bool     // it has an effect on something, if only on an empty directory
}

// ReadExclusions interprets texts that were typed in workDir, for the absolute paths that are about to be shared or synced. A text
// that names a path means that path, and otherwise it is a pattern. If it names some of the paths themselves, but not all,
// these are left out whole. ReadExclusions lists all directories below the paths, and fails only if ctx ends.
func ReadExclusions(ctx context.Context, texts, paths []string, workDir string) (Exclusions, error) {
	e := Exclusions{Patterns: map[string][]string{}, Effects: make([]ExclusionEffect, len(texts))}
	for i, text := range texts {
		whole := slices.DeleteFunc(slices.Clone(paths), func(path string) bool { return !disk.IsExcludedWhole(text, path, workDir) })
		if len(whole) > 0 && len(whole) < len(paths) {
			e.Effects[i] = ExclusionEffect{Whole: whole, Matches: true}
			e.HasEntries = true
		}
		if len(paths) > 1 && disk.NamesEntry(text, workDir) {
			e.HasEntries = true
		}
	}
	areValid := true
	for _, path := range paths {
		if slices.ContainsFunc(e.Effects, func(effect ExclusionEffect) bool { return slices.Contains(effect.Whole, path) }) {
			continue
		}
		var read, counted [][]string
		for _, text := range texts {
			patterns := disk.ReadExclusion(text, path, workDir)
			read = append(read, patterns)
			if text == "" { // it ends the earlier patterns of a synced folder
				patterns = nil
			}
			counted = append(counted, patterns)
		}
		e.Patterns[path] = slices.Concat(read...)
		counts, isEmpty, err := disk.CountExcluded(ctx, path, counted)
		if ctx.Err() != nil {
			return Exclusions{}, ctx.Err()
		}
		areValid = areValid && err == nil
		e.HasEntries = e.HasEntries || !isEmpty
		for i, count := range counts {
			e.Effects[i].Files += count.Files
			e.Effects[i].Matches = e.Effects[i].Matches || count.Matches
		}
	}
	if !areValid {
		e.Effects = nil
	}
	return e, nil
}

// NamedPaths describes the paths of one command.
type NamedPaths struct {
	Paths    []string            // absolute
	Excludes []string            // the texts of --exclude
	WorkDir  string              // where they were typed
	Kept     map[string][]string // as Exclusions.Patterns
	Hidden   bool                // the command includes hidden files
	// IsShare is true for add, whose walk obeys all rules above a directory without a question.
	IsShare bool
	// Following has, for each text, the paths that were typed after it and before the next one.
	Following [][]string
	// ListShared returns the result of Library.ListSharedDirs. It is called at most once, and only if there are several paths.
	ListShared func(ctx context.Context, dirs []string) ([]SharedDir, error)
}

// Doubts is what the user of a command with several paths may want to stay out.
type Doubts struct {
	Paths     []DoubtfulPath // named paths, and entries of the named directories
	Wildcards []string       // the values that --exclude seems to have had before the shell has expanded them
	// Patterns keeps all of that out of the named directories. It has no element for a directory that needs none.
	Patterns map[string][]string
}

// DoubtfulPath is one path that the user may want to stay out.
type DoubtfulPath struct {
	Path   string
	Reason DoubtReason
}

// DoubtReason says why a path is doubtful.
type DoubtReason = exclusion.Reason

// The values of DoubtReason.
const (
	DoubtIgnored         = exclusion.Ignored         // an ignore file covers the path
	DoubtRulesUnknown    = exclusion.RulesUnknown    // an ignore file above it can't be read
	DoubtBesideExclude   = exclusion.BesideExclude   // it follows a text, and may be a further match of its wildcard
	DoubtMatched         = exclusion.Matched         // a text matches it as a pattern
	DoubtExcludedByShare = exclusion.ExcludedByShare // the patterns of a present or earlier share cover it
)

// FindDoubts returns where the paths of a command would overrule an exclusion, although the shell may have made them from a wildcard.
// A path that stands alone is never doubtful.
func FindDoubts(ctx context.Context, named NamedPaths) (Doubts, error) {
	found, err := exclusion.FindDoubts(ctx, exclusion.Command(named))
	doubts := Doubts{Wildcards: found.Wildcards, Patterns: found.Patterns}
	for _, d := range found.Paths {
		doubts.Paths = append(doubts.Paths, DoubtfulPath(d))
	}
	return doubts, err
}

// SharedDir is a directory that the user shares or has shared. Package share/report shows its fields.
type SharedDir = report.SharedDir

// ListSharedDirs returns the shared directories at and above some absolute paths.
func (l *Library) ListSharedDirs(dirs []string) ([]SharedDir, error) {
	return returnResultIfOpen(l, func() ([]SharedDir, error) { return exclusion.ListSharedDirs(l.catalog, dirs, l.terms.Now().HasEnded) })
}
