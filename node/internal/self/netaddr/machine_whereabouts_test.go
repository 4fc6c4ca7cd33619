package netaddr

import (
	"net/netip"
	"slices"
	"testing"
	"time"
)

func TestAMachineHasMovedWhenItsAddressesChangeOrItSlept(t *testing.T) {
	start := time.Now()
	home := netip.MustParseAddr("192.168.1.5")
	away := netip.MustParseAddr("10.9.0.77")
	cable := netip.MustParseAddr("2001:db8::7")
	// Setting the clock only changes the reading of the wall clock.
	set := func(d time.Duration) time.Time { return start.Add(LookEvery).Round(0).Add(d) }
	for name, row := range map[string]struct {
		before, after []netip.Addr
		at            time.Time
		want          Move
	}{
		"nothing":                     {[]netip.Addr{home}, []netip.Addr{home}, start.Add(LookEvery), Move{}},
		"a late tick":                 {[]netip.Addr{home}, []netip.Addr{home}, start.Add(2 * LookEvery), Move{}},
		"another network":             {[]netip.Addr{home}, []netip.Addr{away}, start.Add(LookEvery), Move{Gone: []netip.Addr{home}, Come: []netip.Addr{away}}},
		"a cable beside the Wi-Fi":    {[]netip.Addr{home}, []netip.Addr{home, cable}, start.Add(LookEvery), Move{Come: []netip.Addr{cable}}},
		"no network":                  {[]netip.Addr{home}, nil, start.Add(LookEvery), Move{Gone: []netip.Addr{home}}},
		"asleep":                      {[]netip.Addr{home}, []netip.Addr{home}, start.Add(time.Minute), Move{Slept: true}},
		"the wall clock alone ran on": {[]netip.Addr{home}, []netip.Addr{home}, set(time.Hour), Move{Slept: true}},
		"the clock was put back":      {[]netip.Addr{home}, []netip.Addr{home}, set(-time.Hour), Move{}},
	} {
		got := Snapshot{row.at, row.after}.Since(Snapshot{start, row.before})
		if !slices.Equal(got.Gone, row.want.Gone) || !slices.Equal(got.Come, row.want.Come) || got.Slept != row.want.Slept {
			t.Errorf("%s: %+v, want %+v", name, got, row.want)
		}
		if got.Any() != row.want.Any() {
			t.Errorf("%s: it has moved: %t", name, got.Any())
		}
	}
}
