package groups

import (
	"encoding/json"
	"testing"

	"github.com/p2pshare/p2pshare/cli/control/internal/pinning"
)

func TestVerdictForAnswersOfEarlierDaemons(t *testing.T) {
	const complete, short = `"state":"ok","holders":["a"],"verified":3,"wanted":3`, `"state":"copying","holders":["a"],"verified":1,"wanted":3`
	for _, x := range []struct {
		fields string
		waited bool
		want   pinning.Reason
	}{
		{complete + `,"may_go":true`, false, pinning.Safe},
		{short + `,"may_go":true`, true, pinning.Safe},
		{complete, false, pinning.Unexplained},
		{short, true, pinning.Unexplained},
		{short, false, pinning.Copying},
		{complete + `,"edited":"/a"`, true, pinning.Edited},
		{complete + `,"in_place":true`, true, pinning.InPlace},
		{short + `,"only_here":true`, true, pinning.OnlyHere},
		{complete + `,"omitted":[".git"]`, true, pinning.LacksFiles},
		{complete + `,"left_out":1,"may_go":true`, true, pinning.LacksFiles},
		{complete + `,"sealed":{"ungranted":"12D3KooWFjzS6epMbrroYwsvcZKy4DqbKzmmDqBogU8h4D35tQuW"}`, true, pinning.Unrestorable},
		{complete + `,"expires":"2030-05-01T12:00:00Z"`, true, pinning.Expires},
		{`"state":"degraded","wanted":3`, false, pinning.NoHolder},
		{`"wanted":0`, false, pinning.Copying},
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
