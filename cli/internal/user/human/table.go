package human

import (
	"slices"
	"strings"
)

// Column describes a column of a table.
type Column struct {
	Header   string
	IsNumber bool // the cells are aligned to the right
	IsProse  bool // for the last columns: a cell breaks between words; other cells stay whole, because the user may type them
}

const (
	columnGap = 2
	columnMin = 12 // no column is narrowed below this width
	proseMin  = 20 // prose that has less room in its column goes below its row
)

// Table lays out rows below their headers, for a screen of this width. The cells are escaped already, and may have styles.
// Empty columns are left out. Nothing is cut: after a cell that is wider than its column, the row continues on the next line.
func Table(columns []Column, rows [][]string, width int) (lines []string) {
	widths := fitColumns(columns, rows, width)
	headers := make([]string, len(columns))
	room := width
	for i, column := range columns {
		if widths[i] == 0 {
			continue
		}
		if Width(column.Header) <= room {
			headers[i] = column.Header
		}
		room -= widths[i] + columnGap
	}
	for _, row := range slices.Concat([][]string{headers}, rows) {
		lines = append(lines, layOutRow(columns, widths, row, width)...)
	}
	return lines
}

// fitColumns returns the width of each column, or 0 for an empty one. It narrows the widest columns until all fit. Prose
// gets the room that is left.
func fitColumns(columns []Column, rows [][]string, width int) []int {
	cellWidths := make([][]int, len(columns))
	for _, row := range rows {
		for i, cell := range row {
			cellWidths[i] = append(cellWidths[i], Width(cell))
		}
	}
	widths := make([]int, len(columns))
	for limit := max(width, columnMin); limit >= columnMin; limit-- {
		total := -columnGap
		for i, column := range columns {
			widths[i] = measureColumn(column, cellWidths[i], limit)
			if widths[i] > 0 && !column.IsProse {
				total += widths[i] + columnGap
			}
		}
		if total <= width {
			break
		}
	}
	return widths
}

// measureColumn returns the width of the widest cell up to a limit. One long name therefore does not widen its column.
func measureColumn(column Column, cellWidths []int, limit int) (widest int) {
	for _, w := range cellWidths {
		if w > limit && !column.IsNumber {
			w = 1
		}
		if w > 0 {
			widest = max(widest, w, Width(column.Header))
		}
	}
	return widest
}

// layOutRow returns the lines of one row. All but the first are indented, so that no cell can imitate a row.
func layOutRow(columns []Column, widths []int, row []string, width int) []string {
	lines := []string{""}
	put := func(text string, at int) {
		last := len(lines) - 1
		if lines[last] != "" && Width(lines[last])+columnGap > at {
			lines = append(lines, "")
			last++
			at = max(at, columnGap)
		}
		lines[last] += strings.Repeat(" ", at-Width(lines[last])) + text
	}
	next := 0
	for i, cell := range row {
		at := next
		if widths[i] > 0 {
			next += widths[i] + columnGap
		}
		switch {
		case cell == "":
		case columns[i].IsNumber:
			put(cell, at+widths[i]-Width(cell))
		case at+Width(cell) <= width:
			put(cell, at)
		case columns[i].IsProse:
			pieces := splitKeepingCommands(cell)
			if width-at < proseMin || slices.ContainsFunc(pieces, func(piece string) bool { return at+Width(piece) > width }) {
				at = min(at, columnGap)
			}
			for _, part := range wrapPieces(pieces, width-at, "") {
				put(part, at)
			}
		default:
			put(cell, min(at, max(width-Width(cell), columnGap)))
		}
	}
	return lines
}

// Remarks joins the texts that are not empty to one cell.
func Remarks(texts ...string) string {
	trimmed := make([]string, len(texts))
	for i, text := range texts {
		trimmed[i] = strings.TrimLeft(text, ": ") // some are made for the end of a line
	}
	return joinNonEmpty("; ", trimmed...)
}
