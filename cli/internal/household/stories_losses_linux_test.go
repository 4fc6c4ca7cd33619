package household

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestLossOfTheFolderFailsAnExpiringJob(t *testing.T) {
	const nightly = " --replace --wait --replicas 1 --expire 30d"
	tellStory(t, func(w *world) {
		ann := w.foundFamily("--capacity", roomy).addLaptop("ann", "")
		folder := filepath.Join(ann.dir, "Mail")
		w.writeDocument(filepath.Join(folder, "inbox"), documentSize)
		w.expect(ann, exitDone, "pin Mail"+nightly)
		w.must(os.RemoveAll(folder))
		time.Sleep(settleTime)
		for _, path := range []string{"Mail", "./Mail", folder} {
			w.expect(ann, exitNotFound, "pin "+path+nightly, "no file or folder .* nothing new was pinned")
		}
		for _, change := range []string{"--expire 60d", "--replace --expire 7d", "--replace --replicas 2 --expire 7d", "--replace"} {
			w.expect(ann, exitDone, "pin Mail "+change)
		}
	})
}
