package replica

import (
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share/content"
)

func TestRefusedDownloadIsRetriedWithMoreRoom(t *testing.T) {
	film := content.ID{1}
	view := newTestView(t, film)
	c, store := newTestConfig(t)
	store.quota = 39

	problems := newProblems()
	room := openRoom(c, newLabels(c), nil, nil)
	fe := newFetcher(c, problems, &Volunteer{}, room, func() bool { return false }, newSignal())
	fe.isCatchingUp = func() bool { return false }
	now := time.Now()
	download := func() {
		fe.retryWithMoreRoom()
		fe.queueDueDownloads([]content.ID{film}, now)
		fe.startFetches(t.Context(), view)
		fe.awaitFetches(view)
	}

	download()
	if got := problems.Problem(film); got != report.ProblemRoom {
		t.Errorf("the problem is %q, want %q", got, report.ProblemRoom)
	}
	fe.queueDueDownloads([]content.ID{film}, now)
	if fe.hasQueue() {
		t.Error("a failed download is retried at once")
	}

	store.quota++
	download()
	if !c.Copies.Has(film) || problems.Problem(film) != "" {
		t.Errorf("the problem is %q with enough room, want a replica", problems.Problem(film))
	}
	if fe.isDownloading(film) || c.Copies.isFetching() {
		t.Error("the finished download keeps its slot")
	}
}
