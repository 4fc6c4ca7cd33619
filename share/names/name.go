package names

import (
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Limits of the display form, in bytes. ext4, APFS and NTFS allow 255 in one path component; Linux's PATH_MAX
// is 4096.
const (
	NameBytesMax = 255
	pathBytesMax = 4096
)

// Name is a published name in display form: a single path component, as it is signed and written to disk. It
// is valid UTF-8 in NFC and 1 to 255 bytes long. It is not "." or ".." and contains no '/', backslash,
// control character, bidi control, U+2028, U+2029 or private use character. Its lookup form is not empty.
//
// Other invisible characters are allowed, because emoji and Persian need joiners. Therefore show a Name
// through [Escape]. A Name made by conversion instead of [ParseName] guarantees none of this.
type Name string

// Path is a relative path inside a listing: one or more components in display form, separated by '/', with at
// most 4096 bytes in total. No component is empty, "." or "..". A disk may still be unable to store it:
// Windows allows no file called "CON" and may treat "a" and "A" as the same file.
type Path string

// ErrBadName matches every error of [ParseName], [ParsePath] and [LookupForm]. Retrying does not help.
var ErrBadName = errors.New("bad name")

// NameError explains why a string is not a valid name. It matches [ErrBadName].
type NameError struct {
	Name   string // as given; may be long or contain terminal escapes
	Reason string // completes "the name …", for example "is empty"
}

// Error returns one line that is safe on a terminal, with the name cut to about 80 characters.
func (e *NameError) Error() string {
	return fmt.Sprintf("bad name \"%s\": it %s", EscapeCut(e.Name, 80), e.Reason)
}

func (e *NameError) Is(target error) bool { return target == ErrBadName }

// ParseName returns s in display form; see [Normalize]. It rejects other characters that a Name can't contain
// instead of replacing them. The error is a [*NameError].
func ParseName(s string) (Name, error) {
	n, reason := displayForm(s)
	if reason != "" {
		return "", &NameError{Name: s, Reason: reason}
	}
	return Name(n), nil
}

// ParsePath returns s with each component in display form. It rejects a leading or trailing '/' and "//". The
// error is a [*NameError].
func ParsePath(s string) (Path, error) {
	if isPlainPath(s) {
		return Path(s), nil
	}
	if len(s) > shrinkMax*pathBytesMax {
		return "", &NameError{Name: s, Reason: tooLongReason(pathBytesMax)}
	}
	if strings.HasPrefix(s, "/") {
		return "", &NameError{Name: s, Reason: "begins with '/'"}
	}

	number := 0
	for part := range strings.SplitSeq(s, "/") {
		number++
		if _, reason := displayForm(part); reason != "" {
			return "", &NameError{Name: s, Reason: fmt.Sprintf("has a component (number %d) that %s", number, reason)}
		}
	}

	s = Normalize(s) // no character combines with a slash
	if len(s) > pathBytesMax {
		return "", &NameError{Name: s, Reason: tooLongReason(pathBytesMax)}
	}
	return Path(s), nil
}

// isPlainPath recognizes most valid paths in one pass. Each path of a listing is checked several times before a download begins.
func isPlainPath(s string) bool {
	if len(s) > NameBytesMax {
		return false
	}

	last := byte('/')
	for _, c := range []byte(s) {
		isPrintable := ' ' <= c && c <= '~' && c != '\\'
		beginsOddly := last == '/' && (c == '/' || c == '.')
		if !isPrintable || beginsOddly {
			return false
		}
		last = c
	}
	return last != '/'
}

// shrinkMax is more than the factor by which NFC can shorten a string. The worst case is 3.5, for U+1FBE
// U+0308 U+0301, which become U+0390. So a string longer than shrinkMax times the limit can be rejected
// without being normalized.
const shrinkMax = 4

func tooLongReason(limit int) string { return fmt.Sprintf("is longer than %d bytes", limit) }

func displayForm(s string) (form, reason string) {
	if len(s) > shrinkMax*NameBytesMax {
		return "", tooLongReason(NameBytesMax)
	}
	if !utf8.ValidString(s) {
		return "", "is not valid UTF-8"
	}

	given := s
	s = Normalize(s)
	switch {
	case given == "":
		return "", "is empty"
	case strings.HasPrefix(s, ".") && strings.ContainsFunc(given, isDirectionMark): // without its marks, it could be the name of an ignore file or a partial file
		return "", "begins with a dot and contains a direction mark"
	case s == "." || s == "..":
		return "", "is a reference to a folder"
	case len(s) > NameBytesMax:
		return "", tooLongReason(NameBytesMax)
	}

	visible := false
	for _, r := range s {
		what := describeForbiddenRune(r)
		if r == '/' || r == '\\' {
			return "", "contains " + what
		}
		if what != "" {
			return "", fmt.Sprintf("contains %s (U+%04X)", what, r)
		}
		visible = visible || !isIgnorable(r)
	}

	// Reject invisible names, because their lookup form is empty.
	if !visible {
		return "", "has only invisible characters"
	}
	return s, ""
}

// Normalize returns a name, path or pattern as peers spell it: in NFC, and without the invisible marks that systems
// add to right-to-left text. A file with such marks is shared without them, because all versions of the protocols
// refuse a listing or an index that has one. s must be valid UTF-8.
func Normalize(s string) string {
	if isASCII(s) {
		return s
	}
	return NFC(withoutRunes(s, isDirectionMark))
}

// isDirectionMark reports whether r is an implicit directional mark. Unlike an override, it can't reverse letters.
//
// Source: Unicode Standard Annex 9, section 2.6.
func isDirectionMark(r rune) bool { return r == '\u200e' || r == '\u200f' || r == '\u061c' }

// describeForbiddenRune describes r if names can't contain it, for example as "a slash". It returns "" for other
// characters.
func describeForbiddenRune(r rune) string {
	switch {
	case ' ' <= r && r <= '~' && r != '/' && r != '\\':
		return "" // fast path for the most common characters
	case r == '/':
		return "a slash"
	case r == '\\':
		return "a backslash"
	case unicode.Is(unicode.Cc, r):
		return "a control character"
	case unicode.Is(unicode.Bidi_Control, r):
		return "a character that changes the direction of text"
	case r == '\u2028' || r == '\u2029':
		return "a line separator"
	case unicode.Is(unicode.Co, r):
		return "a private use character"
	}
	return ""
}

// Lookup returns the lookup form of n, see [LookupForm]. Use it for keys and comparisons, never for display.
func (n Name) Lookup() string { return lookupForm(string(n)) }
