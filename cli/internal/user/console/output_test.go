package console

import (
	"io"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/share"
)

// A warning must stay on the terminal, so it counts among the rows that are in use.
func TestNotesTakeRows(t *testing.T) {
	c := &Console{IO: IO{Err: io.Discard}}
	c.PrintWarning("%s", strings.Repeat("x", human.ScreenColumns))
	if c.NoteRows != 2 {
		t.Errorf("a note of %d columns takes %d rows, want 2", human.ScreenColumns+9, c.NoteRows)
	}
}

func TestUpdateSaysWhatWasChecked(t *testing.T) {
	c := &Console{}
	for want, got := range map[string]api.Got{
		", every byte verified": {Kind: share.KindDir, Files: 3},
		"; 1 file verified, and the rest is unchanged since it was verified": {Kind: share.KindDir, Files: 3, Unread: 2},
		"; the content is unchanged since it was verified":                   {Kind: share.KindDir, Files: 3, Unread: 3},
	} {
		if line := c.briefDownloadLine(&api.Done{Got: got}, "photos"); !strings.HasSuffix(line, want) {
			t.Errorf("the brief line is %q, want it to end with %q", line, want)
		}

		got.Already = true
		if line := downloadLine(&api.Done{Got: got}, "photos"); got.Unread > 0 && !strings.HasSuffix(line, want) {
			t.Errorf("the line is %q, want it to end with %q", line, want)
		}
	}
}
