// Package stignore reads the ignore files of Syncthing, and translates their patterns to regular expressions. Patterns of
// .gitignore would not do: here the first match decides, "**" may stand anywhere, and braces list alternatives.
//
// The lines are read and indexed like those of .p2pignore. Source: https://docs.syncthing.net/users/ignoring.html;
// testdata/syncthing.txt has the results of Syncthing 2.
package stignore

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
)

// linesMax limits the number of patterns, and filesMax that of the included files.
const (
	linesMax = 10_000
	filesMax = 100
)

// Read returns the patterns of a file, and of those that it includes. Its errors name the file and the line.
// In the result, a backslash escapes the next character.
// An included file may be missing if the reading before has included it too.
func Read(file string, before Included) ([]string, Included, error) {
	r := reader{before: before, included: Included{}}
	if err := r.readFile(file); err != nil {
		return nil, nil, err
	}
	return r.lines, r.included, nil
}

// Included has the modification times of included files in Unix nanoseconds, or 0 for a missing one. Their paths are relative to the
// directory of .stignore, with '/'.
type Included map[string]int64

// MissingError is the path of an included file that has never been there.
type MissingError string

func (e MissingError) Error() string { return names.Escape(string(e)) + " is missing" }

type reader struct {
	files, lines     []string
	before, included Included
}

func (r *reader) includeFile(file string) error {
	name, _ := filepath.Rel(filepath.Dir(r.files[0]), file) // file was derived from that directory
	name = filepath.ToSlash(name)
	info, err := os.Stat(file)
	if _, isKnown := r.before[name]; isKnown && errors.Is(err, fs.ErrNotExist) {
		r.included[name] = 0
		return nil
	}
	if errors.Is(err, fs.ErrNotExist) {
		return MissingError(file)
	}
	if err == nil {
		r.included[name] = info.ModTime().UnixNano()
	}
	return r.readFile(file)
}

func (r *reader) readFile(file string) error {
	if slices.Contains(r.files, file) {
		return nil // its patterns have had their turn
	}
	r.files = append(r.files, file)
	text, err := disk.ReadIgnoreText(file)
	if err != nil {
		return fmt.Errorf("%s: %w", names.Escape(file), err)
	}
	escape := findUsualEscape()
	mayChooseEscape := true
	for number, line := range disk.SplitIgnoreText(text) {
		line = strings.TrimSpace(line)
		included, includes := strings.CutPrefix(line, "#include")
		switch {
		case line == "" || strings.HasPrefix(line, "//"):
		case len(r.lines) >= linesMax || len(r.files) > filesMax:
			err = fmt.Errorf("there are more than %d patterns or %d files", linesMax, filesMax)
		case strings.HasPrefix(line, "#escape") && mayChooseEscape:
			escape, err = parseEscape(line)
			mayChooseEscape = false
		case includes:
			err = r.includeFile(filepath.Join(filepath.Dir(file), strings.TrimSpace(included)))
		default:
			line = escapeByBackslash(line, escape)
			mayChooseEscape = false
			if err = disk.CheckRuleText(line); err == nil {
				_, err = parsePattern(line, false)
			}
			r.lines = append(r.lines, line)
		}
		if err != nil {
			return fmt.Errorf("%s:%d: %w", names.Escape(file), number, err)
		}
	}
	return nil
}

func findUsualEscape() string {
	if filepath.Separator == '\\' {
		return "|"
	}
	return `\`
}

// parseEscape returns the character that a line such as "#escape=|" chooses.
func parseEscape(line string) (string, error) {
	name, escape, _ := strings.Cut(line, "=")
	escape = strings.TrimSpace(escape)
	if strings.TrimSpace(name) != "#escape" || utf8.RuneCountInString(escape) != 1 {
		return "", errors.New("#escape needs one character, as in #escape=|")
	}
	return escape, nil
}

func escapeByBackslash(line, escape string) string {
	if escape == `\` {
		return line
	}
	return strings.NewReplacer(escape+escape, `\`+escape, escape, `\`).Replace(filepath.ToSlash(line))
}

// Rules are the patterns of one file. Paths are relative to the directory of the file, with '/', and in NFC.
type Rules struct {
	list       []pattern
	byName     disk.PatternIndex // by some name that a matching path has
	exceptions []int             // positions of the patterns with '!'
}

type pattern struct {
	matches   *regexp.Regexp // the paths that it names, and all below them
	keep      bool
	deletable bool   // it has the prefix (?d)
	rooted    bool   // it begins with '/'
	glob      string // without its prefixes
}

const special = `*?[]{}\`

// Parse translates a result of Read. If foldCase is true, all patterns ignore case.
func Parse(lines []string, foldCase bool) (*Rules, error) {
	r := &Rules{}
	for i, line := range lines {
		p, err := parsePattern(line, foldCase)
		if err != nil {
			return nil, err
		}
		r.list = append(r.list, p)
		glob := strings.TrimSuffix(p.glob, "/**")
		r.byName.Add(glob[:strings.IndexAny(glob+"/", special+"/")], glob[strings.LastIndexAny(glob, special+"/")+1:], i)
		if p.keep {
			r.exceptions = append(r.exceptions, i)
		}
	}
	return r, nil
}

// Match reports whether a path is ignored, and if so, whether a pattern with '!' may match something below it. Syncthing syncs an
// ignored directory if it has such an entry.
func (r *Rules) Match(local string) (ignored, mayHaveExceptions bool) {
	first := r.findFirstMatch(local)
	if first == len(r.list) || r.list[first].keep {
		return false, false
	}
	return true, slices.ContainsFunc(r.exceptions, func(i int) bool { return i < first && r.list[i].mayMatchBelow(local) })
}

// IsDeletable reports whether a path is ignored by a pattern that allows to delete it together with its directory.
func (r *Rules) IsDeletable(local string) bool {
	first := r.findFirstMatch(local)
	return first < len(r.list) && r.list[first].deletable && !r.list[first].keep
}

func (r *Rules) findFirstMatch(local string) (first int) {
	first = len(r.list)
	for name := range strings.SplitSeq(local, "/") {
		r.byName.FindCandidates(name, func(candidates []int) {
			for _, i := range candidates {
				if i < first && r.list[i].matches.MatchString(local) {
					first = i
				}
			}
		})
	}
	return first
}

func (p pattern) mayMatchBelow(dir string) bool {
	if !p.rooted {
		return true
	}
	if !strings.Contains(p.glob, "/") && !strings.Contains(p.glob, "**") {
		return false
	}
	start := names.Caseless(p.glob[:strings.IndexAny(p.glob+"*", special)])
	below := names.Caseless(dir + "/")
	return strings.HasPrefix(start, below) || strings.HasPrefix(below, start)
}

func cutPrefixes(line string) (glob string, has map[string]bool) {
	glob = line
	has = map[string]bool{}
	for before := ""; glob != before; {
		before = glob
		for _, prefix := range []string{"!", "(?i)", "(?d)"} {
			if !has[prefix] {
				glob, has[prefix] = strings.CutPrefix(glob, prefix)
			}
		}
	}
	return glob, has
}

func parsePattern(line string, foldCase bool) (p pattern, err error) {
	glob, has := cutPrefixes(names.Normalize(line))
	if strings.HasSuffix(glob, "/") {
		glob += "**"
	}
	head := "(?s)^"
	if foldCase || has["(?i)"] {
		head = "(?si)^"
	}
	glob, p.rooted = strings.CutPrefix(glob, "/")
	if !p.rooted {
		glob = strings.TrimPrefix(glob, "**/")
		head += "(?:.*/)?"
	}
	body, err := translateGlob(glob)
	if err == nil {
		p.matches, err = regexp.Compile(head + body + "(?:/.*)?$")
	}
	p.keep = has["!"]
	p.deletable = has["(?d)"]
	p.glob = glob
	if err != nil || glob == "" || strings.HasPrefix(line, "#escape") {
		return p, fmt.Errorf("\"%s\" is not a pattern that p2pshare understands", names.EscapeCut(line, names.WhatShownMax))
	}
	return p, nil
}

var errUnclosed = errors.New("a bracket, a brace or a backslash has no end")

// translateGlob returns the regular expression for a pattern without its prefixes.
func translateGlob(glob string) (string, error) {
	var out strings.Builder
	braces := 0
	for glob != "" {
		_, n := utf8.DecodeRuneInString(glob)
		part := regexp.QuoteMeta(glob[:n])
		switch c := glob[0]; {
		case strings.HasPrefix(glob, "/**/"):
			part = "/(?:.*/)?"
			n = 4
		case strings.HasPrefix(glob, "**"):
			part = ".*"
			n = 2
		case c == '*':
			part = "[^/]*"
		case c == '?':
			part = "[^/]"
		case c == '{':
			part = "(?:"
			braces++
		case c == ',' && braces > 0:
			part = "|"
		case c == '}' && braces > 0:
			part = ")"
			braces--
		case c == '[':
			class, _, closed := strings.Cut(glob[1:], "]")
			if !closed || class == "" {
				return "", errUnclosed
			}
			members, not := strings.CutPrefix(class, "!")
			part = "["
			n = len(class) + 2
			if not {
				part = "[^"
			}
			part += strings.NewReplacer("^", `\^`, "[", `\[`, `\\`, `\\`, `\-`, `\-`, `\`, "").Replace(members) + "]"
		case c == '\\':
			_, size := utf8.DecodeRuneInString(glob[1:])
			if size == 0 {
				return "", errUnclosed
			}
			part = regexp.QuoteMeta(glob[1 : 1+size])
			n = 1 + size
		}
		out.WriteString(part)
		glob = glob[n:]
	}
	if braces > 0 {
		return "", errUnclosed
	}
	return out.String(), nil
}
