package human

import (
	"strings"
	"unicode"

	"golang.org/x/text/width"
)

// ScreenColumns and ScreenRows are the size of the smallest terminal on which the output fits.
const (
	ScreenColumns = 80
	ScreenRows    = 24
)

// CountRows returns how many rows of a terminal the lines take. They may have styles and colors.
func CountRows(lines []string) (rows int) {
	for _, line := range lines {
		rows += 1 + max(0, Width(line)-1)/ScreenColumns
	}
	return rows
}

// Width returns the width of escaped text in terminal columns. Wide letters take two columns, and
// combining marks and styles none. Source: UAX 11, revision 40.
func Width(s string) int {
	n := 0
	for _, r := range stripStyles(s) {
		n += runeWidth(r)
	}
	return n
}

func runeWidth(r rune) int {
	if unicode.In(r, unicode.Mn, unicode.Me) {
		return 0
	}
	if k := width.LookupRune(r).Kind(); k == width.EastAsianWide || k == width.EastAsianFullwidth {
		return 2
	}
	return 1
}

// Clip shortens escaped text to at most columnsMax columns. A shortened text ends with "…".
func Clip(s string, columnsMax int) string {
	if Width(s) <= columnsMax {
		return s
	}
	n := 1 // the ellipsis
	for i, r := range s {
		n += runeWidth(r)
		if n > columnsMax {
			return s[:i] + "…"
		}
	}
	return s
}

// stripStyles returns a text without the escape sequences that choose styles and colors.
func stripStyles(text string) string {
	if !strings.Contains(text, "\x1b[") {
		return text
	}
	var plain strings.Builder
	for text != "" {
		before, rest, _ := strings.Cut(text, "\x1b[")
		plain.WriteString(before)
		_, text, _ = strings.Cut(rest, "m")
	}
	return plain.String()
}

func alignRows(rows [][]string) string {
	widths := make([]int, len(rows[0]))
	for _, row := range rows {
		for i, cell := range row {
			widths[i] = max(widths[i], Width(cell))
		}
	}
	var b strings.Builder
	for _, row := range rows {
		line := "  "
		for i, cell := range row {
			line += cell + strings.Repeat(" ", widths[i]-Width(cell)+2)
		}
		b.WriteString(strings.TrimRight(line, " ") + "\n")
	}
	return b.String()
}
