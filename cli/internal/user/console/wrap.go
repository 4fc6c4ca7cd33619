package console

import (
	"fmt"
	"io"

	"github.com/p2pshare/p2pshare/cli/internal/user/human"
)

// fitTo breaks the lines of a text between words if the stream is a terminal. A pipe gets them as they are.
func fitTo(stream io.Writer, text string) string {
	if !IsTerminal(stream) {
		return text
	}
	return human.WrapMessage(text, TerminalWidth(stream, "")())
}

// PrintTable prints requested data as a table that fits the terminal; see human.Table. Without rows it prints nothing.
// Call it only for output that IsBrief, because scripts know other lines.
func (c *Console) PrintTable(columns []human.Column, rows [][]string) {
	if len(rows) == 0 {
		return
	}
	for i, line := range human.Table(columns, rows, TerminalWidth(c.IO.Out, "")()) {
		if i > 0 {
			fmt.Fprintln(c.Out, line)
		} else if line != "" { // the columns have headers
			fmt.Fprintln(c.Out, c.outStyle.Dim(line))
		}
	}
}
