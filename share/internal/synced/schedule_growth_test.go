package synced

import (
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/shares/watch"
)

func TestNewFilesPostponeOnlyTheQuietScan(t *testing.T) {
	now := time.Now()
	var sc schedule
	sc.planWholeScan(now, true, true)
	sc.noteNewFiles(10_000)
	if sc.isWholeScanDue(now.Add(2 * quietScanMin)) {
		t.Errorf("a folder that has grown is scanned after %v, like an empty one", sc.scanAt.Sub(now))
	}
	sc.noteNewFiles(10_000_000)
	if !sc.isWholeScanDue(now.Add(watch.Interval)) {
		t.Errorf("it is scanned after %v, want at most %v", sc.scanAt.Sub(now), watch.Interval)
	}

	sc.scanAllSoon(now)
	sc.noteNewFiles(10_000)
	if !sc.isWholeScanDue(now.Add(retryMin)) {
		t.Errorf("a scan that was asked for comes after %v, want %v", sc.scanAt.Sub(now), retryMin)
	}
}
