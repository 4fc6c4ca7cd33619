package integration

import (
	"fmt"
	"testing"

	"github.com/p2pshare/p2pshare/share"
)

func TestLossThatSpreadsUnaskedNamesItsUndo(t *testing.T) {
	t.Parallel()
	build := tree{}
	for i := range 12 {
		build[fmt.Sprint("build/", i)] = fmt.Sprint("object ", i)
	}
	ann, bob := startPair(t, with(filler, build))
	removeBuild := func() {
		ann.stop()
		ann.remove("build")
		ann.start()
	}
	removeBuild()
	ann.answer(share.SyncAccept)
	awaitFiles(t, filler, ann, bob)
	if loss := ann.status().UnaskedLoss; loss.Files > 0 {
		t.Errorf("after an answer, the status has %+v, want no loss", loss)
	}

	ann.change(filler, build, ann, bob)
	removeBuild()
	awaitFiles(t, filler, ann, bob)
	ann.change(filler, tree{"1": "a later edit"}, ann, bob)
	loss := ann.status().UnaskedLoss
	if loss.Files != int64(len(build)) {
		t.Fatalf("the status has %+v, want the loss of %d files", loss, len(build))
	}

	ann.undo(".", share.UndoOptions{Step: loss.Step})
	awaitFiles(t, with(with(filler, build), tree{"1": "a later edit"}), ann, bob)
	if loss := ann.status().UnaskedLoss; loss.Files > 0 {
		t.Errorf("after the undo, the status has %+v, want no loss", loss)
	}
}
