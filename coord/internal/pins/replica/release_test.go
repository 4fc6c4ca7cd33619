package replica

import (
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// A member that was off finds out how long ago a content was unpinned, but does not trust the clocks completely.
func TestTimeOfUnpinIsKnownAfterStart(t *testing.T) {
	film := content.ID{1}
	view := newTestView(t, film, content.ID{})
	c, _ := newTestConfig(t, share.Held{ID: film})
	r := &Replicator{Config: c, judge: newTestJudge(t, c)}
	logged := r.judge.judgeUnpinned(view, r.judge.fillShelf(view, []content.ID{film}), noon)[film].endedAt
	for _, x := range []struct{ after, want time.Duration }{
		{3 * time.Hour, 3 * time.Hour}, {240 * time.Hour, RegretFor - regretLeast}, {-time.Hour, 0},
	} {
		now := noon.Add(x.after)
		if ago := now.Sub(r.estimateUnpinTime(logged, now)); ago != x.want {
			t.Errorf("%v after the unpin, it counts as %v ago, want %v", x.after, ago, x.want)
		}
	}
	r.hasJudged.Store(true)
	if now := noon.Add(time.Hour); !r.estimateUnpinTime(logged, now).Equal(now) {
		t.Error("a content that was just unpinned counts as unpinned earlier")
	}
}
