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
		columns := 0
		for line != "" {
			text, rest, _ := strings.Cut(line, "\x1b[")
			columns += Width(text)
			_, line, _ = strings.Cut(rest, "m")
		}
		rows += 1 + max(0, columns-1)/ScreenColumns
	}
	return rows
}

// Width returns the width of escaped text in terminal columns. Wide letters take two columns, and
// combining marks none. Source: UAX 11, revision 40.
func Width(s string) int {
	n := 0
	for _, r := range s {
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
		if n += runeWidth(r); n > columnsMax {
			return s[:i] + "…"
		}
	}
	return s
}

// Wrap breaks text into lines of at most width columns. A longer word gets a line of its own.
func Wrap(text string, width int) (lines []string) {
	line := ""
	for _, word := range strings.Fields(text) {
		if line != "" && Width(line)+1+Width(word) > width {
			lines, line = append(lines, line), ""
		}
		if line != "" {
			line += " "
		}
		line += word
	}
	return append(lines, line)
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
