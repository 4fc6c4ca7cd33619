package names

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"testing"
	"unicode"
	"unicode/utf8"
)

// Go 1.27 has the tables of Unicode 17.0, in which each of these texts has another form.
func TestNewerCharactersStayAsTheyAre(t *testing.T) {
	for what, text := range map[string]string{
		"a capital of Garay":            "\U00010D50",
		"an outlined A":                 "\U0001CCD6",
		"two vowel signs of Kirat Rai":  "\U00016D67\U00016D67",
		"a new mark before an old mark": "\u0628\u0897\u0650",
	} {
		name, err := ParseName(text)
		if err != nil || string(name) != text || name.Lookup() != text {
			t.Errorf("%s, %+q: name %+q, lookup form %+q, %v; want both unchanged", what, text, name, name.Lookup(), err)
		}
	}

	if got, want := Words("a\U00010D50b"), []string{"a", "b"}; !slices.Equal(got, want) {
		t.Errorf("words around a letter of Garay = %+q, want %+q", got, want)
	}
}

// Content IDs and DHT keys are made from these forms. The sum is that of release 0.6.0, built with Go 1.26.
func TestFormsAreTheSameWithEachGo(t *testing.T) {
	overUnicode(t)
	sum := sha256.New()
	for r := rune(0); r <= unicode.MaxRune; r++ {
		if !utf8.ValidRune(r) {
			continue
		}
		text := fmt.Sprintf("a%[1]c%[1]c\u0323 %[1]c%[1]c%[1]c", r)
		name, reason := displayForm(text)
		fmt.Fprintln(sum, name, reason, lookupForm(text), IndexWords(lookupForm(text)))
	}

	const want = "8a4121a4abf3bd3c7931aff8f82cde53d0565807695f16901fac01d0492a8721"
	if got := fmt.Sprintf("%x", sum.Sum(nil)); got != want {
		t.Errorf("SHA-256 of the forms of all characters = %s, want %s", got, want)
	}
}
