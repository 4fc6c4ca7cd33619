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

func TestUploadKeepsSentAndReportedBytesApart(t *testing.T) {
	for sent, want := range map[int64]string{0: "none of its 100 B", 8: "a part, 8 B of 100 B"} {
		a := share.Activity{Action: share.ActivityUpload, Outcome: share.OutcomePartial, Petname: "bob", Size: 100, Bytes: sent, FromOthers: 92}
		want += "  to bob; it reports 92 B from other devices"
		if got := Activity(a, false, share.Escape); !strings.HasSuffix(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
