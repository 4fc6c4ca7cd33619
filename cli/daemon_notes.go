package cli

import (
	"context"
	"fmt"
	"time"

	"github.com/p2pshare/p2pshare/cli/control"
	"github.com/p2pshare/p2pshare/share"
)

const (
	// syncNoteDelay is the time from a change of the synced folders to the daemon's look at them. One look covers many changes.
	syncNoteDelay = 2 * time.Second
	// briefWait is how long a folder may wait without a note, because programs often use a file only for a moment.
	briefWait = 10 * time.Second
)

// noteOffersAndFolders prints the offers and the synced folders that need the user, until ctx ends.
func (a *app) noteOffersAndFolders(ctx context.Context, s *settings, library *share.Library) {
	offersChanged := library.OffersChanged()
	offers := a.noteNewOffers(s, library, nil)
	notes := syncNotes{app: a}
	var foldersChanged <-chan struct{} // nil while a look is due
	look := time.After(syncNoteDelay)
	for {
		select {
		case <-offersChanged:
			offersChanged = library.OffersChanged()
			offers = a.noteNewOffers(s, library, offers)
		case <-foldersChanged:
			foldersChanged, look = nil, time.After(syncNoteDelay)
		case <-look:
			foldersChanged = library.SyncingChanged()
			if notes.printNews(library.Syncing(), time.Now()) {
				foldersChanged, look = nil, time.After(syncNoteDelay)
			}
		case <-ctx.Done():
			return
		}
	}
}

// syncNotes prints when a synced folder begins to wait or ask, when that ends, and when it has more files for the user to look at.
type syncNotes struct {
	app     *app
	folders map[string]notedFolder // by their paths
}

// notedFolder is what syncNotes remembers about a folder.
type notedFolder struct {
	blockedSince       time.Time // zero: it has not waited since it was last up to date
	cause              string    // the keys of the last problem that was printed
	copies, kept, lost int64
}

// printNews prints what has changed since the last call. It reports whether a note may become due without another change.
func (n *syncNotes) printNews(folders []share.Synced, now time.Time) (pending bool) {
	before := n.folders
	n.folders = map[string]notedFolder{}
	for _, f := range folders {
		d, noted := control.NewSyncedDir(f), before[f.Dir]
		pending = n.printState(d, &noted, now) || pending
		n.printFileCounts(d, &noted)
		n.folders[f.Dir] = noted
	}
	return pending
}

func (n *syncNotes) printState(d *control.SyncedDir, noted *notedFolder, now time.Time) (pending bool) {
	a := n.app
	if d.State == share.FollowCurrent {
		if noted.cause != "" {
			a.printNote("%s is up to date again", a.tildePathText(d.Dir))
		}
		noted.blockedSince, noted.cause = time.Time{}, ""
	}
	cause := fmt.Sprint(d.State, d.ProblemKey, d.ProblemValues["why_key"])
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
	a.printNote("%s %s; %s", a.tildePathText(d.Dir), syncStateWords(d), d.Remedy(a.folderArgument(d.Dir)))
	return false
}

func (n *syncNotes) printFileCounts(d *control.SyncedDir, noted *notedFolder) {
	note := func(what string, now, before int64) {
		if now > before {
			n.app.printNote("%s has %s: %d; p2pshare sync lists them", n.app.tildePathText(d.Dir), what, now)
		}
	}
	note("conflict copies", d.Copies, noted.copies)
	note("kept files, which may be the only copies", d.Kept, noted.kept)
	note("files whose newest version no device has", d.Lost, noted.lost)
	noted.copies, noted.kept, noted.lost = d.Copies, d.Kept, d.Lost
}
