package names

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/cases"
	"golang.org/x/text/unicode/norm"
)

// LookupForm returns the lookup form of any string. It applies NFKC, then full case folding, then drops
// default-ignorable characters, and repeats this until nothing changes. It leaves a text in lookup form
// unchanged. The result is not always in NFKC, because folding can split a letter such as U+01F0 into letter
// and mark.
//
// The iota subscript (U+0345) is a mark that folds to a letter. It is replaced in NFKD, before NFKC.
// Otherwise it would stand before the letter's other marks in lower case and after them in upper case, so the
// two cases would have different lookup forms.
//
// It returns a [*NameError] if s is not valid UTF-8, or if its lookup form is empty.
//
// A character that is newer than Unicode 15.0 stays as it is, with each version of Go.
//
// Source: Unicode 15.0, section 3.13, definitions D145 to D147, which also decompose first. Unicode's own
// NFKC_Casefold differs, because its result is in NFC.
func LookupForm(s string) (string, error) {
	if !utf8.ValidString(s) {
		return "", &NameError{Name: s, Reason: "is not valid UTF-8"}
	}
	form := lookupForm(s)
	if form == "" {
		return "", &NameError{Name: s, Reason: "has no searchable characters"}
	}
	return form, nil
}

// lookupForm repeats its steps until the text no longer changes, but at most lookupPassesMax times. Twice is
// nearly always enough.
const lookupPassesMax = 8

func lookupForm(s string) string {
	if isASCII(s) {
		return strings.ToLower(s) // for ASCII, this has the same result as the steps below
	}
	for range lookupPassesMax {
		next := strings.ReplaceAll(normalForm(norm.NFKD, s), "\u0345", "ι")
		next = dropIgnorable(foldCase(normalForm(norm.NFKC, next)))
		if next == s {
			break
		}
		s = next
	}
	return s
}

// Caseless returns the same text for names that differ only in case, in Unicode normal form, or in invisible
// characters. Some file systems treat such names as the same file.
//
// Source: Unicode 15.0, section 3.13, definition D145, canonical caseless matching.
func Caseless(name string) string {
	if !isASCII(name) {
		name = NFD(foldCase(dropIgnorable(NFD(name))))
	}
	return strings.Map(unicode.ToUpper, name) // upper case, because dotless i and i have the same capital
}

func isASCII(s string) bool {
	for i := range len(s) {
		if s[i] >= utf8.RuneSelf {
			return false
		}
	}
	return true
}

// foldCase applies Unicode's full case folding. cases.Fold swaps the cases of Cherokee letters, but Unicode's
// CaseFolding.txt folds them all to upper case, because Unicode had no lower-case Cherokee letters for 16
// years.
func foldCase(s string) string {
	return strings.Map(cherokeeUpper, mapKnownRuns(s, cases.Fold().String))
}

func cherokeeUpper(r rune) rune {
	switch {
	case 0x13F8 <= r && r <= 0x13FD:
		return r - 0x13F8 + 0x13F0
	case 0xAB70 <= r && r <= 0xABBF:
		return r - 0xAB70 + 0x13A0
	}
	return r
}

func dropIgnorable(s string) string { return withoutRunes(s, isIgnorable) }

func withoutRunes(s string, drop func(rune) bool) string {
	return strings.Map(func(r rune) rune {
		if drop(r) {
			return -1
		}
		return r
	}, s)
}

// isIgnorable reports whether r has the property Default_Ignorable_Code_Point. Package unicode has no table for
// it.
//
// Source: the header of that property in Unicode 15.0's DerivedCoreProperties.txt.
func isIgnorable(r rune) bool {
	if r < 0xAD { // the first ignorable character is U+00AD SOFT HYPHEN
		return false
	}
	if !unicode.In(r, unicode.Other_Default_Ignorable_Code_Point, unicode.Variation_Selector, unicode.Cf) {
		return false
	}
	switch {
	case 0xFFF9 <= r && r <= 0xFFFB: // interlinear annotation
		return false
	case 0x13430 <= r && r <= 0x13440: // Egyptian hieroglyph format controls
		return false
	}
	return !unicode.In(r, unicode.White_Space, unicode.Prepended_Concatenation_Mark)
}

// NFC returns s, which must be valid UTF-8, in Unicode's composed form. Names are compared and shown in this
// form.
func NFC(s string) string { return normalForm(norm.NFC, s) }

// NFD returns s, which must be valid UTF-8, in Unicode's decomposed form. Some disks store names in this
// form.
func NFD(s string) string { return normalForm(norm.NFD, s) }

// normalForm returns f.String(s) for valid UTF-8, but without inserting characters. Package norm adds a
// U+034F after 30 marks in a row (it counts Korean vowels too), to make text stream-safe. With this
// character, the file would have another name, and a name key that no other implementation computes.
func normalForm(f norm.Form, s string) string {
	if isASCII(s) {
		return s
	}
	return mapKnownRuns(s, func(run string) string { return normalizeRun(f, run) })
}

// normalizeRun is normalForm for a text of known characters; see isKnown.
func normalizeRun(f norm.Form, s string) string {
	const graphemeJoiner = "\u034f"
	normal := f.String(s)
	if strings.Count(normal, graphemeJoiner) == strings.Count(s, graphemeJoiner) {
		return normal
	}
	runes := decomposeRunes(f, s)
	if f == norm.NFC || f == norm.NFKC {
		runes = composeRunes(runes)
	}
	return string(runes)
}

// decomposeRunes returns s decomposed according to f and in canonical order.
//
// Source: Unicode 15.0, section 3.11, definitions D68 and D109.
func decomposeRunes(f norm.Form, s string) []rune {
	d := norm.NFD
	if f == norm.NFKC || f == norm.NFKD {
		d = norm.NFKD
	}
	var runes []rune
	for _, r := range s {
		runes = append(runes, []rune(d.String(string(r)))...)
	}
	for start := 0; start < len(runes); {
		end := start
		for end < len(runes) && combiningClass(runes[end]) != 0 {
			end++
		}
		slices.SortStableFunc(runes[start:end], func(a, b rune) int {
			return int(combiningClass(a)) - int(combiningClass(b))
		})
		start = end + 1
	}
	return runes
}

// composeRunes returns the canonical composition of runes and overwrites runes.
//
// Source: Unicode 15.0, section 3.11, definition D117.
func composeRunes(runes []rune) []rune {
	out := runes[:0]
	starter := -1 // index of the last starter (a rune with combining class 0) in the result; -1: none
	last := -1    // combining class of the last rune after the starter; -1 if there is none
	for _, r := range runes {
		class := int(combiningClass(r))
		if starter >= 0 && last < class {
			if c := []rune(norm.NFC.String(string([]rune{out[starter], r}))); len(c) == 1 {
				out[starter] = c[0]
				continue
			}
		}
		out = append(out, r)
		last = class
		if class == 0 {
			starter = len(out) - 1
			last = -1
		}
	}
	return out
}

func combiningClass(r rune) uint8 { return norm.NFD.PropertiesString(string(r)).CCC() }
