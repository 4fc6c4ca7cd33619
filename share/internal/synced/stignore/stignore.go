// Package stignore reads the ignore files of Syncthing, and translates their patterns to regular expressions. Patterns of
// .gitignore would not do: here the first match decides, "**" may stand anywhere, and braces list alternatives.
//
// It differs from Syncthing in one point, and then excludes more: a pattern with '!' reaches into an ignored directory only if it
// begins with '/' and spells out that directory. Source: https://docs.syncthing.net/users/ignoring.html, version 1.19.
package stignore

import (
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/p2pshare/p2pshare/share/names"
)

// linesMax limits the number of patterns, because each path is compared with all of them. filesMax limits the included files.
const (
	linesMax = 10_000
	filesMax = 100
)

// Read returns the patterns of a file, and of those that it includes. Its errors name the file and the line.
func Read(file string, readText func(file string) ([]byte, error)) ([]string, error) {
	r := reader{readText: readText}
	if err := r.readFile(file); err != nil {
		return nil, err
	}
	return r.lines, nil
}

type reader struct {
	readText     func(file string) ([]byte, error)
	files, lines []string
}

func (r *reader) readFile(file string) error {
	if slices.Contains(r.files, file) {
		return nil // its patterns have had their turn
	}
	r.files = append(r.files, file)
	text, err := r.readText(file)
	if err != nil {
		return fmt.Errorf("%s: %w", names.Escape(file), err)
	}
	for i, line := range strings.Split(string(text), "\n") {
		line = filepath.ToSlash(strings.TrimSpace(strings.TrimPrefix(line, names.ByteOrderMark)))
		included, includes := strings.CutPrefix(line, "#include")
		switch {
		case line == "" || strings.HasPrefix(line, "//"):
		case len(r.lines) >= linesMax || len(r.files) > filesMax:
			err = fmt.Errorf("there are more than %d patterns or %d files", linesMax, filesMax)
		case includes:
			err = r.readFile(filepath.Join(filepath.Dir(file), strings.TrimSpace(included)))
		default:
			_, err = parsePattern(line, false)
			r.lines = append(r.lines, line)
		}
		if err != nil {
			return fmt.Errorf("%s:%d: %w", names.Escape(file), i+1, err)
		}
	}
	return nil
}

// Rules are the patterns of one file.
type Rules struct {
	// Limited has the patterns with '!' that have less effect than in Syncthing, because a later one ignores all directories.
	Limited []string
	list    []pattern
}

type pattern struct {
	matches *regexp.Regexp // the paths that it names, and all below them
	keep    bool
	start   string // if it begins with '/': its text up to the first special character
}

// Parse translates a result of Read. If foldCase is true, all patterns ignore case.
func Parse(lines []string, foldCase bool) (*Rules, error) {
	r := &Rules{}
	var floating []string
	for _, line := range lines {
		p, err := parsePattern(line, foldCase)
		if err != nil {
			return nil, err
		}
		if r.list = append(r.list, p); p.keep && p.start == "" {
			floating = append(floating, line)
		} else if !p.keep && p.matches.MatchString("\x00") { // only wildcards match that name
			r.Limited = floating
		}
	}
	return r, nil
}

// Excludes reports whether a path is ignored. It is relative to the directory of the file, with '/', and in NFC.
func (r *Rules) Excludes(local string, dir bool) bool {
	for _, p := range r.list {
		if p.keep && dir && strings.HasPrefix(p.start, local+"/") {
			return false
		}
		if p.matches.MatchString(local) {
			return !p.keep
		}
	}
	return false
}

func parsePattern(line string, foldCase bool) (p pattern, err error) {
	glob, has := names.Normalize(line), map[string]bool{}
	for before := ""; glob != before; {
		before = glob
		for _, prefix := range []string{"!", "(?i)", "(?d)"} {
			if !has[prefix] {
				glob, has[prefix] = strings.CutPrefix(glob, prefix)
			}
		}
	}
	if strings.HasSuffix(glob, "/") {
		glob += "**"
	}
	head := "(?s)^"
	if foldCase || has["(?i)"] {
		head = "(?si)^"
	}
	glob, rooted := strings.CutPrefix(glob, "/")
	if rooted {
		p.start = glob[:strings.IndexAny(glob+"*", `*?[{\`)]
	} else {
		glob, head = strings.TrimPrefix(glob, "**/"), head+"(?:.*/)?"
	}
	body, err := translateGlob(glob)
	if err == nil {
		p.matches, err = regexp.Compile(head + body + "(?:/.*)?$")
	}
	if p.keep = has["!"]; err != nil || glob == "" || strings.HasPrefix(line, "#escape") {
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
			part, n = "/(?:.*/)?", 4
		case strings.HasPrefix(glob, "**"):
			part, n = ".*", 2
		case c == '*':
			part = "[^/]*"
		case c == '?':
			part = "[^/]"
		case c == '{':
			part, braces = "(?:", braces+1
		case c == ',' && braces > 0:
			part = "|"
		case c == '}' && braces > 0:
			part, braces = ")", braces-1
		case c == '[':
			class, _, closed := strings.Cut(glob[1:], "]")
			if !closed || class == "" {
				return "", errUnclosed
			}
			members, not := strings.CutPrefix(class, "!")
			if part, n = "[", len(class)+2; not {
				part = "[^"
			}
			part += strings.NewReplacer("^", `\^`, "[", `\[`, `\\`, `\\`, `\-`, `\-`, `\`, "").Replace(members) + "]"
		case c == '\\':
			_, size := utf8.DecodeRuneInString(glob[1:])
			if size == 0 {
				return "", errUnclosed
			}
			part, n = regexp.QuoteMeta(glob[1:1+size]), 1+size
		}
		out.WriteString(part)
		glob = glob[n:]
	}
	if braces > 0 {
		return "", errUnclosed
	}
	return out.String(), nil
}
