package pinning

import (
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share/content"
)

func TestPinnedAgainIsKeptForLongerAndNotForLess(t *testing.T) {
	at := func(hours int64) time.Time {
		if hours == 0 {
			return time.Time{} // a pin that never expires
		}
		return time.UnixMilli(hours * 3600_000)
	}
	for _, x := range []struct {
		name               string
		replicas, expires  int64 // the existing pin
		ask, until         int64 // the request
		replace            bool
		replicas2, expire2 int64 // the resulting pin
	}{
		{"the same", 3, 5, 3, 5, false, 3, 5},
		{"no number of copies", 1, 0, 0, 0, false, 1, 0},
		{"more copies", 1, 0, 3, 0, false, 3, 0},
		{"fewer copies", 3, 0, 1, 0, false, 3, 0},
		{"fewer copies instead", 3, 0, 1, 0, true, 1, 0},
		{"one on every member", 3, 0, report.ReplicasAll, 0, false, report.ReplicasAll, 0},
		{"for longer", 3, 5, 0, 7, false, 3, 7},
		{"for good", 3, 5, 0, 0, false, 3, 0},
		{"a shorter time", 3, 5, 0, 2, false, 3, 5},
		{"no more for good", 3, 0, 0, 2, false, 3, 0},
		{"a shorter time instead", 3, 0, 0, 2, true, 3, 2},
	} {
		old := report.Pin{Replicas: int(x.replicas)}
		if x.expires != 0 {
			old.Expires = at(x.expires).UnixMilli()
		}
		o := PinOptions{Replicas: int(x.ask), Expires: at(x.until)}
		anew := adaptToOldPin(&o, old, x.replace)
		if o.Replicas != int(x.replicas2) || !o.Expires.Equal(at(x.expire2)) {
			t.Errorf("%s: %d copies until %v, want %d until %v", x.name, o.Replicas, o.Expires, x.replicas2, at(x.expire2))
		}
		if want := x.replicas != x.replicas2 || x.expires != x.expire2; anew != want {
			t.Errorf("%s: pinned anew %v, want %v", x.name, anew, want)
		}
	}
}

func TestPinIsRepeatedForANewPinner(t *testing.T) {
	film := content.ID{1}
	other := content.ID{2}
	ann := report.Binding{ID: film, By: "ann", Index: 7}
	for _, x := range []struct {
		name    string
		earlier []report.Binding // before that of Ann, newest first
		pinner  report.Peer
		want    bool
	}{
		{"the last pinner", nil, "ann", false},
		{"a new pinner", nil, "bob", true},
		{"an earlier pinner", []report.Binding{{ID: film, By: "bob"}}, "bob", false},
		{"one that has unpinned it", []report.Binding{{By: "bob"}, {ID: film, By: "bob"}}, "bob", true},
		{"before another content", []report.Binding{{ID: other, By: "ann"}, {ID: film, By: "bob"}}, "bob", true},
	} {
		old := Existing{Pin: report.Pin{Replicas: 3}, Binding: ann, History: append([]report.Binding{ann}, x.earlier...)}
		o, isNeeded := PinAgain(PinOptions{ID: film, Source: &report.Source{Peer: x.pinner}}, old, false, false)
		if isNeeded != x.want || o.Expect != 7 || o.Source != nil {
			t.Errorf("%s: PinAgain = %+v, %t; want %t, log index 7 and no new source", x.name, o, isNeeded, x.want)
		}
	}
}

func TestExplainExpiry(t *testing.T) {
	may := time.Date(2030, 5, 1, 12, 0, 0, 0, time.Local)
	for _, x := range []struct {
		old     report.Pin
		expires time.Time
		want    string // a part of the note; empty: there is none
	}{
		{report.Pin{Names: []string{"Film"}}, may, ""},
		{report.Pin{Names: []string{"movie"}}, time.Time{}, ""},
		{report.Pin{Names: []string{"film", "movie"}}, may, "as movie, permanently, so this name does not expire earlier"},
		{report.Pin{Expires: may.UnixMilli()}, time.Time{}, "as its ID, until 2030-05-01 12:00:00: that pin now also stays permanently"},
	} {
		got := ExplainExpiry(PinOptions{Name: "film", Expires: x.expires}, x.old)
		if !strings.Contains(got, x.want) || (got == "") != (x.want == "") {
			t.Errorf("ExplainExpiry beside %+v = %q, want %q", x.old, got, x.want)
		}
	}
}
