package integration

import (
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
)

func TestNoDeviceWaitsForAFileThatIsExcludedLater(t *testing.T) {
	t.Parallel()
	all := startFolder(t, filler, "ann", "bob", "nas")
	ann, bob, nas := all[0], all[1], all[2]
	nas.stop()
	bob.stop()
	ann.write(tree{"diary": "private"})
	ann.awaitStatus("the new file", func(s share.Synced) bool { return s.Files == int64(len(filler))+1 })

	ann.exclude("diary")
	ann.write(tree{"note": "later"})
	bob.start()
	bob.awaitText("note", "later")
	if s := bob.settle(time.Time{}); s.State != share.FollowCurrent || s.Lost+s.Withheld > 0 {
		t.Errorf("SettleSync = %+v, want bob up to date without the file", s)
	}
}

func TestFileThatIsExcludedAndDeletedIsNotLost(t *testing.T) {
	t.Parallel()
	ann, bob := startWithMissedFiles(t, filler, tree{"offer.pdf": "private"})
	ann.exclude("*.pdf")
	ann.awaitStatus("the rule", func(s share.Synced) bool { return s.Files == int64(len(filler)) })
	ann.remove("offer.pdf")
	ann.write(tree{"note": "later"})

	bob.start()
	awaitFiles(t, with(filler, tree{"note": "later"}), ann, bob)
	if s := bob.status(); s.Lost+s.Withheld > 0 {
		t.Errorf("bob lists %q and %q, want no file", s.LostPaths, s.WithheldPaths)
	}
}

func TestLateRuleDeletesNothingAndAsksNothing(t *testing.T) {
	t.Parallel()
	films := tree{}
	for i := range 20 {
		films[fmt.Sprint("films/", i)] = fmt.Sprint("film ", i)
	}
	ann, bob := startPair(t, with(filler, films))
	bob.stop()
	ann.exclude("/films")
	ann.awaitStatus("the rule", func(s share.Synced) bool { return s.Files == int64(len(filler)) })
	ann.remove("films", "1")

	bob.start()
	rest := with(filler, tree{"1": ""})
	awaitParts(t, ann, rest, bob, with(rest, films))
	ann.exclude("")
	awaitFiles(t, with(rest, films), ann, bob)

	history, err := ann.Lib.SyncHistory(ann.path("films"))
	if err != nil || len(history.Steps) > 0 {
		t.Errorf("the history of the films is %+v (%v), want no step that an undo could meet", history.Steps, err)
	}
}

func TestWithdrawnEditReplacesItsPredecessorWhenTheRuleEnds(t *testing.T) {
	t.Parallel()
	ann, bob := startWithMissedFiles(t, with(filler, tree{"plan": "first"}), tree{"plan": "second", "note": "new"})
	ann.exclude("plan")
	bob.start()
	all := with(filler, tree{"plan": "second", "note": "new"})
	awaitParts(t, ann, all, bob, with(all, tree{"plan": "first"}))

	ann.exclude("")
	awaitFiles(t, all, ann, bob)
}

func TestRuleOfAnEarlierReleaseEndsDuringTheUpgrade(t *testing.T) {
	t.Parallel()
	before := with(filler, tree{"films/a": "deleted to gain space"})
	ann, bob := startWithMissedFiles(t, before, tree{"diary": "withheld"})
	ann.stop()
	ann.remove("films/a")

	root, err := os.OpenRoot(ann.dir)
	must(t, err)
	defer root.Close()
	id := state.ReadFolderID(ann.dir)
	journal := &state.Journal{Name: state.JournalInFolder}
	s := journal.LoadState(root, id)

	films := s.Here.Get("films")
	films.Excluded = true
	s.SetLocalFile("films", films)
	s.Enter("diary", index.Version{Was: s.Get("diary").ID, Time: time.Now().UnixNano(), GivenUp: true, Withheld: true})
	s.Commit++
	must(t, journal.StoreState(root, id, s))

	ann.start()
	bob.start()
	must(t, bob.Node.Connect(t.Context(), ann.AddrInfo())) // both have new ports
	awaitFiles(t, with(before, tree{"diary": "withheld"}), ann, bob)
}
