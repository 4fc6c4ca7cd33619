package index

import (
	"fmt"
	"testing"

	"github.com/p2pshare/p2pshare/share/content"
)

func TestModeAndTimeAreMergedSeparately(t *testing.T) {
	chmod := func(x *Index) { x.ChangeMode("a", 0o755) }
	hide := func(x *Index) { x.ChangeMode("a", 0o600) }
	touch := func(x *Index) { x.ChangeTime("a", 9) }
	edit := func(x *Index) {
		was := x.Get("a")
		x.Edit("a", Version{ID: content.ID{was.ID[0] + 1}, Was: was.ID, Mode: was.Mode, Time: was.Time + 1})
	}
	type changes = []func(*Index)
	for want, sides := range map[string][2]changes{
		"content 2, mode 755, time 2": {{chmod}, {edit}},
		"content 3, mode 755, time 3": {{chmod, touch}, {edit, edit}},
		"content 2, mode 700, time 2": {{chmod}, {edit, hide}},
		"content 2, mode 600, time 2": {{hide, touch}, {edit}},
		"content 1, mode 755, time 9": {{chmod}, {touch}},
	} {
		for order := range 4 {
			both := []*Index{New(1), New(2)}
			learn := func(i int) { both[i].Learn(both[1-i].NewsFor(both[i].Known, both[i].Digest)) }
			both[0].Enter("a", Version{ID: content.ID{1}, Mode: 0o644, Time: 1})
			learn(1)
			for i, side := range sides {
				for _, change := range side {
					change(both[i^order&1])
				}
			}
			learn(order / 2)
			learn(1 - order/2)
			for _, x := range both {
				v := x.Get("a")
				if got := fmt.Sprintf("content %d, mode %o, time %d", v.ID[0], v.Mode, v.Time); got != want || x.Len() != 1 {
					t.Errorf("order %d: %s in %d files, want %s in one", order, got, x.Len(), want)
				}
			}
		}
	}
}
