package names

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// People also search for the parts of a word such as HolidayPhotos2024. The lookup form has no case, so only the name itself shows
// them. Queries are not split, so they mean the same to peers that know no parts.

// separateParts puts a space between the parts of each word: "myHTMLPage2" becomes "my HTML Page 2".
func separateParts(s string) string {
	var b strings.Builder
	var previous rune
	for i, r := range s {
		_, size := utf8.DecodeRuneInString(s[i:])
		next, _ := utf8.DecodeRuneInString(s[i+size:])
		if beginsPart(previous, r, next) {
			b.WriteByte(' ')
		}
		b.WriteRune(r)
		if !unicode.IsMark(r) {
			previous = r
		}
	}
	return b.String()
}

func beginsPart(previous, r, next rune) bool {
	switch {
	case unicode.IsDigit(r):
		return unicode.IsLetter(previous)
	case unicode.IsDigit(previous):
		return unicode.IsLetter(r)
	case unicode.IsUpper(r):
		return unicode.IsLower(previous) || (unicode.IsUpper(previous) && unicode.IsLower(next))
	}
	return false
}

// partMin is the length of the shortest part that is indexed. Shorter ones, as in "mp4" or a hash, would only fill the DHT.
const partMin = 3

// IndexWordsAndParts returns the sorted words under which n is indexed: its IndexWords, and their longer parts.
func IndexWordsAndParts(n Name) []string {
	words := IndexWords(n.Lookup())
	separated := separateParts(string(n))
	if separated == string(n) {
		return words
	}

	for _, part := range WordsOf(lookupForm(separated)) {
		if utf8.RuneCountInString(part) >= partMin {
			words = append(words, part)
		}
	}
	slices.Sort(words)
	return slices.Compact(words)
}
