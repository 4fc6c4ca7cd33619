package console

import (
	"io"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/human"
)

// A warning must stay on the terminal, so it counts among the rows that are in use.
func TestNotesTakeRows(t *testing.T) {
	c := &Console{IO: IO{Err: io.Discard}}
	c.PrintWarning("%s", strings.Repeat("x", human.ScreenColumns))
	if c.NoteRows != 2 {
		t.Errorf("a note of %d columns takes %d rows, want 2", human.ScreenColumns+9, c.NoteRows)
	}
}
