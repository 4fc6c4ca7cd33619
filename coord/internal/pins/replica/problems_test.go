package replica

import (
	"slices"
	"testing"

	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share/content"
)

func TestRefusalEndsWithMoreRoomOrWithThePlan(t *testing.T) {
	film, song := content.ID{1}, content.ID{2}
	ps := newProblems()
	for id, used := range map[content.ID]int64{film: 90, song: 80} {
		ps.setRefusal(id, refusal{isDiskFull: true, state: storeState{used: used, quota: 100}})
		ps.setProblem(id, report.ProblemRoom)
	}

	if got := ps.forgetRefusals(20); !slices.Equal(got, []content.ID{film}) || ps.Problem(film) != "" {
		t.Errorf("forgetRefusals = %v, and the problem is %q; want only the film, without a problem", got, ps.Problem(film))
	}

	x := report.Holding{Problem: ps.Problem(song)}
	ps.addRefusalTo(&x, song)
	if !x.DiskFull {
		t.Error("the refusal that has gained no room is not reported")
	}

	ps.forgetUnplanned(nil)
	if ps.HasProblem(report.ProblemRoom) || ps.findRefusal(song).isDiskFull {
		t.Error("a download that is not planned is still refused")
	}
}
