package pinning

import (
	"testing"

	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share/content"
)

func TestJudgeWayBack(t *testing.T) {
	now, before := content.ID{2}, content.ID{1}
	nas := []report.Peer{"nas"}
	current := report.Version{Binding: report.Binding{ID: now, Index: 2}, IsCurrent: true, Copies: nas}
	earlier := report.Binding{ID: before, Index: 1}
	history := []report.Binding{current.Binding, earlier}

	for name, c := range map[string]struct {
		others  []report.Version
		silent  []report.Peer
		history []report.Binding
		want    WayBack
	}{
		"an earlier version has a copy":      {[]report.Version{{Binding: earlier, Copies: nas}}, nas, history, GoBack},
		"the earlier version is damaged":     {[]report.Version{{Binding: earlier, Damaged: nas}}, nil, history, AwaitEarlier},
		"an offline member may have one":     {nil, nas, history, AwaitEarlier},
		"the earlier version was unpinned":   {[]report.Version{{Binding: earlier, Copies: nas, IsRemoved: true}}, nil, history, UnpinWholeName},
		"no member has the earlier version":  {nil, nil, history, UnpinWholeName},
		"the name has had only this content": {nil, nas, history[:1], UnpinWholeName},
	} {
		versions := report.Versions{List: append([]report.Version{current}, c.others...), Silent: c.silent}
		v, got := JudgeWayBack(versions, c.history)
		if got != c.want || (got == GoBack && v.ID != before) {
			t.Errorf("%s: step %d to %s, want step %d", name, got, v.ID.Short(), c.want)
		}
	}
}
