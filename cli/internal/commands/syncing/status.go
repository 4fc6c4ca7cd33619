package syncing

import (
	"fmt"

	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
)

// PrintStatus prints the lines of p2pshare status about synced folders.
func PrintStatus(con *console.Console, st control.Status) {
	if st.Synced > 0 {
		con.Printf("syncs    %s%s: p2pshare sync\n", human.Plural(st.Synced, "folder"), waitingFoldersText(st.SyncedWaiting))
	}
	if st.SyncedConflicts > 0 {
		con.Printf("         %s: %s\n", human.Plural(int(st.SyncedConflicts), "conflict"), control.ConflictRemedy("DIR"))
	}
	for _, f := range st.SyncedProblems {
		verb := "waits"
		if f.IsSyncQuestion() {
			verb = "asks"
		}
		con.Printf("         %s %s: %s\n           do: %s\n", f.Subject, verb, f.Message, f.Remedy)
	}
}

func waitingFoldersText(folders int) string {
	switch folders {
	case 0:
		return ""
	case 1:
		return ", 1 waits"
	}
	return fmt.Sprintf(", %d wait", folders)
}
