package groups

import (
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/coord"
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
		{"one on every member", 3, 0, coord.ReplicasAll, 0, false, coord.ReplicasAll, 0},
		{"for longer", 3, 5, 0, 7, false, 3, 7},
		{"for good", 3, 5, 0, 0, false, 3, 0},
		{"a shorter time", 3, 5, 0, 2, false, 3, 5},
		{"no more for good", 3, 0, 0, 2, false, 3, 0},
		{"a shorter time instead", 3, 0, 0, 2, true, 3, 2},
	} {
		old := coord.Pin{Replicas: int(x.replicas)}
		if x.expires != 0 {
			old.Expires = at(x.expires).UnixMilli()
		}
		o := coord.PinOptions{Replicas: int(x.ask), Expires: at(x.until)}
		anew := adaptToOldPin(&o, old, x.replace)
		if o.Replicas != int(x.replicas2) || !o.Expires.Equal(at(x.expire2)) {
			t.Errorf("%s: %d copies until %v, want %d until %v", x.name, o.Replicas, o.Expires, x.replicas2, at(x.expire2))
		}
		if want := x.replicas != x.replicas2 || x.expires != x.expire2; anew != want {
			t.Errorf("%s: pinned anew %v, want %v", x.name, anew, want)
		}
	}
}
