package groups

import (
	"encoding/json"
	"testing"

	"github.com/p2pshare/p2pshare/coord/report"
)

func TestVerdictForAnswersOfEarlierDaemons(t *testing.T) {
	const complete, short = `"state":"ok","holders":["a"],"verified":3,"wanted":3`, `"state":"copying","holders":["a"],"verified":1,"wanted":3`
	for _, x := range []struct {
		fields string
		waited bool
		want   report.Reason
	}{
		{complete + `,"may_go":true`, false, report.ReasonSafe},
		{short + `,"may_go":true`, true, report.ReasonSafe},
		{complete, false, report.ReasonUnexplained},
		{short, true, report.ReasonUnexplained},
		{short, false, report.ReasonCopying},
		{complete + `,"edited":"/a"`, true, report.ReasonEdited},
		{complete + `,"in_place":true`, true, report.ReasonInPlace},
		{short + `,"only_here":true`, true, report.ReasonOnlyHere},
		{complete + `,"omitted":[".git"]`, true, report.ReasonLacksFiles},
		{complete + `,"left_out":1,"may_go":true`, true, report.ReasonLacksFiles},
		{complete + `,"sealed":{"ungranted":"12D3KooWFjzS6epMbrroYwsvcZKy4DqbKzmmDqBogU8h4D35tQuW"}`, true, report.ReasonUnrestorable},
		{complete + `,"expires":"2030-05-01T12:00:00Z"`, true, report.ReasonExpires},
		{`"state":"degraded","wanted":3`, false, report.ReasonNoHolder},
		{`"wanted":0`, false, report.ReasonCopying},
		{complete + `,"verdict":{"reason":"of a later version"}`, true, "of a later version"},
	} {
		var d Pinned
		if err := json.Unmarshal([]byte("{"+x.fields+"}"), &d); err != nil {
			t.Fatal(err)
		}
		if got := d.ReadVerdict(x.waited); got.Reason != x.want {
			t.Errorf("ReadVerdict(%t) of %s = %+v, want %s", x.waited, x.fields, got, x.want)
		}
	}
}
