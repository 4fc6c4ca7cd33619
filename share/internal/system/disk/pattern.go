package disk

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/p2pshare/p2pshare/share/names"
)

// Pattern matches entries of a directory by the rules of .gitignore. A pattern without a '/' matches names in
// any directory below the base, and a pattern with a '/' matches paths relative to the base. A final '/'
// restricts the pattern to directories. '*' and '?' do not match a '/', but '**' between slashes does. '\'
// escapes the next character.
//
// There are two differences: patterns and names are compared in NFC, so that the form on the disk does not
// matter; and '?' and [é] match a character, not a byte.
//
// Source: git's dir.c and wildmatch.c, 2.39; testdata/gitignore.txt contains the results of git.
type Pattern struct {
	text    string
	keep    bool // the pattern begins with '!', so it includes entries that an earlier pattern has excluded
	dirOnly bool
	deep    bool    // matches names in any directory
	dirs    string  // the text before the last '/'
	start   string  // the text before the first special character
	tokens  []token // the rest of the pattern
}

type token struct {
	class []runeRange // for tokenClass: the characters in the brackets
	is    rune        // for tokenRune: the character
	kind  tokenKind
	not   bool
}

type tokenKind uint8

const (
	tokenRune  tokenKind = iota
	tokenAny             // '?'
	tokenClass           // '[a-z]'
	tokenStar            // '*': any number of characters except '/'
	tokenDirs            // "**/": any number of directories, or none
	tokenRest            // "/**" at the end: the rest of the path
)

// runeRange is a range of characters, or a named class such as [:digit:].
type runeRange struct {
	from, to rune
	named    func(rune) bool
}

var errNoPattern = errors.New("is not a valid pattern")

// ParsePattern parses a pattern in which '!' has no special meaning; see ReadPattern.
func ParsePattern(text string) (p Pattern, err error) {
	glob, dirOnly := strings.CutSuffix(text, "/")
	p.text = text
	p.dirOnly = dirOnly
	p.deep = !strings.Contains(glob, "/")
	glob = names.Normalize(strings.TrimPrefix(glob, "/"))
	p.dirs = glob[:max(0, strings.LastIndexByte(glob, '/'))]
	p.start = glob
	if i := strings.IndexAny(glob, `*?[\`); i >= 0 {
		p.start = glob[:i]
		p.tokens, err = parseGlob(glob[i:])
	}
	if err != nil || glob == "" {
		return p, fmt.Errorf("%q %w", names.Escape(text), errNoPattern)
	}
	return p, nil
}

// WithoutLinks returns a pattern that does not reach the entries behind the links in its directories.
func (p Pattern) WithoutLinks() Pattern {
	p.dirs = ""
	return p
}

func (p Pattern) mayGoThroughLink() bool { return !p.keep && p.dirs != "" && p.dirs != anyDirs }

// ReadPattern parses a pattern. If the text begins with '!', it returns two patterns. The first one excludes
// names that begin with this '!', as in earlier versions of p2pshare. The second one includes entries that
// previous patterns have excluded.
func ReadPattern(text string) ([]Pattern, error) {
	whole, err := ParsePattern(text)
	rest, keep := strings.CutPrefix(text, "!")
	if !keep || rest == "" {
		return []Pattern{whole}, err
	}
	back, err := ParsePattern(rest)
	back.keep = true
	return []Pattern{whole, back}, err
}

// ReadPatterns is ReadPattern for a list.
func ReadPatterns(texts []string) (all []Pattern, err error) {
	for _, text := range texts {
		list, err := ReadPattern(text)
		if err != nil {
			return nil, fmt.Errorf("exclude: %w", err)
		}
		all = append(all, list...)
	}
	return all, nil
}

// parseGlob parses a pattern from its first special character on. If this part begins with "**", it is
// treated as if a '/' preceded it. Git does the same, because it removes the literal text first.
func parseGlob(glob string) (tokens []token, err error) {
	for i := 0; i < len(glob); {
		between := i == 0 || glob[i-1] == '/'
		r, n := utf8.DecodeRuneInString(glob[i:])
		i += n
		t := token{is: r}
		switch r {
		case '*':
			stars := 1
			for ; i < len(glob) && glob[i] == '*'; i++ {
				stars++
			}
			t = token{kind: tokenStar}
			switch rest := glob[i:]; {
			case stars == 1 || !between:
			case rest == "":
				t.kind = tokenRest
			case strings.HasPrefix(rest, "/"):
				t.kind = tokenDirs
				i++
			}
		case '?':
			t = token{kind: tokenAny}
		case '[':
			t, n = parseClass(glob[i:])
			if n < 0 {
				return nil, errNoPattern
			}
			i += n
		case '\\':
			if i == len(glob) {
				return nil, errNoPattern
			}
			t.is, n = utf8.DecodeRuneInString(glob[i:])
			i += n
		}
		tokens = append(tokens, t)
	}
	return tokens, nil
}

// parseClass parses a character class after its '['. n is the length of the class in bytes, or -1 if the
// class is invalid.
func parseClass(text string) (t token, n int) {
	t.kind = tokenClass
	rest := text
	if rest != "" && (rest[0] == '!' || rest[0] == '^') {
		t.not, rest = true, rest[1:]
	}
	next := func() (r rune, ok bool) {
		rest = strings.TrimPrefix(rest, `\`)
		r, n := utf8.DecodeRuneInString(rest)
		rest = rest[n:]
		return r, n > 0
	}
	for first := true; ; first = false {
		if !first && strings.HasPrefix(rest, "]") {
			return t, len(text) - len(rest) + 1
		}
		if name, after, ok := strings.Cut(strings.TrimPrefix(rest, "[:"), ":]"); ok && strings.HasPrefix(rest, "[:") && !strings.Contains(name, "]") {
			named := namedRunes[name]
			if named == nil {
				return t, -1
			}
			t.class = append(t.class, runeRange{named: named})
			rest = after
			continue
		}
		from, ok := next()
		if !ok {
			return t, -1
		}
		to := from
		if len(rest) > 1 && rest[0] == '-' && rest[1] != ']' {
			rest = rest[1:]
			to, ok = next()
			if !ok {
				return t, -1
			}
		}
		t.class = append(t.class, runeRange{from: from, to: to})
	}
}

// namedRunes maps the names of character classes, as in [[:digit:]], to their characters. Source:
// POSIX.1-2017, 9.3.5.
var namedRunes = map[string]func(rune) bool{
	"alnum":  func(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) },
	"alpha":  unicode.IsLetter,
	"blank":  func(r rune) bool { return r == ' ' || r == '\t' },
	"cntrl":  unicode.IsControl,
	"digit":  func(r rune) bool { return '0' <= r && r <= '9' },
	"graph":  func(r rune) bool { return unicode.IsGraphic(r) && !unicode.IsSpace(r) },
	"lower":  unicode.IsLower,
	"print":  unicode.IsPrint,
	"punct":  func(r rune) bool { return unicode.IsPunct(r) || unicode.IsSymbol(r) },
	"space":  unicode.IsSpace,
	"upper":  unicode.IsUpper,
	"xdigit": func(r rune) bool { return unicode.Is(unicode.ASCII_Hex_Digit, r) },
}

func (t token) matchesRune(r rune, fold bool) bool {
	if t.matchesExactly(r) {
		return true
	}
	for other := unicode.SimpleFold(r); fold && other != r; other = unicode.SimpleFold(other) {
		if t.matchesExactly(other) {
			return true
		}
	}
	return false
}

func (t token) matchesExactly(r rune) bool {
	switch t.kind {
	case tokenRune:
		return r == t.is
	case tokenAny:
		return r != '/'
	case tokenClass:
		return r != '/' && t.not != slices.ContainsFunc(t.class, func(c runeRange) bool {
			return (c.named != nil && c.named(r)) || (c.named == nil && c.from <= r && r <= c.to)
		})
	}
	return false
}

// Matches reports whether p matches the entry at the path local, which must be in NFC.
func (p Pattern) Matches(local string, dir bool) bool {
	if p.deep {
		local = path.Base(local)
	}
	return p.matchesText(local, dir, false)
}

// matchesText reports whether p matches text, which is a name if p.deep is true, and otherwise a path. If fold is
// true, it ignores case.
func (p Pattern) matchesText(text string, dir, fold bool) bool {
	rest, ok := strings.CutPrefix(text, p.start)
	if !ok && fold {
		rest, ok = cutFold(text, p.start)
	}
	return ok && (dir || !p.dirOnly) && matchTokens(p.tokens, rest, fold)
}

// cutFold is like strings.CutPrefix, but ignores case.
func cutFold(text, start string) (rest string, ok bool) {
	for _, want := range start {
		r, n := utf8.DecodeRuneInString(text)
		if n == 0 || foldRune(r) != foldRune(want) {
			return text, false
		}
		text = text[n:]
	}
	return text, true
}

// foldRune returns the same character for all characters that differ only in case.
func foldRune(r rune) rune {
	for {
		next := unicode.SimpleFold(r)
		if next <= r { // after the highest of the equal characters, SimpleFold returns the lowest
			return next
		}
		r = next
	}
}

// matchTokens reports whether the tokens match all of text. If a token does not match, the last star must
// match one more character. If that fails as well, the last "**/" must match one more directory. Earlier
// stars need not be tried again, because the last one can match the same text.
func matchTokens(tokens []token, text string, fold bool) bool {
	star := -1
	starAt := 0
	dirs := -1
	dirsAt := 0
	for i, at := 0, 0; ; {
		if i < len(tokens) {
			switch t := tokens[i]; t.kind {
			case tokenRest:
				return true
			case tokenStar:
				i++
				star = i
				starAt = at
				continue
			case tokenDirs:
				i++
				dirs = i
				dirsAt = at
				star = -1
				continue
			default:
				if r, n := utf8.DecodeRuneInString(text[at:]); n > 0 && t.matchesRune(r, fold) {
					i++
					at += n
					continue
				}
			}
		} else if at == len(text) {
			return true
		}
		if star >= 0 && starAt < len(text) && text[starAt] != '/' {
			_, n := utf8.DecodeRuneInString(text[starAt:])
			starAt += n
			i = star
			at = starAt
			continue
		}
		slash := -1
		if dirs >= 0 {
			slash = strings.IndexByte(text[dirsAt:], '/')
		}
		if slash < 0 {
			return false
		}
		dirsAt += slash + 1
		i = dirs
		at = dirsAt
		star = -1
	}
}
