package syncing

import (
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/control"
)

func TestStatusNamesFoldersThatWaitOrAsk(t *testing.T) {
	con, out, _ := newTestConsole()
	PrintStatus(con, control.Status{Synced: 3, SyncedWaiting: 2, SyncedProblems: []control.Finding{
		{Subject: "/notes", Key: "sync.held", Message: heldText, Remedy: "this"}, {Subject: "/photos", Key: "sync.restored", Message: "why", Remedy: "that"}}})
	con.Out.Flush()
	want := "syncs    3 folders, 2 wait: p2pshare sync\n         /notes waits: " + heldText + "\n           do: this\n         /photos asks: why\n           do: that\n"
	if out.String() != want {
		t.Errorf("status prints\n%s\nwant\n%s", out, want)
	}
}
