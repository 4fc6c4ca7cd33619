package exclusion

import (
	"context"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/system/spelling"
	"github.com/p2pshare/p2pshare/share/report"
)

// A path overrules an exclusion only if a person means it. Among several paths, the shell may have made it from a wildcard.

// Command describes the paths of one command.
type Command struct {
	Paths    []string            // absolute
	Excludes []string            // the texts of --exclude
	WorkDir  string              // where they were typed
	Kept     map[string][]string // the paths that the texts do not leave out whole, with their patterns
	Hidden   bool                // it includes hidden files
	// IsShare is true for add, whose walk obeys all rules above a directory without a question.
	IsShare bool
	// Following has, for each text, the paths that were typed after it and before the next one.
	Following [][]string
	// ListShared returns the result of ListSharedDirs. It is called at most once, and only if there are several paths.
	ListShared func(ctx context.Context, dirs []string) ([]report.SharedDir, error)
}

// Doubts is what the user of a command may want to stay out.
type Doubts struct {
	Paths     []Doubt  // named paths, and entries of the named directories
	Wildcards []string // the values that --exclude seems to have had before the shell has expanded them
	// Patterns keeps all of that out of the named directories. It has no element for a directory that needs none.
	Patterns map[string][]string
}

// Doubt is one path that the user may want to stay out.
type Doubt struct {
	Path   string
	Reason Reason
}

// Reason says why a path is in doubt.
type Reason int

const (
	noDoubt Reason = iota
	// Ignored means that an ignore file covers the path.
	Ignored
	// RulesUnknown means that an ignore file above the path can't be read.
	RulesUnknown
	// BesideExclude means that the path may be a further value of an --exclude, because the shell has expanded its wildcard.
	BesideExclude
	// Matched means that the pattern of an --exclude matches the path.
	Matched
	// ExcludedByShare means that the --exclude of a present or earlier share above the path covers it.
	ExcludedByShare
)

// FindDoubts judges the paths of one command. It returns each path at most once, and none that is missing or stands alone.
//
// All ignore files above a path count here, whether or not they are part of a share, because a doubt only leads to a question.
func FindDoubts(ctx context.Context, c Command) (Doubts, error) {
	if len(c.Paths) < 2 {
		return Doubts{}, nil
	}

	j := &judge{Command: c, namedPaths: readNamedPaths(c.Paths), isDoubtful: map[string]bool{}}
	j.found.Patterns = map[string][]string{}
	if err := j.loadSharedDirs(ctx); err != nil {
		return Doubts{}, err
	}

	j.judgeNamedPaths()
	named := slices.Clone(j.found.Paths)
	dirs := slices.DeleteFunc(slices.Clone(j.unique), func(path string) bool { return !j.isDir[path] || !j.isKept(path) || j.isDoubtful[path] })
	for _, dir := range dirs {
		if !c.IsShare {
			j.judgeInside(ctx, dir)
		}
	}

	for _, d := range named { // after those of judgeInside, whose exceptions must not undo them
		j.addPatternsFor(d.Path)
	}
	for _, text := range c.Excludes {
		j.restoreWildcard(text, dirs)
	}
	return j.found, ctx.Err()
}

// judge is the state of one FindDoubts.
type judge struct {
	Command
	namedPaths
	shared     map[string][]sharedFilter // by each form of their directories
	found      Doubts
	isDoubtful map[string]bool // the paths of found
}

type sharedFilter struct {
	report.SharedDir
	excludes disk.Filter
}

func (j *judge) loadSharedDirs(ctx context.Context) error {
	dirs := map[string]bool{}
	for _, path := range j.unique {
		for _, form := range j.spellings.Find(path) {
			if !j.isDir[path] {
				form = filepath.Dir(form)
			}
			dirs[form] = true
		}
	}
	if len(dirs) == 0 {
		return nil
	}

	list, err := j.ListShared(ctx, slices.Sorted(maps.Keys(dirs)))
	var paths []string
	for _, s := range list {
		paths = append(paths, s.Dir)
	}
	j.spellings.Load(paths)

	j.shared = map[string][]sharedFilter{}
	for _, s := range list {
		filter := sharedFilter{s, disk.NewFilter(s.Dir, s.Patterns)}
		for _, form := range j.spellings.Find(s.Dir) {
			j.shared[form] = append(j.shared[form], filter)
		}
	}
	return err
}

func (j *judge) isKept(path string) bool {
	_, isKept := j.Kept[path]
	return isKept
}

func (j *judge) judgeNamedPaths() {
	surplus := j.findSurplus(j.Excludes, j.Following, j.WorkDir)
	isMatched := disk.MatchTyped(j.Excludes, j.WorkDir)
	for _, path := range j.unique {
		reason := j.judgeByRules(j.spellings.Find(path), j.isDir[path])
		if reason == noDoubt && isMatched(path, j.isDir[path]) {
			reason = Matched
		}
		if reason == noDoubt && j.leadsInto(path, surplus) {
			reason = BesideExclude
		}
		if reason != noDoubt && j.isKept(path) {
			j.addDoubt(path, reason)
		}
	}
}

func (j *judge) addDoubt(path string, reason Reason) {
	if !j.isDoubtful[path] {
		j.isDoubtful[path] = true
		j.found.Paths = append(j.found.Paths, Doubt{path, reason})
	}
}

// judgeByRules applies the ignore files and the shares above the forms of one path.
func (j *judge) judgeByRules(forms []string, isDir bool) Reason {
	reason := noDoubt
	for _, form := range forms {
		isIgnored, err := j.ignores.Excludes(form, isDir)
		switch {
		case isIgnored:
			return Ignored
		case j.isExcludedByShare(form, isDir):
			return ExcludedByShare
		case err != nil:
			reason = RulesUnknown
		}
	}
	return reason
}

func (j *judge) isExcludedByShare(path string, isDir bool) bool {
	for above := range listUpwards(filepath.Dir(path)) {
		for _, s := range j.shared[above] {
			for at := path; at != above && !j.isTyped[at]; at = filepath.Dir(at) {
				if s.excludes(makeLocal(above, at), isDir || at != path) {
					return true
				}
			}
		}
	}
	return false
}

// makeLocal returns the way from a directory to a path below it, with '/'.
func makeLocal(dir, path string) string {
	local, _ := filepath.Rel(dir, path) // both are absolute
	return filepath.ToSlash(local)
}

// addPatternsFor keeps a named path out of the named directories around it. A directory whose own ignore files cover the path gets no
// pattern, so that the user can still change that rule in its file.
func (j *judge) addPatternsFor(path string) {
	isAdded := map[[2]string]bool{}
	for dir, local := range j.listDirsAround(path) {
		isIgnored, _ := j.ignores.ExcludesFrom(dir, local, j.isDir[path]) // after an error, the pattern does no harm
		if !isIgnored && !isAdded[[2]string{dir, local}] {
			isAdded[[2]string{dir, local}] = true
			j.found.Patterns[dir] = append(j.found.Patterns[dir], disk.MakePathPattern(local))
		}
	}
}

// restoreWildcard gives the directories the pattern *.EXT if the shell seems to have expanded it. That is so if the text of an
// --exclude is one of its matches, and all others are in doubt.
func (j *judge) restoreWildcard(text string, dirs []string) {
	start, name := filepath.Split(text)
	ext := filepath.Ext(name)
	if ext == "" || strings.ContainsAny(filepath.ToSlash(start+ext), `*?[\`) {
		return
	}

	parent := spelling.Absolute(start, j.WorkDir)
	entries, _ := os.ReadDir(parent) // after an error, the shell has found no match either
	others := 0
	for _, entry := range entries {
		isOtherMatch := entry.Name() != name && strings.HasSuffix(entry.Name(), ext) && !strings.HasPrefix(entry.Name(), ".")
		if !isOtherMatch {
			continue
		}
		path := filepath.Join(parent, entry.Name())
		if !j.isDoubtful[path] || j.count[j.findEntry(path)] == 0 {
			return
		}
		others++
	}
	if others == 0 || len(dirs) == 0 || !disk.NamesEntry(text, j.WorkDir) {
		return
	}

	wildcard := start + "*" + ext
	j.found.Wildcards = append(j.found.Wildcards, wildcard)
	for _, dir := range dirs {
		j.found.Patterns[dir] = append(j.found.Patterns[dir], disk.ReadExclusion(wildcard, dir, j.WorkDir)...)
	}
}
