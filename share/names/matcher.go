package names

import (
	"slices"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"
)

// beginningMin is how many letters of an incomplete word a Matcher needs.
const beginningMin = 3

// Matcher compares names with a query as a person would. It ignores accents, and accepts the beginning of a word or of its
// parts: "cafe" and "caf" match "MyCafé.jpg". No index can do that, because the keys of words have their accents. Its methods are safe for
// concurrent use.
type Matcher struct {
	query Query  // its texts are in plain form
	words []word // for query.Words

	mu    sync.Mutex
	forms plainForms // guarded by mu
}

type word struct {
	text     string
	mayBegin bool // a longer word that begins with it matches too
}

// NewMatcher returns a Matcher for q.
func NewMatcher(q Query) *Matcher {
	m := &Matcher{query: q}
	for _, w := range q.Words {
		m.words = append(m.words, word{m.forms.convert(w), utf8.RuneCountInString(w) >= beginningMin})
	}
	for _, list := range []*[]string{&m.query.Texts, &m.query.Not, &m.query.NotTexts, &m.query.Ext, &m.query.NotExt} {
		*list = slices.Clone(*list)
		for i, text := range *list {
			(*list)[i] = m.forms.convert(text)
		}
	}
	return m
}

// Match reports whether a file with this name and size in bytes matches the query.
func (m *Matcher) Match(n Name, size int64) bool {
	if !m.MatchSize(size) {
		return false
	}
	name := m.newSubject(string(n))
	return m.hasAllWords(name) && m.passesFilters(name)
}

// MatchSize reports whether a size in bytes is within the query's limits.
func (m *Matcher) MatchSize(size int64) bool {
	return size >= m.query.Min && (m.query.Max == 0 || size <= m.query.Max)
}

// MatchPath reports whether the entry at p in a shared directory matches, whatever its size. The words may be anywhere in the
// directory's name and the path. But the entry's own name must have one of them, or a wanted extension, so that the name of a
// directory does not find all its files.
func (m *Matcher) MatchPath(dir Name, p Path) bool {
	start := strings.LastIndexByte(string(p), '/') + 1
	name := m.newSubject(string(p[start:]))
	isSingledOut := len(m.query.Ext) > 0 || m.hasAnyWord(name)
	if !isSingledOut || !m.passesFilters(name) {
		return false
	}
	return m.hasAllWords(m.newSubject(string(dir) + "/" + string(p)))
}

// subject is a name or a path that is compared with the query.
type subject struct {
	text string
	form string // the plain form of text
}

func (m *Matcher) newSubject(text string) subject { return subject{text, m.convert(text)} }

// hasWord splits only the few names that contain w at all, so that a scan stays fast.
func (m *Matcher) hasWord(s subject, w word) bool {
	if !strings.Contains(s.form, w.text) {
		return false
	}
	return w.isIn(s.form) || w.isIn(m.convert(separateParts(s.text)))
}

func (m *Matcher) convert(s string) string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.forms.convert(s)
}

func (m *Matcher) hasAnyWord(s subject) bool {
	hasWord := func(w word) bool { return m.hasWord(s, w) }
	hasText := func(text string) bool { return strings.Contains(s.form, text) }
	return slices.ContainsFunc(m.words, hasWord) || slices.ContainsFunc(m.query.Texts, hasText)
}

func (m *Matcher) hasAllWords(s subject) bool {
	lacksWord := func(w word) bool { return !m.hasWord(s, w) }
	lacksText := func(text string) bool { return !strings.Contains(s.form, text) }
	return !slices.ContainsFunc(m.words, lacksWord) && !slices.ContainsFunc(m.query.Texts, lacksText)
}

// passesFilters reports whether a name has a wanted extension, and nothing that the query leaves out.
func (m *Matcher) passesFilters(s subject) bool {
	q := &m.query
	form := s.form
	hasWord := func(text string) bool { return m.hasWord(s, word{text: text}) }
	hasText := func(text string) bool { return strings.Contains(form, text) }
	hasExt := func(ext string) bool { return len(form) > len(ext)+1 && strings.HasSuffix(form, "."+ext) }
	if len(q.Ext) > 0 && !slices.ContainsFunc(q.Ext, hasExt) {
		return false
	}
	return !slices.ContainsFunc(q.Not, hasWord) && !slices.ContainsFunc(q.NotTexts, hasText) && !slices.ContainsFunc(q.NotExt, hasExt)
}

func (w word) isIn(form string) bool {
	for from := 0; from < len(form); {
		i := strings.Index(form[from:], w.text)
		if i < 0 {
			break
		}
		start := from + i
		if isWordBoundary(form, start) && (w.mayBegin || isWordBoundary(form, start+len(w.text))) {
			return true
		}
		from = start + 1
	}
	return false
}

// isWordBoundary reports whether a word may begin or end at this byte of a text.
func isWordBoundary(text string, at int) bool {
	continuesWord := func(r rune) bool {
		isPart := unicode.IsLetter(r) || unicode.IsNumber(r) || (unicode.IsMark(r) && !unicode.Is(unicode.Inherited, r))
		return isPart && (r < utf8.RuneSelf || !isUnspacedScript(r))
	}
	before, _ := utf8.DecodeLastRuneInString(text[:at])
	after, _ := utf8.DecodeRuneInString(text[at:])
	return !continuesWord(before) || !continuesWord(after)
}

// PlainForm returns s without case, accents and typographic quotes. It is only for comparing, and is in no key.
func PlainForm(s string) string { return new(plainForms).convert(s) }

// plainForms caches the plain forms of characters, which makes a search of many names twenty times as fast.
type plainForms struct{ of map[rune]string }

func (p *plainForms) convert(s string) string {
	if isASCII(s) {
		return strings.ToLower(s)
	}
	if p.of == nil {
		p.of = map[rune]string{}
	}
	var b strings.Builder
	b.Grow(len(s))
	for _, r := range s {
		form, isKnown := p.of[r]
		if !isKnown {
			form = plainFormOf(r)
			p.of[r] = form
		}
		b.WriteString(form)
	}
	return b.String()
}

func plainFormOf(r rune) string {
	isAccent := func(r rune) bool { return 0x300 <= r && r <= 0x36F } // the block Combining Diacritical Marks
	return plainLetters().Replace(withoutRunes(NFD(lookupForm(string(r))), isAccent))
}

// plainLetters replaces the characters that Unicode does not decompose by what people type for them.
var plainLetters = sync.OnceValue(func() *strings.Replacer {
	return strings.NewReplacer("ı", "i", "ø", "o", "ł", "l", "đ", "d", "ð", "d", "ħ", "h", "æ", "ae", "œ", "oe",
		"’", "'", "‘", "'", "ʼ", "'", "–", "-", "—", "-", "‐", "-")
})
