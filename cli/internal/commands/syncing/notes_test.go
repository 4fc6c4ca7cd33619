package syncing

import (
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share"
)

func TestDaemonNotesEachProblemOfAFolderOnce(t *testing.T) {
	con, _, printed := newTestConsole()
	notes := NewNotes(con)
	now := time.Now()
	held := blockedFolder(share.FollowWaiting, "sync.held", heldText)
	current := share.Synced{Dir: "work", State: share.FollowCurrent}
	updating := share.Synced{Dir: "work", State: share.FollowUpdating}
	kept := share.Synced{Dir: "work", State: share.FollowCurrent, Kept: 2}
	emptied := current
	emptied.UnaskedLoss.Files = 43
	emptied.UnaskedLoss.Step = 7
	for i, step := range []struct {
		folder  share.Synced
		want    string // a part of the note; empty: there is none
		pending bool
	}{
		{held, "", true}, {current, "", false}, // a brief wait
		{held, "", true}, {held, "work waits: " + heldText, false}, {updating, "", false}, {held, "", false},
		{current, "work is up to date again", false},
		{held, "", true}, {held, "work waits: ", false},
		{share.Synced{Dir: "work", State: share.FollowCurrent, Unconfirmed: true}, "work no longer waits; it is saved here, but not yet confirmed", false},
		{blockedFolder(share.FollowAsking, "sync.restored", "why"), "makes the other devices like the backup", false},
		{kept, "kept files, which may be the only copies: 2", false}, {kept, "", false},
		{emptied, "43 files deleted or overwritten here, and so on all devices; to undo that: p2pshare sync --undo 7 ", false}, {emptied, "", false},
	} {
		printed.Reset()
		now = now.Add(briefWait)
		pending := notes.PrintNews([]share.Synced{step.folder}, now)
		if got := printed.String(); pending != step.pending || (got == "") != (step.want == "") || !strings.Contains(got, step.want) {
			t.Errorf("step %d prints %q, and a note is pending: %v; want %q and %v", i, got, pending, step.want, step.pending)
		}
	}
}
