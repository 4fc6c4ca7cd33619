package disk

import (
	"os"
	"path/filepath"
	"slices"

	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// IgnoresAround applies to single paths the ignore files of the directories around them, shared or not. It remembers what it has
// read, so that thousands of paths are cheap. It is not safe for concurrent use.
type IgnoresAround struct {
	// IsSpared, if set, reports whether the rules must not exclude an absolute directory itself. They still apply inside it.
	IsSpared func(dir string) bool

	outermost map[string]string    // results of FindOutermost
	rules     map[string]*Rules    // by their roots
	lists     map[string][]Pattern // results of ListPatterns
}

// NewIgnoresAround returns a value that has read nothing yet.
func NewIgnoresAround() *IgnoresAround {
	return &IgnoresAround{outermost: map[string]string{}, rules: map[string]*Rules{}, lists: map[string][]Pattern{}}
}

// Excludes reports whether the ignore files above an absolute path exclude it. It returns report.ErrIgnoreFile if that is unknown.
func (x *IgnoresAround) Excludes(path string, isDir bool) (bool, error) {
	dir := x.FindOutermost(filepath.Dir(path))
	if dir == "" || dir == path {
		return false, nil
	}

	local, _ := filepath.Rel(dir, path) // dir is above path
	return x.ExcludesFrom(dir, filepath.ToSlash(local), isDir)
}

// ExcludesFrom is like Excludes for the ignore files at and below dir, which are those that a walk of dir finds.
func (x *IgnoresAround) ExcludesFrom(dir, local string, isDir bool) (bool, error) {
	root, err := os.OpenRoot(dir) // it is not kept open, because there may be thousands
	if err != nil {
		return false, err
	}
	defer root.Close()

	rules := x.rules[dir]
	if rules == nil {
		rules = NewRules(root, System{FoldCase: ignoresCase(dir)}, nil, func(report.Problem) {})
		rules.Links = &KnownLinks{}
		if x.IsSpared != nil {
			rules.isSpared = func(local string) bool { return x.IsSpared(filepath.Join(dir, filepath.FromSlash(local))) }
		}
		x.rules[dir] = rules
	}

	rules.SetRoot(root)
	return rules.Excludes(local, isDir)
}

// ListPatterns returns the patterns of the ignore files in a directory. It leaves errors to Excludes.
func (x *IgnoresAround) ListPatterns(dir string) []Pattern {
	list, isKnown := x.lists[dir]
	if isKnown || x.FindOutermost(dir) == "" {
		return list
	}

	entries, _ := listDirAbove(dir)
	for _, name := range entries {
		if IsIgnoreFile(name) {
			text, _ := ReadIgnoreText(filepath.Join(dir, name))
			more, _ := parseIgnoreWithPaths(text, dir)
			list = append(list, more...)
		}
	}

	x.lists[dir] = list
	return list
}

// MatchTyped returns a function that reports whether the texts of --exclude would leave an absolute path out of the directory workDir.
// For a path elsewhere, only its name counts. Invalid texts match nothing, because the command refuses them.
func MatchTyped(texts []string, workDir string) func(path string, isDir bool) bool {
	list, _ := ReadPatterns(texts)
	all := newPatterns("", list, nil)

	return func(path string, isDir bool) bool {
		local, err := filepath.Rel(workDir, path)
		if err != nil || !filepath.IsLocal(local) {
			local = filepath.Base(path)
		}
		return len(list) > 0 && local != "." && all.excludesPath(names.NFC(filepath.ToSlash(local)), isDir)
	}
}

// FindOutermost returns the outermost directory at or above dir that has an ignore file, or "". The search ends at a directory that
// can't be listed, because Rules would find no ignore file below it.
func (x *IgnoresAround) FindOutermost(dir string) string {
	found, isKnown := x.outermost[dir]
	if isKnown {
		return found
	}

	entries, err := listDirAbove(dir)
	if parent := filepath.Dir(dir); err == nil && parent != dir {
		found = x.FindOutermost(parent)
	}
	if found == "" && slices.ContainsFunc(entries, IsIgnoreFile) {
		found = dir
	}

	x.outermost[dir] = found
	return found
}
