package fault

import (
	"fmt"
	"os"
	"runtime"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/p2pshare/p2pshare/share"
)

// QuoteForShell returns text as one word of a command that the user can paste. The result is safe for a terminal, so
// text must not be escaped already.
func QuoteForShell(text string) string {
	switch {
	case runtime.GOOS != "windows":
		return quoteForUnix(text)
	case isInCmd():
		return quoteForCmd(text)
	}
	return quoteForPowerShell(text)
}

// isInCmd reports whether the shell is cmd.exe, which sets PROMPT. PowerShell adds the user's modules to PSModulePath.
// If one has started the other, PowerShell is assumed, because its quotes run no command in cmd.exe.
func isInCmd() bool {
	return os.Getenv("PROMPT") != "" && !strings.Contains(os.Getenv("PSModulePath"), os.Getenv("USERPROFILE"))
}

// needsQuotes reports whether text is empty, or has other characters than letters, digits, symbols beyond ASCII and
// those in plain.
func needsQuotes(text, plain string) bool {
	return text == "" || share.Escape(strings.ReplaceAll(text, `\`, "")) != strings.ReplaceAll(text, `\`, "") || strings.ContainsFunc(text, func(r rune) bool {
		if r >= utf8.RuneSelf {
			return unicode.IsSpace(r) || unicode.Is(unicode.Quotation_Mark, r)
		}
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune(plain, r)
	})
}

// mapCharacters replaces each character of text, and each byte that is not UTF-8. The argument printable is true if the character
// can stand in a command as it is. That includes a joiner or a variation selector in a Persian word or an emoji, but not one
// that would only hide a difference between two Latin names.
func mapCharacters(text string, replace func(c string, printable bool) string) string {
	var b strings.Builder
	mayJoin := false
	for c := range strings.SplitSeq(text, "") {
		isJoiner := utf8.ValidString(c) && strings.Contains("\u200c\u200d\ufe0e\ufe0f", c)
		printable := share.Escape(c) == c || c == `\` || (isJoiner && mayJoin)
		mayJoin = printable && len(c) > 1
		b.WriteString(replace(c, printable))
	}
	return b.String()
}

// quoteForUnix writes unprintable characters as $'\xNN', which bash, zsh and POSIX.1-2024 read.
func quoteForUnix(text string) string {
	if !needsQuotes(text, "_-./:,+=@%") && text[0] != '=' { // zsh expands =NAME
		return text
	}
	return "'" + mapCharacters(text, func(c string, printable bool) string {
		switch {
		case c == "'":
			return `'\''`
		case printable:
			return c
		}
		escaped := ""
		for i := range len(c) {
			escaped += fmt.Sprintf(`\x%02x`, c[i])
		}
		return "'$'" + escaped + "''"
	}) + "'"
}

const plainOnWindows = `_-./:+=\`

// quoteForPowerShell uses double quotes, which also work in cmd.exe for most texts.
func quoteForPowerShell(text string) string {
	if !needsQuotes(text, plainOnWindows) {
		return text
	}
	return `"` + mapCharacters(doubleFinalBackslashes(text), func(c string, printable bool) string {
		switch {
		case c == `"`:
			return `""`
		case c == "$" || c == "`" || c == "“" || c == "”" || c == "„":
			return "`" + c
		case printable:
			return c
		}
		escaped := ""
		for _, unit := range utf16.Encode([]rune(c)) {
			escaped += fmt.Sprintf("$([char]0x%x)", unit)
		}
		return escaped
	}) + `"`
}

// quoteForCmd writes each percent sign outside the quotes, because cmd.exe expands %NAME% inside them. It has no
// notation for unprintable characters, so they are only escaped for the terminal.
func quoteForCmd(text string) string {
	if !needsQuotes(text, plainOnWindows) {
		return text
	}
	parts := strings.Split(text, "%")
	for i, part := range parts {
		if part == "" && len(parts) > 1 {
			continue
		}
		parts[i] = `"` + mapCharacters(doubleFinalBackslashes(part), func(c string, printable bool) string {
			if printable {
				return strings.ReplaceAll(c, `"`, `""`)
			}
			return share.Escape(c)
		}) + `"`
	}
	return strings.Join(parts, "^%")
}

// doubleFinalBackslashes prepares text for a closing quote, which one backslash would escape on Windows.
func doubleFinalBackslashes(text string) string {
	return text + text[len(strings.TrimRight(text, `\`)):]
}
