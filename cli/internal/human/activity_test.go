package human

import (
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/share"
)

func TestActivityEscapesTheTextsOfStrangers(t *testing.T) {
	const hostile = "x\x1b[2J\u202e\r\n2026-01-01 00:00  delivered"
	item := share.ActivityItem{Name: hostile, Path: hostile}
	for action := range activityVerbs {
		a := share.Activity{Action: action, Outcome: share.OutcomeDone, Alias: hostile, Text: hostile, Count: 2,
			Items: []share.ActivityItem{item, item}, Changes: share.ActivityChanges{Paths: []share.Path{hostile}}}
		if got := Activity(a, true, share.Escape); strings.ContainsAny(got, "\x1b\u202e\r") || strings.Contains(got, "\n2026") || !strings.Contains(got, "\n    | 2026") {
			t.Errorf("%s: %q", action, got)
		}
	}
}
