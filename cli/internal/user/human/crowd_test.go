package human

import (
	"testing"

	"github.com/p2pshare/p2pshare/share"
)

func TestCrowdLine(t *testing.T) {
	for want, c := range map[string]share.Crowd{
		"a: 3 of 12 have it; together they have everything, so you can leave": {Have: 3, Downloading: 9, Slowest: 40, CanLeave: true},
		"a: 1 of 12 has it, 2 unknown; 9 downloading, the slowest at 40 %":    {Have: 1, Unknown: 2, Downloading: 9, Slowest: 40},
		"a: 12 of 12 have it": {Have: 12},
	} {
		c.Name = "a"
		c.Size = 100
		c.Devices = 12
		if got := Crowd(c); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestLongNameDoesNotHideThatTheUserCanLeave(t *testing.T) {
	c := share.Crowd{Name: "a very long name of a lecture.mp4", Devices: 12, Have: 3, Downloading: 9, CanLeave: true}
	got := FitCrowd(c, 79)
	if want := ": " + countCrowd(c); Width(got) != 79 || got[len(got)-len(want):] != want {
		t.Errorf("got %q", got)
	}
	if got := FitCrowd(c, 39); got != "3 of 12 have it; you can leave" {
		t.Errorf("a narrow terminal gets %q", got)
	}
}
