package coord

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestMemberWithoutItsGroupDeniesNoName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3)
		id := w.createGroup(3)[0].ID()
		w.pinAt(0, id, "film", 3)
		w.peers[0].crash(t)
		w.peers[1].crash(t)
		time.Sleep(5 * time.Second)
		for _, group := range []string{"", "office"} {
			if found, err := w.peers[2].Resolve(t.Context(), group, "nfilm"); err != nil || len(found) != 1 {
				t.Errorf("a known name in %q = %v, %v", group, found, err)
			}
			if _, err := w.peers[2].Resolve(t.Context(), group, "other"); !Unavailable(err) {
				t.Errorf("an unknown name in %q: %v, want that the group is unavailable", group, err)
			}
		}
	})
}
