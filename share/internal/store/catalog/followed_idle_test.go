package catalog

import (
	"testing"
	"time"
)

func TestWhenClockIsDue(t *testing.T) {
	now := time.Now()
	for _, c := range []struct {
		name           string
		storedLag, lag time.Duration
		want           bool
	}{
		{"idle", 11 * time.Hour, 0, false},
		{"idle for half a day", 12 * time.Hour, 0, true},
		{"catching up after a crash", 8 * time.Hour, 4 * time.Hour, true},
		{"standing still without its disk", 48 * time.Hour, 48 * time.Hour, false},
	} {
		stored := OldVersions{Clock: now.Add(-c.storedLag)}
		old := OldVersions{Clock: now.Add(-c.lag)}
		if got := old.IsClockDue(stored, now); got != c.want {
			t.Errorf("%s: IsClockDue = %v, want %v", c.name, got, c.want)
		}
	}
}
