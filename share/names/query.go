package names

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Query is a parsed search. A name must meet all conditions. All texts are in lookup form.
type Query struct {
	Words    []string `json:"words,omitempty"`     // the name contains each of these words
	Texts    []string `json:"texts,omitempty"`     // the name contains each of these texts exactly
	Not      []string `json:"not,omitempty"`       // the name contains none of these words
	NotTexts []string `json:"not_texts,omitempty"` // the name contains none of these texts
	Ext      []string `json:"ext,omitempty"`       // the name has one of these extensions; empty: any
	NotExt   []string `json:"not_ext,omitempty"`   // the name has none of these extensions
	Min      int64    `json:"min,omitempty"`       // minimum size in bytes
	Max      int64    `json:"max,omitempty"`       // maximum size in bytes; 0: no limit

	// Secret is set by ParseQuery if the words may be secret. Library.Search of package share then sends them to no peer.
	Secret Secret `json:"-"`
}

const (
	QueryBytesMax = 1024 // maximum length in bytes of the query as typed
	QueryTermsMax = 32   // maximum length of each list in a Query
)

// ErrBadQuery matches every error of ParseQuery. The error text is safe to show on a terminal.
var ErrBadQuery = errors.New("can't be searched for")

// ParseQuery parses a search as typed. Terms are separated by spaces:
//
//	report          names with this word
//	report.pdf      names with both words, anywhere
//	"final report"  names with exactly this text; nothing in quotes is an operator
//	-draft          names without this word; also -"old report" and -ext:tmp
//	ext:pdf         names with this extension; ext:pdf ext:txt finds both kinds
//	size:>10M       larger than that; also <, >=, <= and 1M..10M. K, M, G and T are
//	                powers of 1024, and may be followed by B or iB
//
// Each part is parsed separately, so a quote does not extend into the next part. Case, Unicode form and
// character width are ignored (see [LookupForm]). A query needs at least one word or ext term. The error
// matches ErrBadQuery.
func ParseQuery(parts ...string) (Query, error) {
	var q Query
	bytes := 0
	for _, part := range parts {
		bytes += len(part)
		if bytes > QueryBytesMax {
			return Query{}, fmt.Errorf("a query of more than %d bytes %w", QueryBytesMax, ErrBadQuery)
		}
		if !utf8.ValidString(part) {
			return Query{}, badQueryError(part, "is not valid UTF-8")
		}
		for part != "" {
			var t term
			t, part = cutTerm(part)
			if t.text == "" {
				continue
			}
			if err := q.addTerm(t); err != nil {
				return Query{}, err
			}
		}
	}
	for _, list := range []*[]string{&q.Words, &q.Texts, &q.Not, &q.NotTexts, &q.Ext, &q.NotExt} {
		slices.Sort(*list)
		*list = slices.Compact(*list)
	}
	q.Secret = findSecretInQuery(strings.Join(parts, " "))
	return q, q.Check()
}

func badQueryError(what, why string) error {
	return fmt.Errorf("\"%s\" %w: it %s", EscapeCut(what, 80), ErrBadQuery, why)
}

type term struct {
	text   string // without the minus before it and the quotes around it
	not    bool
	quoted bool
}

// cutTerm splits the first term off s. An unclosed quote extends to the end of s.
func cutTerm(s string) (t term, rest string) {
	s = strings.TrimLeftFunc(s, unicode.IsSpace)
	s, t.not = strings.CutPrefix(s, "-")
	s, t.quoted = strings.CutPrefix(s, `"`)
	if t.quoted {
		t.text, rest, _ = strings.Cut(s, `"`)
		return t, rest
	}
	end := strings.IndexFunc(s, unicode.IsSpace)
	if end < 0 {
		end = len(s)
	}
	t.text = s[:end]
	return t, s[end:]
}

func (q *Query) addTerm(t term) error {
	operator, value, ok := strings.Cut(t.text, ":")
	if ok && !t.quoted {
		switch strings.ToLower(operator) {
		case "ext":
			return q.addExt(t, value)
		case "size":
			return q.addSize(t, value)
		}
	}
	form, err := LookupForm(t.text)
	words := WordsOf(form)
	if err != nil || len(words) == 0 {
		return badQueryError(t.text, "has no letter and no digit")
	}
	switch {
	case t.not && !t.quoted && len(words) == 1:
		q.Not = append(q.Not, words...)
	case t.not:
		q.NotTexts = append(q.NotTexts, form)
	default:
		q.Words = append(q.Words, words...)
		if t.quoted {
			q.Texts = append(q.Texts, form)
		}
	}
	return nil
}

func (q *Query) addExt(t term, value string) error {
	form, err := LookupForm(strings.TrimPrefix(value, "."))
	if err != nil || len(WordsOf(form)) == 0 || strings.Contains(form, "/") {
		return badQueryError(t.text, "has no extension: write it like ext:pdf")
	}
	if t.not {
		q.NotExt = append(q.NotExt, form)
	} else {
		q.Ext = append(q.Ext, form)
	}
	return nil
}

func (q *Query) addSize(t term, value string) error {
	const form = "is not a size: write it like size:>10M, size:<=1.5G or size:1M..10M"
	if t.not {
		return badQueryError(t.text, "can't be excluded with a minus: use the opposite comparison")
	}
	low, high := int64(0), int64(math.MaxInt64)
	var err, err2 error
	switch from, to, isRange := strings.Cut(value, ".."); {
	case isRange:
		low, err = parseSize(from)
		high, err2 = parseSize(to)
	case strings.HasPrefix(value, ">="):
		low, err = parseSize(value[2:])
	case strings.HasPrefix(value, "<="):
		high, err = parseSize(value[2:])
	case strings.HasPrefix(value, ">"):
		low, err = parseSize(value[1:])
		low++
	case strings.HasPrefix(value, "<"):
		high, err = parseSize(value[1:])
		high--
	default:
		low, err = parseSize(value)
		high = low
	}
	if err = errors.Join(err, err2); err != nil {
		return badQueryError(t.text, form)
	}
	if high <= 0 { // Max can't be 0 bytes, because 0 means "no limit"
		return badQueryError(t.text, "matches only empty files or no files")
	}
	if high != math.MaxInt64 && (q.Max == 0 || high < q.Max) {
		q.Max = high
	}
	q.Min = max(q.Min, low)
	if q.Max != 0 && q.Min > q.Max {
		return badQueryError(t.text, "excludes all sizes")
	}
	return nil
}

var sizeUnits = map[byte]float64{'K': 1 << 10, 'M': 1 << 20, 'G': 1 << 30, 'T': 1 << 40, 'P': 1 << 50}

// parseSize parses a number of bytes, for example 10, 10M or 1.5GiB.
func parseSize(s string) (int64, error) {
	s = strings.ToUpper(s)
	s = strings.TrimSuffix(strings.TrimSuffix(s, "B"), "I")
	unit := 1.0
	if n := len(s); n > 0 && sizeUnits[s[n-1]] != 0 {
		unit = sizeUnits[s[n-1]]
		s = s[:n-1]
	}
	if strings.Trim(s, "0123456789.") != "" {
		return 0, ErrBadQuery
	}
	v, err := strconv.ParseFloat(s, 64)
	if err != nil || v*unit >= math.MaxInt64 {
		return 0, ErrBadQuery
	}
	return int64(v * unit), nil
}

// Check returns an error if q is too large, malformed, or has neither a word nor an extension.
func (q Query) Check() error {
	for _, list := range [][]string{q.Words, q.Texts, q.Not, q.NotTexts, q.Ext, q.NotExt} {
		if len(list) > QueryTermsMax {
			return fmt.Errorf("a query of more than %d words %w", QueryTermsMax, ErrBadQuery)
		}
		for _, s := range list {
			if s == "" || len(s) > QueryBytesMax || !utf8.ValidString(s) {
				return fmt.Errorf("a word that is empty, too long or not text %w", ErrBadQuery)
			}
		}
	}
	if len(q.Words) == 0 && len(q.Ext) == 0 {
		return fmt.Errorf("a query without a word %w: add a word from the name", ErrBadQuery)
	}
	if q.Min < 0 || q.Max < 0 {
		return fmt.Errorf("a negative size %w", ErrBadQuery)
	}
	return nil
}

// String returns q in the form that ParseQuery reads. It omits unnecessary quotes, and words that already
// occur in a quoted text.
func (q Query) String() string {
	var ofTexts []string
	for _, t := range q.Texts {
		ofTexts = append(ofTexts, WordsOf(t)...)
	}
	terms := slices.DeleteFunc(slices.Clone(q.Words), func(w string) bool { return slices.Contains(ofTexts, w) })
	add := func(before string, list []string, after string) {
		for _, s := range list {
			terms = append(terms, before+s+after)
		}
	}
	add(`"`, q.Texts, `"`)
	add("-", q.Not, "")
	add(`-"`, q.NotTexts, `"`)
	add("ext:", q.Ext, "")
	add("-ext:", q.NotExt, "")
	if q.Min > 0 {
		terms = append(terms, fmt.Sprintf("size:>=%d", q.Min))
	}
	if q.Max > 0 {
		terms = append(terms, fmt.Sprintf("size:<=%d", q.Max))
	}
	return strings.Join(terms, " ")
}

// Match reports whether a file with this name and size in bytes matches q.
func (q Query) Match(n Name, size int64) bool {
	form := n.Lookup()
	words := IndexWordsAndParts(n)
	has := func(w string) bool { _, ok := slices.BinarySearch(words, w); return ok }
	occurs := func(text string) bool { return strings.Contains(form, text) }
	ends := func(ext string) bool { return strings.HasSuffix(form, "."+ext) && len(form) > len(ext)+1 }
	return !slices.ContainsFunc(q.Words, func(w string) bool { return !has(w) }) &&
		!slices.ContainsFunc(q.Texts, func(t string) bool { return !occurs(t) }) &&
		!slices.ContainsFunc(q.Not, has) && !slices.ContainsFunc(q.NotTexts, occurs) &&
		(len(q.Ext) == 0 || slices.ContainsFunc(q.Ext, ends)) && !slices.ContainsFunc(q.NotExt, ends) &&
		size >= q.Min && (q.Max == 0 || size <= q.Max)
}

// KeyWords returns the words to look up in indexes, as one or more sets. A matching name has all words of at
// least one set. There are several sets only if q has several extensions and no word.
func (q Query) KeyWords() [][]string {
	if len(q.Words) > 0 {
		words := slices.Clone(q.Words)
		if len(q.Ext) == 1 {
			words = append(words, WordsOf(q.Ext[0])...)
		}
		slices.Sort(words)
		return [][]string{slices.Compact(words)}
	}
	var all [][]string
	for _, e := range q.Ext {
		all = append(all, WordsOf(e))
	}
	return all
}
