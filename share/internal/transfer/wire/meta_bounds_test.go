package wire

import (
	"encoding/json"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/share/report"
)

func TestBoundsCrossTheWire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		inAnHour := time.Now().Add(time.Hour).UTC()
		for text, scope := range map[string]report.Scope{
			`{}`: {},
			`{"lan_only":true,"area":"here","asker":"10.0.0.7","extensible":true}`: {Bounds: report.Bounds{Area: report.AreaAround(netip.MustParseAddr("10.0.0.7"))}},
			`{"lan_only":true,"area":"elsewhere"}`:                                 {LANOnly: true, Bounds: report.Bounds{Area: report.AreaElsewhere}},
			`{"ends_in":3600}`:                                                     {Bounds: report.Bounds{Until: inAnHour}},
		} {
			sent := ScopeOf(&scope, "")
			if data, _ := json.Marshal(sent); string(data) != text {
				t.Errorf("%+v is sent as %s, want %s", scope, data, text)
			}
			if got, err := sent.Parse(); err != nil || *got != scope {
				t.Errorf("%s is parsed as %+v, %v, want %+v", text, got, err, scope)
			}
		}
		odd, _ := (&Scope{Area: "router=aa", EndsIn: -1 << 62}).Parse()
		if odd.Bounds.Area != report.AreaElsewhere || !odd.Bounds.Until.Equal(time.Now()) {
			t.Errorf("a stranger's odd values give the bounds %+v", odd.Bounds)
		}
	})
}
