package replica

import (
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// noDownloads stands for a Fetcher that has nothing to do.
type noDownloads struct{ downloads }

func (noDownloads) hasQueue() bool                { return false }
func (noDownloads) isDownloading(content.ID) bool { return false }

func newTestReleaser(t *testing.T, c Config) *Releaser {
	t.Helper()
	judge := newTestJudge(t, c)
	room := openRoom(c, judge.labels, newRemover(c, judge.prover.forgetProof), nil)
	return newReleaser(c, judge, room, noDownloads{})
}

func TestUnpinnedReplicaGoesAfterADayIfTheMemberIsUpToDate(t *testing.T) {
	film := content.ID{1}
	view := newTestView(t, film, content.ID{})
	c, _ := newTestConfig(t, share.Held{ID: film, Bytes: 40})
	r := newTestReleaser(t, c)

	for _, step := range []struct {
		after      time.Duration
		isUpToDate bool
		stays      bool
	}{
		{0, true, true},
		{RegretFor - time.Minute, true, true},
		{RegretFor, false, true},
		{RegretFor, true, false},
	} {
		r.isUpToDate = func() bool { return step.isUpToDate }
		r.deleteUnneededReplicas(t.Context(), view, []content.ID{film}, noon.Add(step.after))
		if got := c.Copies.Has(film); got != step.stays {
			t.Errorf("after %v (up to date: %t), Has = %t, want %t", step.after, step.isUpToDate, got, step.stays)
		}
	}
}

// A member that was off finds out how long ago a content was unpinned, but does not trust the clocks completely.
func TestTimeOfUnpinIsKnownAfterStart(t *testing.T) {
	film := content.ID{1}
	view := newTestView(t, film, content.ID{})
	c, _ := newTestConfig(t, share.Held{ID: film})
	r := newTestReleaser(t, c)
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
