package placing

import (
	"os"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
)

// If two times have monotonic readings, Go compares only those. After the clock was set back, old versions would get its time,
// and would expire at the next start.
func TestClockOfOldVersionsIsAWallClock(t *testing.T) {
	root, err := os.OpenRoot(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	var old catalog.OldVersions
	if err := (&Archive{Root: root, Old: &old}).Expire(time.Now(), 0, time.Hour); err != nil || old.Clock != old.Clock.Round(0) {
		t.Errorf("Expire = %v, and the clock is %v; want one without a monotonic reading", err, old.Clock)
	}
}
