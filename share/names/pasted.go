package names

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

// pastedAround has the characters that people and programs put around a link, an ID or an address.
const pastedAround = "\"'<>\u201c\u201d\u201e\u2018\u2019\u201a\u2039\u203a«»()[]`* \u00a0\r\n\t"

// pastedMax limits the length of a pasted ID or address, in bytes, with the characters around it. The longest
// valid address has about 1,000.
const pastedMax = 4 << 10

// cleanPastedText returns an ID or an address without what a mail, a chat or a text file adds: quotes, brackets,
// white space, invisible characters, reply marks, and punctuation at the end. It can remove all white space, because
// IDs and addresses have none. The caller must check that the result is valid, because s may be a name.
func cleanPastedText(s string) string {
	if len(s) > pastedMax {
		return s
	}
	s = softBreak().ReplaceAllString(s, "")
	s = withoutRunes(s, func(r rune) bool { return unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) || r == '>' })
	return strings.TrimRight(strings.Trim(s, pastedAround), pastedAround+".,;:!?")
}

// PastedID returns the part of s that content.Parse reads, if s is a content ID, or begins like one.
func PastedID(s string) (id string, ok bool) {
	id = cleanPastedText(s)
	if digits := strings.TrimPrefix(id, "B3:"); len(digits) < len(id) && LooksLikeID(digits) {
		return digits, true
	}
	if strings.HasPrefix(id, "b3:") && isHex(id[len("b3:"):]) || LooksLikeID(id) {
		return id, true
	}
	id = strings.TrimSpace(strings.TrimPrefix(s, ByteOrderMark))
	return id, strings.HasPrefix(id, "b3:")
}

// quotePairs has the characters that begin and end a quotation, in pairs.
const quotePairs = "\"\"''``“”„“”“‘’‚‘«»»«‹›<>"

// cutQuotes returns the text between the quotes around s. There may be punctuation after them.
func cutQuotes(s string) (string, bool) {
	s = strings.TrimRight(strings.TrimSpace(s), ".,;:!?")
	first, before := utf8.DecodeRuneInString(s)
	last, after := utf8.DecodeLastRuneInString(s)
	if len(s) <= before+after {
		return "", false
	}
	pairs := []rune(quotePairs)
	for i := 0; i < len(pairs); i += 2 {
		if pairs[i] == first && pairs[i+1] == last {
			return s[before : len(s)-after], true
		}
	}
	return "", false
}
