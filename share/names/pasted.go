package names

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// pastedAround has the characters that people and programs put around a code, a link, an invitation, an ID or an address.
const pastedAround = "\"'´<>\u201c\u201d\u201e\u2018\u2019\u201a\u2039\u203a«»()[]`* \u00a0\r\n\t"

// pastedEmphasis has the characters that chats also put around them, but that a link may contain.
const pastedEmphasis = "_~"

// pastedAfter has the punctuation that may follow pasted text in a sentence.
const pastedAfter = ".,;:!?"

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
	return strings.TrimRight(strings.Trim(s, pastedAround), pastedAround+pastedAfter)
}

// splitPastedText returns the words of s, the last one first. One of them may be a code or a link that was pasted with
// more text: a command line, a sentence, or [text](LINK) of Markdown, where the link is the last word.
func splitPastedText(s string) []string {
	if len(s) > 2*linkMax {
		return nil
	}
	words := strings.FieldsFunc(s, func(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune(pastedAround, r) })
	for i, word := range words {
		words[i] = cutEmphasis(word)
	}
	slices.Reverse(words)
	return words
}

// cutEmphasis removes the emphasis marks around a word. It removes only as many from the end as there are at the
// beginning, because a link may end with such a character of its own.
func cutEmphasis(word string) string {
	inner := strings.TrimLeft(word, pastedEmphasis)
	if inner == word {
		return word
	}
	return strings.TrimSuffix(strings.TrimRight(inner, pastedAfter), word[:len(word)-len(inner)])
}

// cutGetCommand returns the argument of a pasted "p2pshare get ARGUMENT". It ignores flags.
func cutGetCommand(s string) (string, bool) {
	program, rest, hasGet := strings.Cut(strings.TrimLeft(s, "$` "), " get ")
	ok := hasGet && (program == "p2pshare" || strings.HasPrefix(program, "p2pshare --"))
	rest = strings.Trim(rest, "` \r\n")
	if _, quoted := cutQuotes(rest); !quoted {
		rest, _, _ = strings.Cut(rest, " --")
	}
	if inner, quoted := cutQuotes(rest); quoted {
		return strings.ReplaceAll(inner, `'\''`, "'"), ok
	}
	return rest, ok && rest != "" && !strings.Contains(rest, " ")
}

// PastedID returns the part of s that content.Parse reads, if s is a content ID, or begins like one.
func PastedID(s string) (id string, ok bool) {
	id = cleanPastedText(s)
	if digits := strings.TrimPrefix(id, "B3:"); len(digits) < len(id) && LooksLikeID(digits) {
		return digits, true
	}
	if (strings.HasPrefix(id, "b3:") && isHex(id[len("b3:"):])) || LooksLikeID(id) {
		return id, true
	}
	id = strings.TrimSpace(strings.TrimPrefix(s, ByteOrderMark))
	return id, strings.HasPrefix(id, "b3:")
}

// quotePairs has the characters that begin and end a quotation, in pairs.
const quotePairs = "\"\"''``“”„“”“‘’‚‘«»»«‹›<>"

// cutQuotes returns the text between the quotes around s. There may be punctuation after them.
func cutQuotes(s string) (string, bool) {
	s = strings.TrimRight(strings.TrimSpace(s), pastedAfter)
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
