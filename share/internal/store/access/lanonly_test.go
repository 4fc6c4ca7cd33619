package access

import (
	"testing"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/report"
)

func TestLANOnlyShareStaysInItsSubnet(t *testing.T) {
	t.Parallel()
	const served, nearby, suspended = report.StandingServed, report.StandingNearby, report.StandingResting
	noGateway := node.LocalNetwork{Subnets: subnets("10.3.0.0/24"), IsDirect: true}
	homeWithoutGateway := node.LocalNetwork{Subnets: home.Subnets, IsDirect: true}

	for name, c := range map[string]struct {
		networks string
		now      Situation
		want     report.Standing
	}{
		"another subnet without a gateway": {homeLabel, on(noGateway), suspended},
		"a cable":                          {homeLabel, on(cable), suspended},
		"a cable at home":                  {homeLabel, on(home, cable), nearby},
		"from one cable to another":        {labelOf(cable), on(noGateway), suspended},
		"added without a gateway":          {labelOf(noGateway), on(noGateway), served},
		"the router is off":                {homeLabel, on(routerOff), served},
		"the gateway is gone":              {homeLabel, on(homeWithoutGateway), served},
		"a container's new bridge":         {"subnet=172.18.0.0/16", on(bridge), served},
		"0.3.0: at home":                   {"router=aa", on(home), served},
		"0.3.0: the router is off":         {"router=aa", on(routerOff), served},
		"0.3.0: without a gateway":         {"router=aa", on(noGateway), suspended},
	} {
		r := stored(c.networks, "")
		r.Scope.LANOnly = true
		if c.now.JudgeRecord(r) != c.want || c.now.Judge(r.Share) != c.want {
			t.Errorf("%s: JudgeRecord = %s, Judge = %s, want %s", name, c.now.JudgeRecord(r), c.now.Judge(r.Share), c.want)
		}
		if c.now.IsSuspended(r) != (c.want == suspended) || c.now.AwaitsAnswer(r, report.ExtendHere) != (c.want != served) {
			t.Errorf("%s: IsSuspended = %v, AwaitsAnswer = %v", name, c.now.IsSuspended(r), c.now.AwaitsAnswer(r, report.ExtendHere))
		}

		r.Area = c.now.Extend(r.Area, report.ExtendHere)
		if got := c.now.JudgeRecord(r); got != served {
			t.Errorf("%s: after a yes, the share is %s", name, got)
		}
	}
}
