package names

import (
	"cmp"
	"crypto/sha256"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/multiformats/go-multihash"
)

// Words returns the distinct words under which n can be found, in lookup form and sorted. A word is a run of
// letters, marks and digits. Scripts without spaces between words (Han, kana, Thai, Lao, Khmer, Burmese)
// yield each pair of neighbouring characters instead, or a single character that stands alone.
func Words(n Name) []string { return WordsOf(n.Lookup()) }

// WordsOf is Words for a name that is already in lookup form.
func WordsOf(form string) []string {
	var words []string
	var run []rune // current run of letters; isUnspacedScript returns the same value for all of them
	flush := func() {
		if len(run) > 2 && isUnspacedScript(run[0]) {
			for i := range len(run) - 1 {
				words = append(words, string(run[i:i+2]))
			}
		} else if len(run) > 0 {
			words = append(words, string(run))
		}
		run = run[:0]
	}
	for _, r := range form {
		switch {
		case !isKnown(r):
			flush()
			continue
		case unicode.IsMark(r) && len(run) > 0:
			run = append(run, r) // a mark belongs to the letter before it
			continue
		case !unicode.IsLetter(r) && !unicode.IsNumber(r):
			flush()
			continue
		case len(run) > 0 && isUnspacedScript(run[0]) != isUnspacedScript(r):
			flush()
		}
		run = append(run, r)
	}
	flush()
	slices.Sort(words)
	return slices.Compact(words)
}

// isUnspacedScript reports whether r belongs to a script without spaces between words. U+30FC, the long vowel mark,
// is compared separately, because no kana table contains it.
func isUnspacedScript(r rune) bool {
	return r == '\u30fc' || unicode.In(r, unicode.Han, unicode.Hiragana, unicode.Katakana,
		unicode.Thai, unicode.Lao, unicode.Khmer, unicode.Myanmar)
}

func sortLongestFirst(words []string) []string {
	words = slices.Clone(words)
	slices.SortFunc(words, func(a, b string) int {
		return cmp.Or(utf8.RuneCountInString(b)-utf8.RuneCountInString(a), cmp.Compare(a, b))
	})
	return words
}

// IndexWords returns the sorted words under which a name with this lookup form is indexed: the words that
// Words returns and, for scripts without spaces, also the single characters.
func IndexWords(form string) []string {
	words := WordsOf(form)
	if isASCII(form) {
		return words
	}
	for _, r := range form {
		if isKnown(r) && isUnspacedScript(r) && !unicode.IsMark(r) {
			words = append(words, string(r))
		}
	}
	slices.Sort(words)
	return slices.Compact(words)
}

// Rarest sorts words by how rare they probably are, the rarest first. count() returns how many shares in this
// library have a word in their names. Words with a low count come first, and among equal counts the longer
// words. A word with count 0 may still be common elsewhere.
func Rarest(words []string, count func(word string) int) []string {
	counts := map[string]int{}
	for _, w := range words {
		counts[w] = count(w)
	}
	slices.SortStableFunc(words, func(a, b string) int {
		return cmp.Or(counts[a]-counts[b], utf8.RuneCountInString(b)-utf8.RuneCountInString(a))
	})
	return words
}

// pairWordsMax is how many words of a name are announced in pairs. These are the longest words, because
// people rarely search for short ones, such as articles and extensions.
const pairWordsMax = 5

const pairKeyPrefix = "p2pshare/words/1\x00"

// WordPair is two different words in sorted order.
type WordPair [2]string

// PairOf returns the pair of two different words given in any order.
func PairOf(a, b string) WordPair { return WordPair{min(a, b), max(a, b)} }

// Key returns the DHT key for searches by both words: the SHA-256 of "p2pshare/words/1\x00" and the words
// with a zero byte between them.
func (p WordPair) Key() multihash.Multihash {
	return KeyOf(sha256.Sum256([]byte(pairKeyPrefix + p[0] + "\x00" + p[1])))
}

func PairKeys(pairs []WordPair) (keys []multihash.Multihash) {
	for _, p := range pairs {
		keys = append(keys, p.Key())
	}
	return keys
}

// NamePairs returns the word pairs under which a name is announced.
func NamePairs(n Name) (pairs []WordPair) {
	words := sortLongestFirst(Words(n))
	words = words[:min(len(words), pairWordsMax)]
	for i, a := range words {
		for _, b := range words[i+1:] {
			pairs = append(pairs, PairOf(a, b))
		}
	}
	return pairs
}

// QueryPairs returns the word pairs to look up in a search for names with all these words. The words must be
// in the order that the function Rarest returns. One pair has the two longest words, because most names are
// announced under that pair. The other one has the two rarest words.
func QueryPairs(words []string) (pairs []WordPair) {
	if len(words) < 2 {
		return nil
	}
	long := sortLongestFirst(words)
	pairs = []WordPair{PairOf(long[0], long[1]), PairOf(words[0], words[1])}
	return slices.Compact(pairs)
}

// PastedWord extracts from s the word that begins with prefix. s may be pasted from a mail or chat, where the
// word can be broken into lines, quoted, in brackets, or after other text. The word consists of letters,
// digits, - and _. PastedWord returns s unchanged if it has no such word.
func PastedWord(s, prefix string) string {
	text := s
	if prefix != "" && !strings.Contains(s, prefix) { // a phone begins a message with a capital
		text = strings.Replace(s, strings.ToUpper(prefix[:1])+prefix[1:], prefix, 1)
	}
	if at := strings.LastIndex(text, prefix); at >= 0 {
		text, _, _ = strings.Cut(text[len(strings.TrimRight(text[:at], "_")):], " --") // a flag may follow
		// White space and reply marks may be inside the word, and all other wrappers end it.
		if end := strings.IndexFunc(text, func(r rune) bool { return strings.ContainsRune(pastedAround+"~", r) && !unicode.IsSpace(r) && r != '>' }); end >= 0 {
			text = text[:end]
		}
		text = cutEmphasis(strings.TrimSpace(text))
	}
	kept := withoutRunes(typeset.Replace(text), func(r rune) bool { return !isLinkRune(r) })
	if at := strings.Index(kept, prefix); at >= 0 {
		return kept[at:]
	}
	return s
}
