package health

import (
	"slices"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/control/finding"
	"github.com/p2pshare/p2pshare/cli/internal/control/findingtest"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/report"
)

func TestOnlySharesThatShouldBeServedHaveProblems(t *testing.T) {
	var shares Shares
	add := func(sh share.Share, standing share.Standing) { shares.Add(sh, standing, finding.Cause{}) }
	for _, name := range []share.Name{"a", "b", "c", "d", "e"} {
		add(share.Share{Name: name, State: share.StateMissing}, share.StandingServed)
	}
	add(share.Share{Name: "intact", State: share.StateShared}, share.StandingServed)
	add(share.Share{Name: "edited", State: share.StateModified}, share.StandingPaused)
	add(share.Share{Name: "album", State: share.StateShared, ProblemCount: 2}, share.StandingNearby)
	add(share.Share{Name: "download", State: share.StateMissing, Download: true}, share.StandingServed)
	add(share.Share{Name: "pin", State: share.StateMissing, Owner: report.Owner{Kind: report.OwnerPin}}, share.StandingServed)
	add(share.Share{Name: "stopped", State: share.StateMissing}, share.StandingStopped)
	add(share.Share{Name: "held back", State: share.StateModified}, share.StandingHeldBack)
	shares.Add(share.Share{Name: "watched", State: share.StateMissing}, share.StandingServed, finding.Cause{Key: "watch.scanning", Text: "too many folders"})

	var messages []string
	var count int64
	for _, f := range shares.Findings() {
		findingtest.CheckKey(t, f)
		messages = append(messages, f.Message)
		count += finding.CountShareProblems(f)
	}
	want := []string{
		"too many folders",
		"5 shares are no longer at their paths: a, b, c, …",
		"1 share is not served, because it has changed: edited",
		"2 files are not shared as they are now, in album",
	}
	if !slices.Equal(messages, want) || count != 9 {
		t.Errorf("%d problems in %q, want 9 in %q", count, messages, want)
	}
}
