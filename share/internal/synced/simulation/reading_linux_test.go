package simulation

import (
	"time"

	"github.com/p2pshare/p2pshare/share/internal/synced"
)

// readSlowly makes a few files take as many scans and as much time as a large folder does.
func (s *simulation) readSlowly() {
	quickFiles, resultsMax, noteRead := synced.QuickFiles, synced.ResultsMax, synced.NoteGroupRead
	s.t.Cleanup(func() { synced.QuickFiles, synced.ResultsMax, synced.NoteGroupRead = quickFiles, resultsMax, noteRead })

	synced.QuickFiles = 1 + s.random.IntN(3)
	synced.ResultsMax = 1 + s.random.IntN(4)
	synced.NoteGroupRead = func() { time.Sleep(700 * time.Millisecond) }
}
