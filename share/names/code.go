package names

import (
	"crypto/rand"
	"crypto/sha256"
	_ "embed"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode"

	"github.com/multiformats/go-multihash"
)

// Code is a one-time code that the sender of a file reads out to the receiver, for example
// 4821-guitar-river-lamp. It has a public number and three secret words. The receiver finds the sender by the
// number (see [Code.Key]). A password-authenticated exchange then proves that both know the words, without
// sending them. The zero value means "no code".
//
// A long code has six words. Files are encrypted with it, so that the peer that stores them can't read them.
type Code struct {
	Number string // 4 to 6 digits that are not a year
	Words  string // three or six code words, joined by hyphens: "guitar-river-lamp"
}

// Long reports whether c has six words.
func (c Code) Long() bool { return strings.Count(c.Words, "-") == longCodeWordCount-1 }

// String returns c as shown to users. [ParseCode] reads it.
func (c Code) String() string {
	if c == (Code{}) {
		return ""
	}
	return c.Number + "-" + c.Words
}

const codeKeyPrefix = "p2pshare/code/1\x00"

// Key returns the DHT key under which the sender of c is found: SHA-256("p2pshare/code/1\x00" + number), as a
// multihash. It reveals nothing about the words.
func (c Code) Key() multihash.Multihash {
	return KeyOf(sha256.Sum256([]byte(codeKeyPrefix + c.Number)))
}

// New codes have a number from codeNumberMin to codeNumberMax. This range excludes years, so that a directory
// called 2024-summer-beach-photo is not mistaken for a code. Codes from other implementations may have up to
// six digits.
const (
	codeNumberMin = 2100
	codeNumberMax = 9999
	codeDigitsMin = 4
	codeDigitsMax = 6
	codeWordCount = 3

	longCodeWordCount = 6
)

// NewCode returns a random code. There are 2^33 combinations of words.
func NewCode() Code { return newCode(codeWordCount) }

// NewLongCode returns a random code with six words. There are 2^66 combinations of them.
func NewLongCode() Code { return newCode(longCodeWordCount) }

func newCode(wordCount int) Code {
	words := make([]string, wordCount)
	for i := range words {
		words[i] = codeWords()[randomBelow(len(codeWords()))]
	}
	number := codeNumberMin + randomBelow(codeNumberMax-codeNumberMin+1)
	return Code{Number: strconv.Itoa(number), Words: strings.Join(words, "-")}
}

func randomBelow(n int) int {
	i, err := rand.Int(rand.Reader, big.NewInt(int64(n)))
	if err != nil {
		panic("names: random numbers: " + err.Error()) // can't happen: crypto/rand ends the program instead of failing
	}
	return int(i.Int64())
}

// ErrBadCode matches the errors of ParseCode.
var ErrBadCode = errors.New("invalid code")

// CodeError explains why a text is not a valid code. It matches [ErrBadCode]. Its text is meant for the user.
type CodeError struct {
	Word   string   // the invalid word as typed; empty if something else is wrong
	Near   []string // similar code words, at most three
	Reason string   // what is wrong, if Word is empty
}

func (e *CodeError) Error() string {
	if e.Word == "" {
		return e.Reason
	}
	text := fmt.Sprintf(`"%s" is not a code word: `, EscapeCut(e.Word, WhatShownMax))
	if len(e.Near) == 0 {
		return text + "check the code on the sender's screen"
	}
	near := `"` + strings.Join(e.Near, `", "`) + `"`
	if i := strings.LastIndex(near, ", "); i >= 0 {
		near = near[:i] + " or " + near[i+2:]
	}
	return text + "did you mean " + near + "?"
}

func (e *CodeError) Is(target error) bool { return target == ErrBadCode }

// ParseCode reads a code as people type and paste it. The code may be in capitals, in quotes, in a
// sentence or in the command that uses it. Between the words may be spaces, dots, commas, underscores, any
// dashes, or nothing. The first four letters of a word are enough. ParseCode does not guess: its error, a
// [*CodeError], suggests similar words. In the page link of an offer it reads only the code; see
// [ParseCodeLink].
func ParseCode(text string) (Code, error) {
	text, _ = cutCodeLink(findPastedCode(text))
	s, ok := splitTypedCode(text)
	if !ok || len(s.words) == 0 || len(s.words) > longCodeWordCount {
		return Code{}, &CodeError{Reason: "a code has a number and three words, for example 4821-guitar-river-lamp"}
	}
	if !IsCodeNumber(s.number) {
		return Code{}, &CodeError{Reason: fmt.Sprintf("%q can't be the number of a code: the number has at least four digits and is not a year", s.number)}
	}
	switch readings := s.possibleCodes(); {
	case len(readings) == 1:
		return Code{Number: s.number, Words: readings[0]}, nil
	case len(readings) > 1:
		return Code{}, &CodeError{Reason: fmt.Sprintf("the code is ambiguous (%s-%s or %s-%s): type it with its hyphens", s.number, readings[0], s.number, readings[1])}
	case len(s.words) < codeWordCount:
		return Code{}, &CodeError{Reason: "a code has three words after its number: type it with its hyphens"}
	}
	if len(s.words) != codeWordCount && len(s.words) != longCodeWordCount {
		return Code{}, &CodeError{Reason: "a code has three or six words after its number: type all of them"}
	}
	wrong := s.words[slices.IndexFunc(s.words, func(w string) bool { return fullCodeWord(w) == "" })]
	return Code{}, &CodeError{Word: wrong, Near: suggestCodeWords(wrong)}
}

// IsCodeNumber reports whether a code can have this number.
func IsCodeNumber(number string) bool {
	return len(number) >= codeDigitsMin && len(number) <= codeDigitsMax && !isYear(number)
}

func isYear(number string) bool {
	return len(number) == 4 && (number[:2] == "19" || number[:2] == "20")
}

// CompleteCode returns the shell completions of a partly typed code. It completes the last word, which must
// have at least one letter: 4821-guit becomes 4821-guitar.
func CompleteCode(prefix string) []string {
	i := strings.LastIndexByte(prefix, '-')
	if i < 0 || i == len(prefix)-1 {
		return nil
	}
	before := strings.Split(prefix[:i], "-")
	if strings.Trim(before[0], "0123456789") != "" || !IsCodeNumber(before[0]) || len(before) > longCodeWordCount {
		return nil
	}
	for _, w := range before[1:] {
		if !isCodeWord(strings.ToLower(w)) {
			return nil
		}
	}
	var completed []string
	for _, w := range codeWordsWithPrefix(strings.ToLower(prefix[i+1:])) {
		completed = append(completed, prefix[:i+1]+w)
	}
	return completed
}

// typedCode is a code as the user typed it, split into parts and in lower case.
type typedCode struct {
	number    string   // digits, not checked
	words     []string // runs of letters, not checked; one run may be several words without a separator
	extension bool     // the last word looks like a file extension
}

// typedCodeMax is the maximum length of a typed code in bytes. Valid codes are shorter.
const typedCodeMax = 200

// splitTypedCode splits text into a number and words. The result ok is false if text is not a number followed by words and
// separators.
func splitTypedCode(text string) (s typedCode, ok bool) {
	if len(text) > typedCodeMax {
		return s, false
	}
	isWrapper := func(r rune) bool {
		return unicode.IsSpace(r) || isCodeSeparator(r) || strings.ContainsRune(pastedAround+pastedAfter+"$", r)
	}
	text = strings.TrimFunc(lookupForm(text), isWrapper)
	for _, before := range []string{"p2pshare", "get", "receive", "sync", "code"} { // the sender's screen shows the code in this command, and users may type all of it
		text = strings.TrimLeftFunc(strings.TrimPrefix(text, before), isWrapper)
	}
	rest := strings.TrimLeft(text, "0123456789")
	s.number = text[:len(text)-len(rest)]
	var gaps []string
	for rest != "" {
		word := strings.TrimLeftFunc(rest, isCodeSeparator)
		gaps = append(gaps, rest[:len(rest)-len(word)])
		rest = strings.TrimLeftFunc(word, func(r rune) bool { return unicode.IsLetter(r) || unicode.IsMark(r) })
		if len(rest) == len(word) {
			return s, false
		}
		s.words = append(s.words, word[:len(word)-len(rest)])
	}
	if n := len(gaps); n > 0 && gaps[n-1] == "." {
		s.extension = mediaTypes["."+s.words[n-1]] != "" ||
			slices.ContainsFunc(gaps, func(gap string) bool { return gap != "" && gap != "." })
	}
	return s, s.number != ""
}

// isCodeSeparator reports whether people type r between the words of a code.
func isCodeSeparator(r rune) bool {
	return unicode.IsSpace(r) || unicode.Is(unicode.Pd, r) || strings.ContainsRune("_.,\u2212", r)
}

// possibleCodes returns every way to read s as the three or six words of a code.
func (s typedCode) possibleCodes() []string {
	var all []string
	for _, count := range []int{codeWordCount, longCodeWordCount} {
		for _, words := range possibleWordSequences(s.words, count) {
			all = append(all, strings.Join(words, "-"))
		}
		if len(all) > 0 && len(s.words) == count { // all words were typed separately, so none of them is two words
			break
		}
	}
	return all
}

// possibleWordSequences returns every way to read the typed text as n code words.
func possibleWordSequences(typed []string, n int) (ways [][]string) {
	if len(typed) == 0 {
		if n == 0 {
			return [][]string{nil}
		}
		return nil
	}
	for k := 1; k <= n-len(typed)+1; k++ {
		first := splitCodeWords(typed[0], k)
		if full := fullCodeWord(typed[0]); k == 1 && full != "" {
			first = [][]string{{full}}
		}
		for _, words := range first {
			for _, rest := range possibleWordSequences(typed[1:], n-k) {
				ways = append(ways, slices.Concat(words, rest))
			}
		}
	}
	return ways
}

// LooksLikeCode reports whether text, which may also be a name, should be treated as a code. It allows every spelling that
// [ParseCode] reads, and a few wrong letters. In doubt it returns true, because a lookup of the text as a name would reveal a
// code: the lookup publishes a hash, and anyone can find the words of the code by trying all combinations. A long code has too
// many combinations to try, so only one of its words may have wrong letters. LooksLikeCode returns false for a name with an
// extension or one that begins with a year.
func LooksLikeCode(text string) bool { return resemblesCode(findPastedCode(text)) }

// findPastedCode returns the word of text that is a code or the page link of an offer. It returns all of text if that is
// a code itself, or has none. A word with wrong letters counts only in a command, because it may be part of a name.
func findPastedCode(text string) string {
	words := splitPastedText(text)
	if isValidCode(text) {
		return text
	}
	i := slices.IndexFunc(words, isValidCode)
	if i < 0 && slices.Contains(words, "p2pshare") && !resemblesCode(text) {
		i = slices.IndexFunc(words, resemblesCode)
	}
	if i < 0 {
		return text
	}
	return words[i]
}

func isValidCode(text string) bool {
	text, encodedPeers := cutCodeLink(text)
	if _, err := decodePeers(encodedPeers); err != nil && encodedPeers != "" {
		return false
	}
	s, ok := splitTypedCode(text)
	return ok && !s.extension && IsCodeNumber(s.number) && len(s.words) <= longCodeWordCount && len(s.possibleCodes()) > 0
}

// resemblesCode is LooksLikeCode for a text without other words.
func resemblesCode(text string) bool {
	text, _ = cutCodeLink(text)
	s, ok := splitTypedCode(text)
	if !ok || s.extension || len(s.words) == 0 || len(s.words) > longCodeWordCount {
		return false
	}
	if len(s.number) == codeDigitsMin-1 { // with one digit missing, it is only a code if the words are correct
		return len(s.possibleCodes()) > 0
	}
	return IsCodeNumber(s.number) && (resemblesCodeWords(s.words, codeWordCount, codeWordCount) || resemblesCodeWords(s.words, longCodeWordCount, 1) ||
		(len(s.words) == longCodeWordCount-1 && resemblesCodeWords(s.words, len(s.words), 1))) // a missing word
}

// resemblesCodeWords reports whether the typed text can be n code words with a few wrong letters. At most wrongPartsMax parts of
// the text may have wrong letters. A separate word may have up to codeTypos wrong letters, and several words typed without
// separators may have one in total.
func resemblesCodeWords(typed []string, n, wrongPartsMax int) bool {
	if len(typed) == 0 {
		return n == 0
	}
	for k := 1; k <= n-len(typed)+1; k++ {
		exact := (k == 1 && fullCodeWord(typed[0]) != "") || (k > 1 && len(splitCodeWords(typed[0], k)) > 0)
		if exact && resemblesCodeWords(typed[1:], n-k, wrongPartsMax) {
			return true
		}
		near := wrongPartsMax > 0 && !exact && ((k == 1 && resemblesCodeWord(typed[0])) || (k > 1 && resemblesJoinedWords(typed[0], k)))
		if near && resemblesCodeWords(typed[1:], n-k, wrongPartsMax-1) {
			return true
		}
	}
	return false
}

func resemblesCodeWord(typed string) bool {
	return fullCodeWord(typed) != "" || slices.ContainsFunc(codeWords(), func(w string) bool {
		return editDistance([]rune(typed), []rune(w)) <= codeTypos
	})
}

// resemblesJoinedWords reports whether s can be n code words without separators and with at most one wrong
// letter.
func resemblesJoinedWords(s string, n int) bool {
	if len(s) > n*codeWordLenMax+1 || len(splitCodeWords(s, n)) > 0 {
		return len(s) <= n*codeWordLenMax
	}
	splits := func(parts ...string) bool { return len(splitCodeWords(strings.Join(parts, ""), n)) > 0 }
	for i := range len(s) + 1 {
		if (i < len(s) && splits(s[:i], s[i+1:])) ||
			(i+1 < len(s) && splits(s[:i], s[i+1:i+2], s[i:i+1], s[i+2:])) {
			return true
		}
		for c := 'a'; c <= 'z'; c++ {
			if splits(s[:i], string(c), s[i:]) || (i < len(s) && splits(s[:i], string(c), s[i+1:])) {
				return true
			}
		}
	}
	return false
}

// codeWordsText lists the code words, sorted, one per line: 2,048 common English words
// that differ in their first four letters. It is the English list of BIP-39 from
// python-mnemonic. Its licence is at the end of this file.
//
//go:embed code_words.txt
var codeWordsText string

var codeWords = sync.OnceValue(func() []string { return strings.Fields(codeWordsText) })

// Lengths of code words, in letters.
const (
	codeWordLenMin   = 3
	codeWordLenMax   = 8
	codeWordLenShort = 4 // the first four letters identify a word
)

func isCodeWord(word string) bool {
	_, found := slices.BinarySearch(codeWords(), word)
	return found
}

// CodeWord returns code word number i. The 2,048 words have the numbers of BIP-39, from 0.
func CodeWord(i int) string { return codeWords()[i] }

// CodeWordNumber returns the number of a typed code word in small letters. Its first four letters are enough.
// ok is false if there is no such word.
func CodeWordNumber(typed string) (i int, ok bool) {
	return slices.BinarySearch(codeWords(), fullCodeWord(typed))
}

func codeWordsWithPrefix(prefix string) []string {
	from, _ := slices.BinarySearch(codeWords(), prefix)
	n := 0
	for n < len(codeWords())-from && strings.HasPrefix(codeWords()[from+n], prefix) {
		n++
	}
	return codeWords()[from : from+n]
}

// fullCodeWord returns the code word for a typed word, which may be complete or only its first four or more
// letters. It returns "" if there is none.
func fullCodeWord(typed string) string {
	if isCodeWord(typed) {
		return typed
	}
	if matches := codeWordsWithPrefix(typed); len(typed) >= codeWordLenShort && len(matches) == 1 {
		return matches[0]
	}
	return ""
}

func splitCodeWords(s string, n int) (ways [][]string) {
	if n == 1 {
		if isCodeWord(s) {
			return [][]string{{s}}
		}
		return nil
	}
	for i := codeWordLenMin; i <= min(codeWordLenMax, len(s)-codeWordLenMin); i++ {
		if !isCodeWord(s[:i]) {
			continue
		}
		for _, rest := range splitCodeWords(s[i:], n-1) {
			ways = append(ways, append([]string{s[:i]}, rest...))
		}
	}
	return ways
}

// codeTypos is the maximum number of wrong letters in a recognized code word.
const codeTypos = 2

// suggestCodeWords suggests at most three code words for a mistyped one. These are the words that begin with the
// typed letters, or else the words that differ in the fewest letters. Words with the same first letter come
// first.
func suggestCodeWords(typed string) []string {
	const countMax = 3
	if matches := codeWordsWithPrefix(typed); len(matches) > 0 && len(matches) <= countMax {
		return slices.Clone(matches)
	}
	var near, others []string
	least := codeTypos
	for _, w := range codeWords() {
		d := editDistance([]rune(typed), []rune(w))
		if d > least {
			continue
		}
		if d < least {
			near = nil
			others = nil
			least = d
		}
		if w[0] == typed[0] {
			near = append(near, w)
		} else {
			others = append(others, w)
		}
	}
	near = append(near, others...)
	return near[:min(len(near), countMax)]
}

// editDistance returns how many letters must be added, dropped, replaced or swapped with their neighbour to
// turn a into b. No letter is edited twice.
func editDistance(a, b []rune) int {
	before := make([]int, len(b)+1)
	last := make([]int, len(b)+1)
	row := make([]int, len(b)+1)
	for j := range last {
		last[j] = j
	}
	for i := 1; i <= len(a); i++ {
		row[0] = i
		for j := 1; j <= len(b); j++ {
			replaced := last[j-1]
			if a[i-1] != b[j-1] {
				replaced++
			}
			row[j] = min(replaced, last[j]+1, row[j-1]+1)
			if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
				row[j] = min(row[j], before[j-2]+1)
			}
		}
		before, last, row = last, row, before
	}
	return last[len(b)]
}

// Licence of code_words.txt:
//
// The MIT License. Copyright (c) 2013-2014 Pavol Rusnak.
//
// Permission is hereby granted, free of charge, to any person obtaining a copy of this software and
// associated documentation files (the "Software"), to deal in the Software without restriction, including
// without limitation the rights to use, copy, modify, merge, publish, distribute, sublicense, and/or sell
// copies of the Software, and to permit persons to whom the Software is furnished to do so, subject to the
// following conditions:
//
// The above copyright notice and this permission notice shall be included in all copies or substantial
// portions of the Software.
//
// THE SOFTWARE IS PROVIDED "AS IS", WITHOUT WARRANTY OF ANY KIND, EXPRESS OR IMPLIED, INCLUDING BUT NOT
// LIMITED TO THE WARRANTIES OF MERCHANTABILITY, FITNESS FOR A PARTICULAR PURPOSE AND NONINFRINGEMENT. IN NO
// EVENT SHALL THE AUTHORS OR COPYRIGHT HOLDERS BE LIABLE FOR ANY CLAIM, DAMAGES OR OTHER LIABILITY, WHETHER
// IN AN ACTION OF CONTRACT, TORT OR OTHERWISE, ARISING FROM, OUT OF OR IN CONNECTION WITH THE SOFTWARE OR THE
// USE OR OTHER DEALINGS IN THE SOFTWARE.
