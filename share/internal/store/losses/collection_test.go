package losses

import (
	"fmt"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share/names"
)

func TestOnlySettledFilesCountInAWorkingFolder(t *testing.T) {
	const day = 24 * time.Hour
	now := time.Unix(2e9, 0)
	for name, c := range map[string]struct {
		age, sinceEarlier   time.Duration
		lost, earlier, left int64
		want                bool
	}{
		"recent files":        {age: 29 * day, lost: 50},
		"settled files":       {age: 30 * day, lost: 5, left: 4, want: true},
		"a few":               {age: 30 * day, lost: 4},
		"half of them":        {age: 30 * day, lost: 5, left: 5},
		"in two steps":        {age: 30 * day, lost: 1, earlier: 4, want: true},
		"on two days":         {age: 30 * day, lost: 1, earlier: 4, sinceEarlier: day},
		"the clock was ahead": {age: -400 * day, lost: 5, want: true},
	} {
		g := Guard{MostFor: time.Hour}
		doubts := Doubts{"directory": false}
		for range c.earlier {
			g.NoteSettledLoss(now.Add(-c.sinceEarlier))
		}
		for i := range c.lost {
			doubts[names.Path(fmt.Sprint(i))] = true
		}
		settled := SelectSettled(doubts, func(names.Path) Arrival { return Arrival(now.Add(-c.age).Unix()) }, now)
		if got := g.TakesMostSettled(settled, func() int64 { return c.left }, now); got != c.want {
			t.Errorf("%s: TakesMostSettled = %t, want %t", name, got, c.want)
		}
	}
}
