package grouping

import (
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/control/groups"
)

func TestPlanEndsWithWhatStopsTheChange(t *testing.T) {
	all := groups.PlanQuorum{Voters: 2, VotersUp: 2}
	half := groups.PlanQuorum{Voters: 2, VotersUp: 1}
	for want, plan := range map[string]groups.PlanDone{
		"this needs --force":                {Before: all, Unsafe: "risky"},
		"p2pshare group grant DEVICE admin": {Before: all, Unsafe: "no admin", LeavesNoAdmin: true},
		"half of its voters are online":     {Before: half},
	} {
		con, out, _ := newTestConsole()
		printPlan(con, &plan)
		con.Out.Flush()
		if !strings.HasSuffix(out.String(), want+"\n") {
			t.Errorf("the plan does not end with %q:\n%s", want, out)
		}
	}
}
