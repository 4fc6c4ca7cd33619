package names

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode"
)

// Secret is a kind of text that must not be searched for. A search for a name publishes its hash, from which others can find
// a few words by trying all combinations. A search for words sends the words themselves. The zero value means an ordinary text.
type Secret string

// The kinds of secrets.
const (
	SecretCode Secret = "code" // see LooksLikeCode
	// SecretCodePart is the number of a code with most of its words, or a code with slips or other words. It may as well be a
	// name, such as "1040 income report".
	SecretCodePart Secret = "code_part"
	// SecretCodeWords may be the words of a code without its number, or a name such as "summer beach party". In a query,
	// they are ordinary words.
	SecretCodeWords  Secret = "code_words"
	SecretCodePair   Secret = "code_pair" // not used any more, because two words are a name
	SecretLink       Secret = "link"      // a link of p2pshare or a web address, which may give access to files
	SecretPhrase     Secret = "phrase"    // all or most words of a recovery phrase
	SecretKey        Secret = "key"       // the key of a closed network, or the recovery key of a group with its prefix or label
	SecretInvitation Secret = "invitation"
	SecretGroupLink  Secret = "group_link"
)

// MayBeName reports whether texts of this kind are also ordinary names and queries.
func (s Secret) MayBeName() bool { return s == SecretCodePart || s == SecretCodeWords }

// The beginnings of the secrets that p2pshare prints as one word. "eyJ" is the base64 of {" and tells them from names.
const (
	InvitationPrefix = "p2pshare-invite-eyJ"
	GroupLinkPrefix  = "p2pshare-group-eyJ"
	networkKeyPrefix = "p2pshare-key-"
)

// RecoveryKeyPrefix is printed before the digits of a group's recovery key, which alone look like a content ID.
const RecoveryKeyPrefix = "p2pshare-recovery-"

// FindSecret returns which secret a typed text may contain.
func FindSecret(text string) Secret {
	switch {
	case hasPastedWord(text, InvitationPrefix):
		return SecretInvitation
	case hasPastedWord(text, GroupLinkPrefix):
		return SecretGroupLink
	case LooksLikeCode(text):
		return SecretCode
	}
	text = lookupForm(text[:min(len(text), pastedMax)])
	tokens := splitTokens(text)
	switch {
	case hasKey(text):
		return SecretKey
	case hasPhrase(tokens):
		return SecretPhrase
	case linkPattern().MatchString(text):
		return SecretLink
	case hasExtension(text):
		if isValidCode(text[:strings.LastIndexByte(text, '.')]) {
			return SecretCodePart
		}
	case hasCodePart(tokens), isBeginningOfCode(tokens):
		return SecretCodePart
	case areCodeWords(tokens):
		return SecretCodeWords
	}
	return ""
}

// linkPattern also matches a damaged link, and a link for browsers without "http://", because they still have their secret.
var linkPattern = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`p2pshare(:|%3a)\S|https?://|[.:]\S*/#\S`)
})

func hasPastedWord(text, prefix string) bool {
	return strings.HasPrefix(PastedWord(text, prefix), prefix)
}

// networkKeyLen is the number of characters after networkKeyPrefix.
const networkKeyLen = 32

func hasKey(text string) bool {
	if _, key, ok := strings.Cut(text, networkKeyPrefix); ok && len(key) >= networkKeyLen/2 {
		return true
	}
	if _, digits, ok := strings.Cut(text, RecoveryKeyPrefix); ok && len(digits) >= keyPartMin {
		return true
	}
	_, rest, isLabeled := strings.Cut(text, "recovery")
	rest = strings.TrimPrefix(withoutRunes(rest, isTokenSeparator), "key")
	return isLabeled && len(rest) >= 64 && isHex(rest[:64])
}

func isTokenSeparator(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }

// splitTokens returns the runs of letters and the runs of digits in a text. Digits may be those of any script.
func splitTokens(text string) (tokens []string) {
	for _, field := range strings.FieldsFunc(text, isTokenSeparator) {
		for field != "" {
			isDigits := isNumber(field)
			end := strings.IndexFunc(field, func(r rune) bool { return unicode.IsDigit(r) != isDigits })
			if end < 0 {
				end = len(field)
			}
			tokens = append(tokens, field[:end])
			field = field[end:]
		}
	}
	return tokens
}

// isNumber reports whether a token begins with a digit.
func isNumber(token string) bool { return strings.IndexFunc(token, unicode.IsDigit) == 0 }

// hasExtension reports whether a text ends like the name of a file. The last word of a code after a dot does not count.
func hasExtension(text string) bool {
	dot := strings.LastIndexByte(text, '.')
	ext := text[dot+1:]
	if dot < 0 || ext == "" || strings.ContainsFunc(ext, isTokenSeparator) {
		return false
	}
	return mediaTypes["."+ext] != "" || (len(ext) <= 5 && fullCodeWord(ext) == "")
}

// A recovery phrase has 12 code words. A text counts as one if phraseWordsMin of phraseLen words in a row are code words. In
// English prose, about every fourth word is.
const (
	phraseLen      = 12
	phraseWordsMin = 10
)

func hasPhrase(tokens []string) bool {
	words := slices.DeleteFunc(slices.Clone(tokens), isNumber) // people number the words
	for i := range words {
		if countCodeWords(words[i:], phraseLen) >= phraseWordsMin {
			return true
		}
	}
	return false
}

// countCodeWords returns how many code words the first n tokens have. One token may be several words without separators.
func countCodeWords(tokens []string, n int) (count int) {
	for _, token := range tokens[:min(n, len(tokens))] {
		switch {
		case fullCodeWord(token) != "":
			count++
		case len(token) <= codeWordCount*codeWordLenMax && len(splitCodeWords(token, codeWordCount)) > 0:
			count += codeWordCount
		}
	}
	return count
}

// hasCodePart reports whether the tokens have the number of a code together with its words.
func hasCodePart(tokens []string) bool {
	for start := 0; start < len(tokens); start++ {
		number, rest := cutTypedNumber(tokens[start:])
		if mayBeCodeNumber(number) && hasWordsOfCode(tokens[:start], number, rest) {
			return true
		}
		start = max(start, len(tokens)-len(rest)-1)
	}
	return false
}

// isBeginningOfCode reports whether the tokens are the number of a new code, and only some of its words, which may have a wrong
// letter. A number alone is public.
func isBeginningOfCode(tokens []string) bool {
	if len(tokens) < 2 || len(tokens) > codeWordCount {
		return false
	}

	number, _ := strconv.Atoi(tokens[0]) // 0 for a word
	isOtherWord := func(token string) bool { return isNoCodeWord(token) && !isMistypedCodeWord(token) }
	return number >= codeNumberMin && number <= codeNumberMax && !slices.ContainsFunc(tokens[1:], isOtherWord)
}

// hasWordsOfCode reports whether two code words soon follow a number, or only code words surround it. A number that is too short
// for a code is common in names, so all words must follow it.
func hasWordsOfCode(before []string, number string, after []string) bool {
	following := countCodeWords(after, codeWordCount)
	if len([]rune(number)) < codeDigitsMin {
		return following >= codeWordCount
	}
	return following >= 2 || areCodeWords(slices.Concat(before, after))
}

// areCodeWords reports whether the tokens are three or more code words, and nothing else. They may lack their separators, or
// one of them may have a wrong letter.
func areCodeWords(tokens []string) bool {
	if len(tokens) == 1 {
		return len(tokens[0]) >= joinedWordsMin && countCodeWords(tokens, 1) == codeWordCount
	}
	wrong := slices.DeleteFunc(slices.Clone(tokens), func(token string) bool { return !isNoCodeWord(token) })
	return len(tokens) >= codeWordCount && (len(wrong) == 0 || (len(wrong) == 1 && isMistypedCodeWord(wrong[0])))
}

// joinedWordsMin keeps ordinary words such as "manageress" from counting as three code words.
const joinedWordsMin = 12

// isMistypedCodeWord is false for short words and plurals, which are usual in names.
func isMistypedCodeWord(token string) bool {
	isNear := func(word string) bool { return editDistance([]rune(token), []rune(word)) == 1 }
	return len(token) > codeWordLenShort && !strings.HasSuffix(token, "s") && slices.ContainsFunc(codeWords(), isNear)
}

// keyPartMin is how many hexadecimal digits in a row may be a part of a key.
const keyPartMin = 24

// findSecretInQuery is FindSecret for words that are sent as they are. A part of a key is then a secret too.
func findSecretInQuery(text string) Secret {
	if secret := FindSecret(text); secret != "" && secret != SecretCodeWords {
		return secret
	}
	digits := withoutRunes(lookupForm(text), isTokenSeparator)
	runs := strings.FieldsFunc(digits, func(r rune) bool { return !isHex(string(r)) })
	isKeyPart := func(run string) bool { return len(run) >= keyPartMin && strings.ContainsFunc(run, unicode.IsLetter) }
	if slices.ContainsFunc(runs, isKeyPart) {
		return SecretCodePart
	}
	return ""
}

func isNoCodeWord(token string) bool { return fullCodeWord(token) == "" }

// cutTypedNumber returns the number with which the tokens begin. It may have gaps, and letters that look like digits.
func cutTypedNumber(tokens []string) (number string, rest []string) {
	for len(tokens) > 0 && (isNumber(tokens[0]) || (strings.Trim(tokens[0], "oli") == "" && isNoCodeWord(tokens[0]))) {
		number += tokens[0]
		tokens = tokens[1:]
	}
	return number, tokens
}

// mayBeCodeNumber allows one missing or doubled digit. Dates are no such numbers.
func mayBeCodeNumber(number string) bool {
	digits := len([]rune(number))
	beginsWithYear := len(number) >= 4 && isYear(number[:4])
	fits := digits >= codeDigitsMin-1 && digits <= codeDigitsMax+1
	return fits && !beginsWithYear && strings.ContainsFunc(number, unicode.IsDigit)
}
