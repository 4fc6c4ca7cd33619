package pinning

import (
	"slices"
	"testing"

	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share"
)

func TestJudgeDuty(t *testing.T) {
	fails := holdings{"b": {Problem: "no_source"}}
	for _, x := range []struct {
		name      string
		pin       report.Pin
		holdings  holdings
		isAdopted bool
		want      Duty
	}{
		{"copying", newPin("ab", "", ""), holdings{"b": {Fetching: true}}, false, Watch},
		{"no room", newPin("ab", "", ""), holdings{"b": {Problem: "no_room"}}, false, Watch},
		{"a member fails", newPin("ab", "", ""), fails, false, CheckFiles},
		{"another device has it", newPin("abc", "c", ""), fails, false, LetGo},
		{"this device has stored it", newPin("ab", "a", ""), fails, false, LetGo},
		{"this device has only the user's files", newPin("ab", "a", ""), fails, true, CheckFiles},
		{"no other member is planned", newPin("a", "a", "members"), nil, true, LetGo},
	} {
		if got := JudgeDuty(x.pin, x.holdings, "a", x.isAdopted); got != x.want {
			t.Errorf("%s: JudgeDuty = %s, want %s", x.name, got, x.want)
		}
	}
}

func TestOnlyAFileThatChangesAgainIsLeftOut(t *testing.T) {
	want := []share.Path{"db/a [1]*.log"}
	r := Renewals{}.After([]share.Path{"thesis", want[0]}).After(want)
	for _, r := range []Renewals{r, ResumeRenewals(want)} {
		if got := r.ListRestless(); !slices.Equal(got, want) || r.IsHopeless() {
			t.Errorf("ListRestless = %q, want %q", got, want)
		}
	}
}

func TestRenewalsEnd(t *testing.T) {
	for changed, want := range map[share.Path]int{"": renewalsMax, "in/a/folder": renewalsMax} {
		var r Renewals
		for range want - 1 {
			r = r.After([]share.Path{changed})
		}
		if r.IsHopeless() || !r.After([]share.Path{changed}).IsHopeless() {
			t.Errorf("the renewals for %q do not end after %d", changed, want)
		}
	}
}
