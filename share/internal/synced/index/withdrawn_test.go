package index

import (
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
)

func TestStandInLosesAgainstTheWithdrawnContentAndItsEdit(t *testing.T) {
	first, second, third := content.ID{1}, content.ID{2}, content.ID{3}
	standIn := Version{ID: first, Was: second, Size: 1, Time: 9, GivenUp: true, Withheld: true}
	for _, later := range []Version{{ID: second, Size: 1}, {ID: third, Was: second, Size: 1}} {
		for _, pair := range [][2]Version{{standIn, later}, {later, standIn}} {
			here, there := New(1), New(2)
			here.Enter("plan", pair[0])
			there.Enter("plan", pair[1])

			here.Learn(there.NewsFor(here.Known, here.Digest))
			if got := here.Get("plan"); got.ID != later.ID || len(here.Copies()) > 0 {
				t.Errorf("the index has %+v and the copies %q, want only %v", got, here.Copies(), later.ID)
			}
		}
	}
}

func TestWithdrawnFileExpiresWhenAllDevicesKnowIt(t *testing.T) {
	x := New(1)
	now := time.Now()
	x.Enter("diary", Version{Was: content.ID{1}, Time: now.UnixNano(), GivenUp: true, Withheld: true})
	for _, c := range []struct {
		later   time.Duration
		isKnown bool
		left    int
	}{{time.Hour, true, 1}, {2 * deletionsFor, false, 1}, {2 * deletionsFor, true, 0}} {
		x.ForgetOldDeletions(now.Add(c.later), func(Stamp) bool { return c.isKnown })
		if x.Len() != c.left {
			t.Errorf("%+v: %d versions are left", c, x.Len())
		}
	}
}
