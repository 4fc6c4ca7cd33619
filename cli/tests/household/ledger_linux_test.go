package household

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// Each case breaks a promise behind the ledger's back, after Ann has pinned her folder.
func TestLedgerFindsBrokenPromises(t *testing.T) {
	testset.Long(t, "takes much processor time")
	for want, breakPromise := range map[FaultKind]func(f *family, ann *owner){
		lastVersionLost: func(f *family, ann *owner) {
			f.expect(ann.laptop, exitDone, "unpin Documents --now")
		},
		newestMissing: func(f *family, ann *owner) {
			lastYear := time.Now().AddDate(-1, 0, 0)
			f.must(os.Chtimes(filepath.Join(ann.folderPath(), "tax.pdf"), lastYear, lastYear))
			f.expect(ann.laptop, exitDone, "pin Documents --replace --copies 1")
		},
	} {
		t.Run(string(want), func(t *testing.T) {
			tellStory(t, func(w *world) {
				f := w.foundFamily()
				ann := &owner{name: "ann", laptop: f.addLaptop("ann", ""), folder: "Documents"}
				f.owners = []*owner{ann}
				f.saveDocument(ann, "tax.pdf")
				f.finishJob(f.beginJob(ann))
				breakPromise(f, ann)
				f.restoreAfterLoss(ann)
				if !slices.ContainsFunc(w.story.Faults, func(f Fault) bool { return f.Kind == want }) {
					t.Errorf("the ledger found %v, want %q", w.story.Faults, want)
				}
			})
		})
	}
}
