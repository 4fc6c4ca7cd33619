package index

import (
	"fmt"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share/names"
)

func TestDeletionsAreLimitedByAgeAndNumber(t *testing.T) {
	x := New(1)
	now := time.Now()
	for i := range deletionsMax + 10 {
		x.Enter(names.Path(fmt.Sprint(i)), Version{Time: now.UnixNano() + int64(i)})
	}
	for _, c := range []struct {
		later time.Duration
		left  int
	}{{time.Hour, deletionsMax + 10}, {2 * surplusFor, deletionsMax}, {2 * deletionsFor, 0}} {
		x.ForgetOldDeletions(now.Add(c.later), func(Stamp) bool { return true })
		if x.Len() != c.left || (c.left == deletionsMax && x.Get("9") != (Version{})) {
			t.Errorf("after %v, %d deletions are left, want the newest %d", c.later, x.Len(), c.left)
		}
	}
}
