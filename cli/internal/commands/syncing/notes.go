package syncing

import (
	"fmt"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/share"
)

// briefWait is how long a folder may wait without a note, because programs often use a file only for a moment.
const briefWait = 10 * time.Second

// Notes prints a daemon's notes about synced folders: when a folder begins to wait or ask, when that ends, and when it
// has more files for the user to look at.
type Notes struct {
	con     *console.Console
	folders map[string]notedFolder // by their paths
}

// NewNotes returns notes that know no folder yet.
func NewNotes(con *console.Console) *Notes { return &Notes{con: con} }

// notedFolder is what Notes remembers about a folder.
type notedFolder struct {
	blockedSince       time.Time // zero: it has not waited since it was last up to date
	cause              string    // the keys of the last problem that was printed
	copies, kept, lost int64
	lossStep           int64 // of the last unasked loss that was printed
}

// PrintNews prints what has changed since the last call. It reports whether a note may become due without another change.
func (n *Notes) PrintNews(folders []share.Synced, now time.Time) (pending bool) {
	before := n.folders
	n.folders = map[string]notedFolder{}
	for _, f := range folders {
		d := control.NewSyncedDir(f)
		noted := before[f.Dir]
		pending = n.printState(d, &noted, now) || pending
		n.printFileCounts(d, &noted)
		n.printUnaskedLoss(d, &noted)
		n.folders[f.Dir] = noted
	}
	return pending
}

func (n *Notes) printState(d *control.SyncedDir, noted *notedFolder, now time.Time) (pending bool) {
	con := n.con
	if d.State == share.FollowCurrent {
		switch {
		case noted.cause == "":
		case d.IsUpToDate():
			con.PrintNote("%s is up to date again", con.TildePath(d.Dir))
		default:
			con.PrintNote("%s no longer waits; it is %s", con.TildePath(d.Dir), unconfirmedText)
		}
		noted.blockedSince = time.Time{}
		noted.cause = ""
	}
	cause := fmt.Sprint(d.State, d.ProblemKey, d.ProblemValues["why_key"])
	if d.State == share.FollowAsking { // a busy folder is not up to date between two questions
		cause += fmt.Sprint(d.ProblemValues["of"])
	}
	if !d.IsBlocked() || cause == noted.cause {
		return false
	}
	if noted.blockedSince.IsZero() {
		noted.blockedSince = now
	}
	if d.State == share.FollowWaiting && now.Sub(noted.blockedSince) < briefWait {
		return true
	}
	noted.cause = cause
	con.PrintNote("%s %s; %s", con.TildePath(d.Dir), syncStateWords(d), d.Remedy(con.FolderArgument(d.Dir)))
	return false
}

func (n *Notes) printFileCounts(d *control.SyncedDir, noted *notedFolder) {
	note := func(what string, now, before int64) {
		if now > before {
			n.con.PrintNote("%s has %s: %d; p2pshare sync lists them", n.con.TildePath(d.Dir), what, now)
		}
	}
	note("conflict copies", d.Copies, noted.copies)
	note("kept files, which may be the only copies", d.Kept, noted.kept)
	note("files whose newest version no device has", d.Lost, noted.lost)
	noted.copies = d.Copies
	noted.kept = d.Kept
	noted.lost = d.Lost
}

func (n *Notes) printUnaskedLoss(d *control.SyncedDir, noted *notedFolder) {
	if d.UnaskedLoss.Files > 0 && d.UnaskedLoss.Step != noted.lossStep {
		noted.lossStep = d.UnaskedLoss.Step
		n.con.PrintNote("%s: %s", n.con.TildePath(d.Dir), unaskedLossText(d, n.con.FolderArgument(d.Dir)))
	}
}
