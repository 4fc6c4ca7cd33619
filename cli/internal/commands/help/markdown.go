package help

import (
	"html"
	"slices"
	"strconv"
	"strings"

	"github.com/p2pshare/p2pshare/cli/internal/user/human"
)

// renderPage converts a page of the manual to plain text of this width. Code blocks are not wrapped. It understands only the
// Markdown that the pages use, because initializing a complete Markdown parser would take a tenth of the start time of every
// command.
func renderPage(markdown string, columns int) string {
	lines := renderBlocks(strings.Split(markdown, "\n"), columns, true)
	return strings.ReplaceAll(strings.Join(lines, "\n"), noBreakSpace, " ") + "\n"
}

// noBreakSpace replaces a space where no line may break. The pages contain no other NUL character.
const noBreakSpace = "\x00"

// unbrokenMax is the length in bytes up to which a command is kept on one line.
const unbrokenMax = 40

const codeFence = "```"

func renderBlocks(source []string, columns int, blankLinesBetween bool) (lines []string) {
	for len(source) > 0 {
		var block []string
		block, source = renderBlock(source, columns)
		if blankLinesBetween && len(lines) > 0 && len(block) > 0 {
			lines = append(lines, "")
		}
		lines = append(lines, block...)
	}
	return lines
}

// renderBlock renders the first block of source, and returns the lines after it.
func renderBlock(source []string, columns int) (block, rest []string) {
	first := source[0]
	if strings.HasPrefix(first, codeFence) {
		end := 1
		for ; end < len(source) && !strings.HasPrefix(source[end], codeFence); end++ {
			block = append(block, strings.TrimRight("  "+source[end], " "))
		}
		return block, source[min(end+1, len(source)):]
	}
	if title := strings.TrimLeft(first, "#"); title != first {
		text := renderInlineText(strings.TrimSpace(title))
		underline := "-"
		if strings.HasPrefix(first, "# ") {
			underline = "="
		}
		return append(human.Wrap(text, columns), strings.Repeat(underline, min(human.Width(text), columns))), source[1:]
	}
	if listItemMarker(first) != "" {
		return renderList(source, columns)
	}
	end := 0
	for end < len(source) && source[end] != "" && (end == 0 || !startsBlock(source[end])) {
		end++
	}
	if end > 1 && strings.HasPrefix(source[1], "|--") {
		return renderTable(parseTableRows(source[:end]), columns), source[end:]
	}
	if text := renderInlineText(strings.Join(source[:end], " ")); text != "" { // the text is empty if the paragraph has only an image
		block = human.Wrap(text, columns)
	}
	return block, source[max(end, 1):]
}

// startsBlock reports whether a line ends the paragraph before it.
func startsBlock(line string) bool {
	mark := listItemMarker(line)
	return mark == "- " || mark == "1. " || strings.HasPrefix(line, codeFence) || strings.HasPrefix(line, "#")
}

// listItemMarker returns the beginning of a list item, such as "- " or "12. ", or "" for other lines.
func listItemMarker(line string) string {
	if strings.HasPrefix(line, "- ") {
		return "- "
	}
	number, _, found := strings.Cut(line, ". ")
	if _, err := strconv.ParseUint(number, 10, 16); !found || err != nil {
		return ""
	}
	return number + ". "
}

func renderList(source []string, columns int) (block, rest []string) {
	var items [][]string
	var marks []string
	spaced := false // there are empty lines between the items
	for len(source) > 0 {
		mark := listItemMarker(source[0])
		if mark == "" {
			break
		}
		item := []string{source[0][len(mark):]}
		margin := strings.Repeat(" ", len(mark))
		end := 1
		for end < len(source) && (source[end] == "" || strings.HasPrefix(source[end], margin)) {
			item = append(item, strings.TrimPrefix(source[end], margin))
			end++
		}
		source = source[end:]
		spaced = spaced || (len(source) > 0 && item[len(item)-1] == "" && listItemMarker(source[0]) != "")
		items = append(items, item)
		marks = append(marks, mark)
	}
	for i, item := range items {
		if spaced && i > 0 {
			block = append(block, "")
		}
		lines := renderBlocks(item, columns-len(marks[i]), spaced)
		block = append(block, indentLines(lines, marks[i], strings.Repeat(" ", len(marks[i])))...)
	}
	return block, source
}

func indentLines(lines []string, first, others string) []string {
	for i, line := range lines {
		if i > 0 {
			first = others
		}
		lines[i] = strings.TrimRight(first+line, " ")
	}
	return lines
}

// renderInlineText returns the text of a paragraph or table cell without markup. Code stays in backquotes.
func renderInlineText(markdown string) string {
	var b strings.Builder
	for markdown != "" {
		i := strings.IndexAny(markdown, "`*[!\\&")
		if i < 0 {
			break
		}
		b.WriteString(markdown[:i])
		text, rest := renderInlineSpan(markdown[i:])
		b.WriteString(text)
		markdown = rest
	}
	return b.String() + markdown
}

// renderInlineSpan converts the markup at the beginning of markdown, and returns the text after it.
func renderInlineSpan(markdown string) (text, rest string) {
	first, after := markdown[:1], markdown[1:]
	switch first {
	case "`":
		if code, rest, found := strings.Cut(after, "`"); found {
			if len(code) <= unbrokenMax {
				code = strings.ReplaceAll(code, " ", noBreakSpace)
			}
			return "`" + code + "`", rest
		}
	case "[":
		label, rest, found := strings.Cut(after, "](")
		if to, rest, closed := strings.Cut(rest, ")"); found && closed && !strings.Contains(label, "]") {
			return renderInlineText(label) + linkTargetText(to), rest
		}
	case "!":
		if strings.HasPrefix(after, "[") {
			_, rest, _ := strings.Cut(after, ")")
			return "", rest
		}
	case "*":
		mark := "*"
		if strings.HasPrefix(after, mark) {
			mark = "**"
		}
		if text, rest, found := strings.Cut(markdown[len(mark):], mark); found && !strings.HasPrefix(text, " ") {
			return renderInlineText(text), rest
		}
	case "\\":
		if after != "" {
			return after[:1], after[1:]
		}
	case "&":
		if name, rest, found := strings.Cut(after, ";"); found {
			return html.UnescapeString("&" + name + ";"), rest
		}
	}
	return first, after
}

// linkTargetText returns the text that follows a link: the command that shows another page of the manual, or a
// web address. It is empty for links to headings and source files.
func linkTargetText(to string) string {
	file, _, _ := strings.Cut(to, "#")
	if page, ok := strings.CutSuffix(file, ".md"); ok && !strings.Contains(page, "/") {
		return " (" + strings.ReplaceAll(pageCommand(page), " ", noBreakSpace) + ")"
	}
	if strings.Contains(to, "://") {
		return " (" + to + ")"
	}
	return ""
}

// cellMin is the minimum width of a table cell that is wrapped.
const cellMin = 14

// parseTableRows returns the cells of a table. Its second line separates the header.
func parseTableRows(lines []string) (rows [][]string) {
	for i, line := range lines {
		if i == 1 {
			continue
		}
		line = strings.ReplaceAll(strings.TrimSpace(line), `\|`, noBreakSpace)
		var cells []string
		for cell := range strings.SplitSeq(strings.TrimSuffix(strings.TrimPrefix(line, "|"), "|"), "|") {
			cells = append(cells, renderInlineText(strings.ReplaceAll(strings.TrimSpace(cell), noBreakSpace, "|")))
		}
		rows = append(rows, cells)
	}
	return rows
}

// renderTable renders a table with wrapped cells. If the columns would be too narrow, it renders each row as a
// list.
func renderTable(rows [][]string, columns int) (lines []string) {
	widths := cellWidths(rows, columns)
	if widths == nil {
		return renderTableAsList(rows, columns)
	}
	spaced := slices.ContainsFunc(rows[1:], func(row []string) bool { return human.Width(row[0]) > widths[0] })
	for i, row := range rows {
		if i == 0 && strings.Join(row, "") == "" {
			continue
		}
		if i > 1 && spaced {
			lines = append(lines, "")
		}
		lines = append(lines, renderTableRow(row, widths)...)
		if i == 0 {
			var rule []string
			for _, w := range widths {
				rule = append(rule, strings.Repeat("-", w))
			}
			lines = append(lines, strings.Join(rule, "  "))
		}
	}
	return lines
}

// cellWidths returns the width of each column, or nil if the table does not fit.
func cellWidths(rows [][]string, columns int) []int {
	widths := make([]int, len(rows[0]))
	least := make([]int, len(rows[0]))
	for _, row := range rows {
		for i, cell := range row {
			widths[i] = max(widths[i], human.Width(cell))
			for _, word := range strings.Fields(cell) {
				least[i] = max(least[i], human.Width(word))
			}
		}
	}
	// Narrow columns keep their width, and the wide ones share the remaining space.
	room := columns - 2*(len(widths)-1)
	order := make([]int, len(widths))
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(a, b int) int { return widths[a] - widths[b] })
	for done, i := range order {
		share := room / (len(order) - done)
		if widths[i] > share {
			widths[i] = max(share, least[i])
			if widths[i] < cellMin {
				return nil
			}
		}
		room -= widths[i]
		if room < 0 {
			return nil
		}
	}
	return widths
}

func renderTableRow(row []string, widths []int) (lines []string) {
	cells := make([][]string, len(row))
	height := 0
	for i, cell := range row {
		cells[i] = human.Wrap(cell, widths[i])
		height = max(height, len(cells[i]))
	}
	for y := range height {
		line := ""
		for i, cell := range cells {
			part := ""
			if y < len(cell) {
				part = cell[y]
			}
			line += part + strings.Repeat(" ", widths[i]-human.Width(part)+2)
		}
		lines = append(lines, strings.TrimRight(line, " "))
	}
	return lines
}

// renderTableAsList renders each row as its first cell, with the other cells and their headers indented below it.
func renderTableAsList(rows [][]string, columns int) (lines []string) {
	for i, row := range rows[1:] {
		if i > 0 {
			lines = append(lines, "")
		}
		lines = append(lines, human.Wrap(row[0], columns)...)
		for j, cell := range row[1:] {
			if cell == "" {
				continue
			}
			if header := rows[0][j+1]; header != "" {
				cell = header + ": " + cell
			}
			lines = append(lines, indentLines(human.Wrap(cell, columns-4), "  ", "    ")...)
		}
	}
	return lines
}
