package synced

import (
	"os"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/placing"
)

// Measuring the old versions is followed by a pause that is measureFactor times as long, unless it took less than measureFree.
// A running total would miss the files that the user deletes there.
const (
	measureFactor = 200
	measureFree   = 5 * time.Millisecond
)

// tendOldVersions lets old versions give way if the disk is nearly full, and records their size in the status.
func (f *folder) tendOldVersions(root *os.Root) {
	start := time.Now()
	if start.Before(f.oldMeasureAt) {
		return
	}
	placing.LeaveRoom(&f.old, root)
	size := placing.MeasureOld(root)
	f.withLock(func() { f.status.OldSize = size })
	f.oldMeasureAt = start.Add(min(measureFactor*(time.Since(start)-measureFree), tidyEvery))
}
