package names

import (
	"slices"
	"strings"
	"sync"
	"unicode"

	"golang.org/x/text/unicode/norm"
)

// scripts lists the scripts whose letters can be mistaken for letters of another script. MixedScripts treats
// all other scripts as one, called "other".
var scripts = []struct {
	name  string
	table *unicode.RangeTable
}{
	{"Latin", unicode.Latin}, {"Cyrillic", unicode.Cyrillic}, {"Greek", unicode.Greek}, {"Armenian", unicode.Armenian},
	{"Hebrew", unicode.Hebrew}, {"Arabic", unicode.Arabic}, {"Cherokee", unicode.Cherokee}, {"Georgian", unicode.Georgian},
	{"Coptic", unicode.Coptic}, {"Han", unicode.Han}, {"Hiragana", unicode.Hiragana}, {"Katakana", unicode.Katakana},
	{"Bopomofo", unicode.Bopomofo}, {"Hangul", unicode.Hangul}, {"Devanagari", unicode.Devanagari}, {"Thai", unicode.Thai},
	{"Lisu", unicode.Lisu}, {"Deseret", unicode.Deseret}, {"Gothic", unicode.Gothic}, {"Old Italic", unicode.Old_Italic},
}

// combinedScripts lists the scripts that are commonly mixed in one language.
var combinedScripts = [][]string{
	{"Latin", "Han", "Hiragana", "Katakana"}, // Japanese
	{"Latin", "Han", "Bopomofo"},             // Chinese
	{"Latin", "Han", "Hangul"},               // Korean
}

// MixedScripts finds a word in name that mixes scripts as no language does, and returns these scripts: for
// example Latin and Cyrillic for "pаypal.pdf" with a Cyrillic а. It returns nil if there is no such word.
// Show a warning with such a name, because it may imitate another name. A word is a run of letters and marks,
// so the extension may use another script than the rest of the name.
//
// MixedScripts does not detect a word that is entirely in one script and looks like a word in another,
// because then every Russian "сор" would need a warning. Lookalikes detects such a word if both names were
// added to it.
//
// Source: UTS 39, revision 28, section 5.2, "Highly Restrictive", applied to each word. Digits and characters
// common to several scripts match any script.
func MixedScripts(name string) []string {
	separates := func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsMark(r) && !unicode.IsDigit(r) && !isIgnorable(r)
	}
	for word := range strings.FieldsFuncSeq(name, separates) {
		used := Scripts(word)
		hasAll := func(set []string) bool {
			return !slices.ContainsFunc(used, func(s string) bool { return !slices.Contains(set, s) })
		}
		if len(used) > 1 && !slices.ContainsFunc(combinedScripts, hasAll) {
			return used
		}
	}
	return nil
}

// unicodeScriptName returns the script of a letter, or "" if several scripts share the letter.
func unicodeScriptName(r rune) string {
	if unicode.In(r, unicode.Common, unicode.Inherited) {
		return ""
	}
	for _, s := range scripts {
		if unicode.Is(s.table, r) {
			return s.name
		}
	}
	return "other"
}

// Scripts returns the scripts of the letters in name, in order of appearance.
func Scripts(name string) []string {
	var found []string
	for _, r := range name {
		if !unicode.IsLetter(r) || isIgnorable(r) {
			continue
		}
		if s := unicodeScriptName(r); s != "" && !slices.Contains(found, s) {
			found = append(found, s)
		}
	}
	return found
}

// Lookalikes detects names that look the same but differ, such as "apple" and the Cyrillic "аррӏе". The zero
// value is ready to use. It is not safe for concurrent use.
type Lookalikes struct {
	bySkeleton map[string][]string // maps what a name looks like (see confusableSkeletons) to at most two names that look like this, with different lookup forms
}

// lookalikesMax is the maximum length of bySkeleton. Add ignores further names. A full trust book fits, with two texts for
// each name.
const lookalikesMax = 200_000

func (l *Lookalikes) Add(name string) {
	for _, key := range confusableSkeletons(name) {
		same := l.bySkeleton[key]
		if len(same) == 2 || (len(same) == 1 && lookupForm(same[0]) == lookupForm(name)) || len(l.bySkeleton) >= lookalikesMax {
			continue
		}
		if l.bySkeleton == nil {
			l.bySkeleton = map[string][]string{}
		}
		l.bySkeleton[key] = append(same, name)
	}
}

// Like returns a name passed to Add that looks like the given one but differs, or "".
func (l *Lookalikes) Like(name string) string {
	if len(l.bySkeleton) == 0 {
		return ""
	}
	for _, key := range confusableSkeletons(name) {
		for _, other := range l.bySkeleton[key] {
			if lookupForm(other) != lookupForm(name) {
				return other
			}
		}
	}
	return ""
}

// confusableSkeletons returns one or two texts that describe what a name looks like. Two names look alike if they have
// one of these texts in common. A name with a capital I has two texts, because that letter is an i but looks
// like an l.
func confusableSkeletons(name string) []string {
	if !strings.ContainsRune(name, 'I') {
		return []string{confusableSkeleton(name)}
	}
	return slices.Compact([]string{confusableSkeleton(name), confusableSkeleton(strings.ReplaceAll(name, "I", "l"))})
}

// confusableSkeleton returns name in lower case, with each letter replaced by the ASCII letter that it looks like. It
// is idempotent.
//
// Source: UTS 39, revision 28, section 4. This function uses only the pairs between Latin, Cyrillic and Greek
// letters, and between ASCII digits and letters. It adds small letters that look like small capitals, such as
// т, and ignores case.
func confusableSkeleton(name string) string {
	for range lookupPassesMax {
		// A capital letter and its small form can look like different letters. So replace the letters both
		// before and after folding the case.
		next := lookupForm(strings.Map(confusablePrototype, normalForm(norm.NFD, name)))
		next = strings.Map(confusablePrototype, normalForm(norm.NFD, next))
		next = strings.ReplaceAll(next, "rn", "m")
		if next == name {
			break
		}
		name = next
	}
	return name
}

func confusablePrototype(r rune) rune {
	if p, ok := prototypes()[r]; ok {
		return p
	}
	return r
}

// prototypes maps letters to the ASCII letter that they look like.
var prototypes = sync.OnceValue(func() map[rune]rune {
	table := map[rune]rune{'0': 'o', '1': 'l', '|': 'l', 'ı': 'i', 'ɑ': 'a', 'ɡ': 'g', 'ɩ': 'i', 'ʏ': 'y', 'ſ': 'f', 'ƨ': 's', 'ɯ': 'w'}
	for _, pairs := range []string{
		// Cyrillic, small and capital
		"аa ԁd еe һh іi јj ӏl оo рp ԛq ѕs сc ѵv ԝw хx уy үy гr пn ьb ѡw ԍg кk мm тt",
		"АA ВB ЅS СC ԌG ЕE НH ІI ЈJ КK ӀI МM ОO РP ԚQ ТT ѴV ԜW ХX УY ҮY ЬB",
		// Greek
		"αa γy ιi κk νv οo ρp σo υu ϳj χx τt ηn ωw βb",
		"ΑA ΒB ΕE ΖZ ΗH ΙI ΚK ΜM ΝN ΟO ΡP ΤT ΥY ΧX",
	} {
		for _, pair := range strings.Fields(pairs) {
			p := []rune(pair)
			table[p[0]] = unicode.ToLower(p[1])
		}
	}
	table['Ӏ'] = 'l' // the capital palochka looks like its small letter, which is in the table as an l
	return table
})
