package access

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/report"
)

func TestCommandsDecideHowFarAShareIsServed(t *testing.T) {
	t.Parallel()
	commands := map[string]Command{"runs": {IsRunning: true}, "ipfs": {IsRunning: true, MayGoFar: true}, "far": {ReachedFar: true},
		"kept": {IsKept: true}, "kept-far": {IsKept: true, ReachedFar: true}}
	for name, c := range map[string]struct {
		now      Situation
		commands string
		want     report.Standing
	}{
		"its add runs":                {Situation{}, "runs", report.StandingServed},
		"its add has ended":           {Situation{}, "far", report.StandingStopped},
		"one of two adds has ended":   {Situation{}, "ended runs", report.StandingServed},
		"resumed":                     {Situation{Resumes: true}, "kept", report.StandingNearby},
		"kept, but without a daemon":  {Situation{}, "kept", report.StandingStopped},
		"a daemon after Ctrl-C":       {Situation{Resumes: true}, "far", report.StandingStopped},
		"resumed, and was anywhere":   {Situation{Resumes: true}, "kept-far", report.StandingServed},
		"another command joined IPFS": {Situation{GoesFar: true}, "runs", report.StandingNearby},
		"its own command joined IPFS": {Situation{GoesFar: true}, "ipfs", report.StandingServed},
		"from an earlier version":     {Situation{GoesFar: true}, "", report.StandingServed},
	} {
		c.now.Commands = commands
		if got := c.now.Judge(report.Share{Term: report.Term{Commands: strings.Fields(c.commands)}}); got != c.want {
			t.Errorf("%s: the share is %s, want %s", name, got, c.want)
		}
	}
}

func TestSeedingIgnoresAPauseButNotTheArea(t *testing.T) {
	t.Parallel()
	lan := node.LocalNetwork{Router: "aa", Subnets: []netip.Prefix{netip.MustParsePrefix("10.0.0.0/24")}}
	now := Situation{IsPaused: true, Networks: []node.LocalNetwork{lan}, PassedOn: map[string][]string{"file": {"get"}}}
	for _, r := range []catalog.Record{recordOfScope(forAll), {Share: report.Share{Path: "file"}}} {
		unlimited := now.JudgeRecord(r)
		r.Area = report.AreaElsewhere
		if outside := now.JudgeRecord(r); unlimited != report.StandingServed || outside != report.StandingResting {
			t.Errorf("stage %q: the download is %s without an area, and %s outside its area", r.Stage, unlimited, outside)
		}
	}
}

func TestAddingAgainKeepsWhatEarlierScreensPromise(t *testing.T) {
	t.Parallel()
	now := Situation{Commands: map[string]Command{"runs": {IsRunning: true}, "far": {ReachedFar: true}, "kept": {IsKept: true}}}
	for earlier, want := range map[string]string{"runs far": "new runs", "far": "new", "kept": "new kept", "": ""} {
		r := catalog.Record{Own: true, Share: report.Share{Term: report.Term{Commands: strings.Fields(earlier)}}}
		if got := now.ContinueTerm(r, report.Term{Commands: []string{"new"}}); strings.Join(got.Commands, " ") != want {
			t.Errorf("after %q, the commands are %q, want %q", earlier, got.Commands, want)
		}
	}

	if got := now.ContinueTerm(catalog.Record{}, report.Term{Commands: []string{"new"}}); len(got.Commands) != 1 {
		t.Errorf("a new share or a download has the commands %q, want new", got.Commands)
	}
}
