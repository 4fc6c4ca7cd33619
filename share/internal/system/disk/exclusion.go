package disk

import (
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share/internal/system/spelling"
	"github.com/p2pshare/p2pshare/share/names"
)

// This file decides what the text of an --exclude means. If the text names a path in the directory, it means that path. If it
// can also match something as a pattern, it keeps that meaning too, so node_modules still matches at all depths.

// ReadExclusion returns the patterns for a text that a person has typed in workDir, to leave something out of dir. Both paths
// are absolute. dir need not exist, and is empty if it is not known yet.
//
// A path through a link in dir gives patterns for its real and its typed form, because the link may be pointed elsewhere.
func ReadExclusion(text, dir, workDir string) []string {
	patterns := readExclusionWith(findBelow, text, dir, workDir)
	for _, typed := range readExclusionWith(findTypedBelow, text, dir, workDir) {
		if !slices.Contains(patterns, typed) {
			patterns = append(patterns, typed)
		}
	}
	return patterns
}

// pathFinder is findBelow or findTypedBelow.
type pathFinder func(dir, target string) (local string, found bool)

func readExclusionWith(find pathFinder, text, dir, workDir string) []string {
	local, exists := findExistingPath(find, text, dir, workDir)
	if !exists {
		return readMissingPath(find, text, dir, workDir)
	}
	rule := MakePathPattern(local)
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

// NamesEntry reports whether a text is the path of an existing entry, seen from the directory base.
func NamesEntry(text, base string) bool { return text != "" && pathExists(makeAbsolute(text, base)) }

// MakePathPattern returns the pattern that matches only one path of a directory. The path has '/'.
func MakePathPattern(local string) string { return "/" + globEscaper.Replace(local) }

// globEscaper turns a path into a pattern that matches only this path.
var globEscaper = strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`)

// findExistingPath returns the entry of dir that text names, seen from workDir or else from dir itself.
func findExistingPath(find pathFinder, text, dir, workDir string) (local string, found bool) {
	for _, base := range []string{workDir, dir} {
		named := makeAbsolute(text, base)
		if text == "" || !pathExists(named) {
			continue
		}
		if local, ok := find(dir, named); ok && local != "." {
			return local, true
		}
	}
	return "", false
}

// readMissingPath is ReadExclusion for a text that names no entry of dir. It may still be written as a path, such as
// pics/*.raw, or a subfolder that a sync has yet to download.
func readMissingPath(find pathFinder, text, dir, workDir string) []string {
	slashed := filepath.ToSlash(text)
	named := makeAbsolute(text, workDir)
	isOnlyPath := hasDotStep(text) || !isValidPattern(text)
	if text != "" && isOnlyPath && pathExists(named) {
		return nil // it names something outside dir
	}
	local, isInside := find(dir, named)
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
	for _, spelled := range []string{spelling.Real(workDir), workDir} {
		start, _ := findTypedBelow(dir, spelled) // empty if workDir is outside dir
		if rest, found := strings.CutPrefix(local, start+"/"); found {
			return globEscaper.Replace(start) + "/" + rest
		}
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
	if text != "" && os.IsPathSeparator(text[0]) && !filepath.IsAbs(text) { // Windows: the root of the same drive
		return filepath.Join(filepath.VolumeName(base)+string(filepath.Separator), text)
	}
	return spelling.Absolute(text, base)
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

	entry := filepath.Join(spelling.Real(filepath.Dir(target)), filepath.Base(target))
	for _, inner := range []string{entry, spelling.Real(target)} {
		outer := spelling.Forms{findMountedAs(dir, inner), spelling.Real(dir)}
		if locals := spelling.Locate(outer, spelling.Forms{inner}); len(locals) > 0 {
			return filepath.ToSlash(locals[0]), true
		}
	}
	return "", false
}

// findTypedBelow is like findBelow, but keeps the way from the first link inside dir as it is.
func findTypedBelow(dir, target string) (local string, found bool) {
	local, found = findBelow(dir, target)
	for at := filepath.Dir(target); at != filepath.Dir(at); at = filepath.Dir(at) {
		if info, err := Lstat(at); err != nil || !osfile.IsLink(info) {
			continue
		}
		if parent, ok := findBelow(dir, filepath.Dir(at)); ok {
			local = path.Join(parent, filepath.ToSlash(target[len(filepath.Dir(at)):]))
			found = true
		}
	}
	return local, found
}

// findMountedAs returns the directory at or above target that is dir, which may be mounted in several places. If there is none, it
// returns dir.
func findMountedAs(dir, target string) string {
	want, err := os.Stat(dir)
	for at := target; err == nil && at != filepath.Dir(at); at = filepath.Dir(at) {
		if info, _ := os.Lstat(at); want.IsDir() && os.SameFile(info, want) {
			return at
		}
	}
	return dir
}
