package cli

import (
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share"
)

// Times must be shown in the user's local time, regardless of the time zone in the API and on the disk.
func TestTimesAreLocal(t *testing.T) {
	zone := time.Local
	defer func() { time.Local = zone }()
	time.Local = time.FixedZone("far", 5*3600)
	at := time.Date(2026, 1, 2, 20, 30, 0, 0, time.UTC)
	for what, got := range map[string]string{
		"a candidate's first sight": candidateTable([]share.Candidate{{Name: "a", FirstSeen: at}}),
		"a backup":                  localTimeText(at.Format(time.RFC3339)),
	} {
		if !strings.Contains(got, "2026-01-03 01:30:00") {
			t.Errorf("%s: %q", what, got)
		}
	}
}
