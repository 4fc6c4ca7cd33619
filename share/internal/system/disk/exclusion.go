package disk

import (
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/share/names"
)

// This file decides what the text of an --exclude means. If the text names a path in the directory, it means that path. If it
// can also match something as a pattern, it keeps that meaning too, so node_modules still matches at all depths.

// ReadExclusion returns the patterns for a text that a person has typed in workDir, to leave something out of dir. Both paths
// are absolute. dir need not exist, and is empty if it is not known yet.
func ReadExclusion(text, dir, workDir string) []string {
	local, exists := findExistingPath(text, dir, workDir)
	if !exists {
		return readMissingPath(text, dir, workDir)
	}
	rule := "/" + globEscaper.Replace(local)
	switch {
	case !mayMatchAsPattern(text, dir):
		return []string{rule}
	case matchesEntry(text, dir, local):
		return []string{text}
	}
	return []string{text, rule}
}

// ReadProgramExclusions is like ReadExclusion for the texts of a program, which has no working directory. A text that may match as
// a pattern stays as it is, so the results of ReadExclusion and the patterns of a share can be passed again.
func ReadProgramExclusions(texts []string, dir string) (patterns []string) {
	for _, text := range texts {
		read := []string{text}
		if !mayMatchAsPattern(text, dir) {
			read = ReadExclusion(text, dir, dir)
		}
		for _, pattern := range read {
			isRepeatedRule := pattern != text && slices.Contains(texts, pattern)
			if !isRepeatedRule {
				patterns = append(patterns, pattern)
			}
		}
	}
	return patterns
}

// IsExcludedWhole reports whether a text that was typed in workDir names the absolute path itself, or a directory around it.
func IsExcludedWhole(text, path, workDir string) bool {
	named := makeAbsolute(text, workDir)
	if text == "" || !pathExists(named) {
		return false
	}
	_, isInside := findBelow(named, path)
	return isInside
}

// globEscaper turns a path into a pattern that matches only this path.
var globEscaper = strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`)

// findExistingPath returns the entry of dir that text names, seen from workDir or else from dir itself.
func findExistingPath(text, dir, workDir string) (local string, found bool) {
	for _, base := range []string{workDir, dir} {
		named := makeAbsolute(text, base)
		if text == "" || !pathExists(named) {
			continue
		}
		if local, ok := findBelow(dir, named); ok && local != "." {
			return local, true
		}
	}
	return "", false
}

// readMissingPath is ReadExclusion for a text that names no entry of dir. It may still be written as a path, such as
// pics/*.raw, or a subfolder that a sync has yet to download.
func readMissingPath(text, dir, workDir string) []string {
	slashed := filepath.ToSlash(text)
	named := makeAbsolute(text, workDir)
	isOnlyPath := hasDotStep(text) || !isValidPattern(text)
	if text != "" && isOnlyPath && pathExists(named) {
		return nil // it names something outside dir
	}
	local, isInside := findBelow(dir, named)
	if rest, isRelative := strings.CutPrefix(slashed, "./"); isRelative && !isInside {
		local = path.Clean(rest)
		isInside = true
	}
	if !isInside || local == "." {
		return []string{text}
	}
	rule := "/" + escapeWorkDir(local, dir, workDir)
	if strings.HasSuffix(slashed, "/") {
		rule += "/"
	}
	leadsIntoDir := len(rule) < len(slashed)
	startsBelowDir := rule != "/"+slashed && startsWithSubfolder(slashed, workDir)
	switch {
	case hasDotStep(text):
		return []string{rule}
	case leadsIntoDir || startsBelowDir:
		return []string{text, rule}
	}
	return []string{text}
}

// escapeWorkDir escapes the start of local that is the path of workDir in dir, because the person has not typed it as a pattern.
func escapeWorkDir(local, dir, workDir string) string {
	start, _ := findBelow(dir, ResolveExistingLinks(workDir)) // empty if workDir is outside dir
	if rest, found := strings.CutPrefix(local, start+"/"); found {
		return globEscaper.Replace(start) + "/" + rest
	}
	return local
}

// startsWithSubfolder reports whether a text has several steps, of which the first names an entry of workDir.
func startsWithSubfolder(slashed, workDir string) bool {
	first, rest, _ := strings.Cut(slashed, "/")
	return first != "" && rest != "" && pathExists(filepath.Join(workDir, first))
}

// mayMatchAsPattern is false if text can't match any of the present entries of dir.
func mayMatchAsPattern(text, dir string) bool {
	if !isValidPattern(text) || hasDotStep(text) {
		return false
	}
	steps := strings.TrimSuffix(filepath.ToSlash(text), "/")
	matchesAtAllDepths := !strings.Contains(steps, "/")
	first, _, _ := strings.Cut(strings.TrimPrefix(steps, "/"), "/")
	return matchesAtAllDepths || strings.ContainsAny(first, `*?[\`) || pathExists(filepath.Join(dir, first))
}

func isValidPattern(text string) bool {
	_, err := ReadPattern(text)
	return err == nil
}

func hasDotStep(text string) bool {
	steps := strings.Split(filepath.ToSlash(text), "/")
	return slices.Contains(steps, ".") || slices.Contains(steps, "..")
}

// matchesEntry reports whether a valid pattern matches the entry of dir at local.
func matchesEntry(text, dir, local string) bool {
	pattern, _ := ParsePattern(text)
	info, err := os.Lstat(filepath.Join(dir, filepath.FromSlash(local)))
	return err == nil && pattern.Matches(names.Normalize(local), info.IsDir())
}

func makeAbsolute(text, base string) string {
	switch {
	case filepath.IsAbs(text):
		return filepath.Clean(text)
	case text != "" && os.IsPathSeparator(text[0]): // Windows: the root of the same drive
		return filepath.Join(filepath.VolumeName(base)+string(filepath.Separator), text)
	}
	return filepath.Join(base, text)
}

func pathExists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil && filepath.IsAbs(path)
}

// findBelow returns the path of target relative to dir, with '/', or "." for dir itself. Symbolic links on the way are followed.
// A link at the end is followed only if it is outside dir, because a link inside is an entry of its own.
func findBelow(dir, target string) (local string, found bool) {
	if !filepath.IsAbs(dir) {
		return "", false
	}
	dir = ResolveExistingLinks(dir)
	entry := filepath.Join(ResolveExistingLinks(filepath.Dir(target)), filepath.Base(target))
	local, found = cutParent(entry, dir)
	if found {
		return local, true
	}
	return cutParent(ResolveExistingLinks(target), dir)
}

// cutParent returns the path of target relative to its parent dir, which may be spelled in another case.
func cutParent(target, dir string) (local string, found bool) {
	want, _ := os.Stat(dir) // a missing directory is recognized by its path
	for at := target; ; at = filepath.Dir(at) {
		info, _ := os.Lstat(at)
		isSameDir := want != nil && want.IsDir() && os.SameFile(info, want)
		if at == dir || isSameDir {
			local, err := filepath.Rel(at, target)
			return filepath.ToSlash(local), err == nil
		}
		if at == filepath.Dir(at) {
			return "", false
		}
	}
}

// ResolveExistingLinks follows the symbolic links in the part of an absolute path that exists.
func ResolveExistingLinks(path string) string {
	const bytesMax = 8 << 10 // the time grows with the square of the length
	if len(path) > bytesMax {
		return path
	}
	if real, err := filepath.EvalSymlinks(path); err == nil {
		return real
	}
	if parent := filepath.Dir(path); parent != path {
		return filepath.Join(ResolveExistingLinks(parent), filepath.Base(path))
	}
	return path
}
