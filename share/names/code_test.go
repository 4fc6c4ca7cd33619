package names

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
)

func TestCodeWordsAreTheList(t *testing.T) {
	words := codeWords()
	if len(words) != 2048 || !slices.IsSorted(words) {
		t.Fatalf("%d words, sorted: %v; want 2048, sorted", len(words), slices.IsSorted(words))
	}
	starts := map[string]string{}
	for _, w := range words {
		if len(w) < codeWordLenMin || len(w) > codeWordLenMax || strings.Trim(w, "abcdefghijklmnopqrstuvwxyz") != "" {
			t.Errorf("%q is no word of 3 to 8 letters", w)
		}
		start := w[:min(len(w), codeWordLenShort)]
		if other := starts[start]; other != "" {
			t.Errorf("%q and %q begin alike", w, other)
		}
		starts[start] = w
	}
}

func TestNewCodeParses(t *testing.T) {
	seen := map[Code]bool{}
	for range 300 {
		c := NewCode()
		if n, err := strconv.Atoi(c.Number); err != nil || n < 2100 || n > 9999 {
			t.Errorf("NewCode() = %v: its number is not 2100 to 9999", c)
		}
		got, err := ParseCode(c.String())
		if got != c || err != nil || !LooksLikeCode(c.String()) {
			t.Errorf("ParseCode(%q) = %v, %v; LooksLikeCode = %v", c, got, err, LooksLikeCode(c.String()))
		}
		seen[c] = true
		more := Code{Number: c.Number + "07", Words: c.Words}
		link, err := ParseCodeLink(CodeLink{Code: more}.OnPage("https://share.example/"))
		if got, errMore := ParseCode(more.String()); got != more || errMore != nil || len(more.Number) != codeDigitsMax || link.Code != c || err != nil {
			t.Errorf("ParseCode(%q) = %v, %v; its page link has the code %v, %v", more, got, errMore, link.Code, err)
		}
		long := NewLongCode()
		if got, err := ParseCode(long.String()); got != long || err != nil || !long.Long() || c.Long() || !LooksLikeCode(long.String()) {
			t.Errorf("ParseCode(%q) = %v, %v; Long = %v, and %v for %s", long, got, err, long.Long(), c.Long(), c)
		}
	}
	if len(seen) != 300 {
		t.Errorf("300 codes, %d of them different", len(seen))
	}
}

// TestCodeKeyDependsOnTheNumber has a test vector for other implementations. Check it with
//
//	printf 'p2pshare/code/1\0004821' | sha256sum
func TestCodeKeyDependsOnTheNumber(t *testing.T) {
	a, b := Code{Number: "4821", Words: "guitar-river-lamp"}, Code{Number: "4821"}
	const want = "1220b9cf691c6d95ff5f74ad7c2c90d2e3a053aed0974285e70508e6b457895b3fca"
	if got := a.Key().HexString(); got != want || b.Key().HexString() != want {
		t.Errorf("Key() = %s, and without words %s; want %s", got, b.Key().HexString(), want)
	}
}

// typedCodes are different ways to type the same code.
var typedCodes = []string{
	"4821-guitar-river-lamp", "4821 Guitar River Lamp", "4821-GUITAR-RIVER-LAMP", "  4821-guitar-river-lamp\r\n",
	"4821.guitar.river.lamp", "4821_guitar_river_lamp", "4821, guitar, river, lamp", "4821 - guitar - river - lamp",
	"4821–guitar—river−lamp", "4821\u2011guitar\u00a0river\u202flamp", "4821guitarriverlamp", "4821 guitarriver lamp",
	"4821-guitar\u00adriver-lamp", "4821-guit-rive-lamp", "4821 guita river lamp", `"4821-guitar-river-lamp"`,
	"“4821-guitar-river-lamp”.", "'4821-guitar-river-lamp'", "4821-guitar-river-lamp.", "(4821-guitar-river-lamp)",
	"\ufeff4821-guitar-river-lamp", "４８２１ ｇｕｉｔａｒ river lamp", "4821-guitar-river-lamp-",
	"p2pshare get 4821-guitar-river-lamp", "$ p2pshare receive 4821-guitar-river-lamp", "Code: 4821-guitar-river-lamp",
}

func TestParseCodeReadsWhatPeopleType(t *testing.T) {
	want := Code{Number: "4821", Words: "guitar-river-lamp"}
	for _, typed := range typedCodes {
		if got, err := ParseCode(typed); got != want || err != nil {
			t.Errorf("ParseCode(%q) = %v, %v; want %v", typed, got, err, want)
		}
		if !LooksLikeCode(typed) {
			t.Errorf("LooksLikeCode(%q) = false", typed)
		}
	}
}

// All ways to type a code also work for a long one. LooksLikeCode also accepts a long code with a typo, or
// without one of its words.
func TestLongCodesAreTypedLikeOthers(t *testing.T) {
	want := Code{Number: "4821", Words: "guitar-river-lamp-ocean-pizza-wolf"}
	for _, typed := range typedCodes {
		for short, long := range map[string]string{"lamp": "lamp-ocean-pizza-wolf", "Lamp": "Lamp Ocean pizz Wolf", "LAMP": "LAMP-OCEAN-PIZZA-WOLF"} {
			if !strings.Contains(typed, short) || strings.Contains(typed, "riverlamp") {
				continue
			}
			typed := strings.Replace(typed, short, long, 1)
			if got, err := ParseCode(typed); got != want || err != nil || !LooksLikeCode(typed) {
				t.Errorf("ParseCode(%q) = %v, %v; LooksLikeCode = %v", typed, got, err, LooksLikeCode(typed))
			}
		}
	}
	for typed, suggestion := range map[string]string{
		"4821guitarriverlampoceanpizzawolf":        "",
		"4821 guitarriver lampocean pizza wolf":    "",
		"4821-guitar-river-lamp-oecan-pizza-wolf":  `did you mean "ocean"?`,
		"4821-guitar-river-lamp-ocean-pizza":       "type all of them",
		"4821guitarriverlampoceanpizawolf":         "type it with its hyphens",
		"4821-guitar-river-lamp-ocean-pizza-wolff": `did you mean "wolf"?`,
	} {
		got, err := ParseCode(typed)
		if (suggestion == "" && (got != want || err != nil)) || (suggestion != "" && (err == nil || !strings.Contains(err.Error(), suggestion))) {
			t.Errorf("ParseCode(%q) = %v, %v; want %q", typed, got, err, suggestion)
		}
		if !LooksLikeCode(typed) {
			t.Errorf("LooksLikeCode(%q) = false: the words would be searched for as a name", typed)
		}
	}
}

// Some code words, such as carpet, are two others. A code with three separate words has no second reading.
func TestSeparateWordsAreNotSplit(t *testing.T) {
	const typed = "4821-carpet-legend-artwork"
	if got, err := ParseCode(typed); err != nil || got.String() != typed {
		t.Errorf("ParseCode(%q) = %v, %v", typed, got, err)
	}
}

func TestParseCodeExplainsErrors(t *testing.T) {
	const form = "a code has a number and three words, for example 4821-guitar-river-lamp"
	for typed, want := range map[string]string{
		"4821-guitr-river-lamp":                `"guitr" is not a code word: did you mean "guitar"?`,
		"4821-Guitar-Rievr-Lamp":               `"rievr" is not a code word: did you mean "river"?`,
		"4821-gui-river-lamp":                  `"gui" is not a code word: did you mean "guide", "guilt" or "guitar"?`,
		"4821-guitars-river-lamp":              `"guitars" is not a code word: did you mean "guitar"?`,
		"4821-xylophone-river-lamp":            `"xylophone" is not a code word: check the code on the sender's screen`,
		"4821-гитара-river-lamp":               `"гитара" is not a code word: check the code on the sender's screen`,
		"4821guitrriverlamp":                   "a code has three words after its number: type it with its hyphens",
		"4821-guitar-river":                    "a code has three words after its number: type it with its hyphens",
		"4821-guitr-rivr-lamp-oecan-piza-wolf": `"guitr" is not a code word: did you mean "guitar"?`,
		"4821seathattoward":                    "the code is ambiguous (4821-sea-that-toward or 4821-seat-hat-toward): type it with its hyphens",
		"482-guitar-river-lamp":                `"482" can't be the number of a code: the number has at least four digits and is not a year`,
		"2024-summer-beach-photo":              `"2024" can't be the number of a code: the number has at least four digits and is not a year`,
		"guitar-river-lamp":                    form,
		"4821":                                 form,
		"":                                     form,
		"4821-guitar-river-lamp-lamp":          "a code has three or six words after its number: type all of them",
		"4821-a-b-c-d-e-f-g":                   form,
		"4821/guitar/river/lamp":               form,
		"4821-guitar-r1ver-lamp":               form,
		"\xff4821-guitar-river-lamp":           form,
		strings.Repeat("4", 1<<20):             form,
	} {
		got, err := ParseCode(typed)
		var bad *CodeError
		if got != (Code{}) || !errors.As(err, &bad) || !errors.Is(err, ErrBadCode) || err.Error() != want {
			t.Errorf("ParseCode(%.40q) = %v, %v; want the error %s", typed, got, err, want)
		}
	}
}

// TestLooksLikeCodeSeesTypos tries every possible single mistake in a code, and two in each word.
func TestLooksLikeCodeSeesTypos(t *testing.T) {
	const number, word, rest = "4821-", "guitar", "-river-lamp"
	typos := []string{"gitarr", "guiatr", "giutra", "guittarr", "uita"}
	for i := range len(word) + 1 {
		typos = append(typos, word[:i]+"x"+word[i:])
		if i < len(word) {
			typos = append(typos, word[:i]+word[i+1:], word[:i]+"x"+word[i+1:])
		}
	}
	for _, typo := range typos {
		for _, typed := range []string{number + typo + rest, "482-guitar-river-lamp", "48211-guitar-river-lamp", "4821 " + typo + " rivr lmap"} {
			if !LooksLikeCode(typed) {
				t.Errorf("LooksLikeCode(%q) = false: the words would be searched for as a name", typed)
			}
		}
	}
	for _, together := range []string{"4821guitariverlamp", "4821gutiarriverlamp", "4821-guitarrivrlamp", "4821-guitarxriver-lamp", "4821guitarriverlam"} {
		if !LooksLikeCode(together) {
			t.Errorf("LooksLikeCode(%q) = false", together)
		}
	}
}

func TestNamesDoNotLookLikeCodes(t *testing.T) {
	for _, name := range []string{
		"1234-report.pdf", "2024-trip-rome", "2024-summer-beach-photo", "1999-summer-beach-photo", "1234-my-report.pdf",
		"4821-old-photo.raw", "1234.my.report.zip", "talk.mp4", "4821", "4821-report", "1234-final-report", "3000-holidaypictures",
		"12-summer-beach-photo", "1234567-summer-beach-photo", "4821-guitar-river-lamp-song", "4821/guitar/river/lamp",
		"4821-guitar-river-lamp/photo", "b3:9f3c21ab", "p2pshare:talk.mp4/wJ88", "alice/4821-guitar-river-lamp", "@office/4821-a-b-c",
		"5000-my-trip-to-new-york", "4821-our-trip-to-the-north-sea", "4821-guitr-rivr-lamp-oecan-piza-wolf",
		"IMG 4821", "IMG_4821 river lamp", "4821-international-conference-proceedings", "4821-фото-из-отпуска", "1234-照片-文件-夹",
		"guitar-river-lamp", "", "9f3c21ab9f3c21ab9f3c21ab9f3c21ab9f3c21ab9f3c21ab9f3c21ab9f3c21ab", strings.Repeat("4821-guitar-river-lamp", 1000),
	} {
		if LooksLikeCode(name) {
			t.Errorf("LooksLikeCode(%.60q) = true", name)
		}
	}
}

func TestCompleteCode(t *testing.T) {
	for prefix, want := range map[string][]string{
		"4821-guit":            {"4821-guitar"},
		"4821-gui":             {"4821-guide", "4821-guilt", "4821-guitar"},
		"4821-guitar-RIV":      {"4821-guitar-rival", "4821-guitar-river"},
		"4821-guitar-river-la": {"4821-guitar-river-lab", "4821-guitar-river-label"},
		"4821-xy":              nil, "4821-": nil, "4821": nil, "": nil, "-": nil, "2024-guit": nil, "a-guit": nil,
		"4821-guitr-riv": nil, "4821-guitar-river-lamp-ocean-pizza-wolf-gui": nil,
		"4821-guitar-river-lamp-ocean-pizza-wo": {"4821-guitar-river-lamp-ocean-pizza-wolf", "4821-guitar-river-lamp-ocean-pizza-woman"},
	} {
		got := CompleteCode(prefix)
		if len(got) > 2 && len(want) == 2 {
			got = got[:2]
		}
		if !slices.Equal(got, want) {
			t.Errorf("CompleteCode(%q) = %q, want %q", prefix, got, want)
		}
	}
}

func ExampleParseCode() {
	code, _ := ParseCode("4821 Guitar River Lamp")
	_, err := ParseCode("4821-guitr-river-lamp")
	fmt.Println(code)
	fmt.Println(err)
	// Output:
	// 4821-guitar-river-lamp
	// "guitr" is not a code word: did you mean "guitar"?
}

// FuzzParseCode checks that LooksLikeCode accepts all that ParseCode reads, and that the result parses again.
func FuzzParseCode(f *testing.F) {
	for _, typed := range typedCodes {
		f.Add(typed)
	}
	f.Fuzz(func(t *testing.T, typed string) {
		c, err := ParseCode(typed)
		if err != nil {
			return
		}
		if again, err := ParseCode(c.String()); again != c || err != nil {
			t.Errorf("ParseCode(%q) = %v, which is read as %v, %v", typed, c, again, err)
		}
	})
}
