package access

import (
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/share/report"
)

func TestCommandsDecideHowFarAShareIsServed(t *testing.T) {
	t.Parallel()
	commands := map[string]Command{"runs": {IsRunning: true}, "ipfs": {IsRunning: true, MayGoFar: true}, "far": {ReachedFar: true}}
	for name, c := range map[string]struct {
		now      Situation
		commands string
		want     report.Standing
	}{
		"its add runs":                {Situation{}, "runs", report.StandingServed},
		"its add has ended":           {Situation{}, "far", report.StandingStopped},
		"one of two adds has ended":   {Situation{}, "ended runs", report.StandingServed},
		"resumed":                     {Situation{Resumes: true}, "ended", report.StandingNearby},
		"resumed, and was anywhere":   {Situation{Resumes: true}, "far", report.StandingServed},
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
