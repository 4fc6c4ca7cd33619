package replica

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
)

func TestRetriesAreSpacedWhenManyFail(t *testing.T) {
	for _, x := range []struct {
		count, failing int
		first, last    time.Duration // range of the delays after all have failed this often at the same time
	}{
		{1, 1, time.Second, time.Second},
		{2, 1, 2 * time.Second, 2 * time.Second},
		{5, 1, 16 * time.Second, 16 * time.Second},
		{6, 1, 30 * time.Second, 30 * time.Second},
		{1000, 1, 30 * time.Second, 30 * time.Second},
		{1, 10_000, time.Second, time.Second}, // for a source that comes online shortly after
		{2, 10, 2 * time.Second, 10 * time.Second},
		{6, 10, 30 * time.Second, 30 * time.Second},
		{2, 10_000, 2 * time.Second, 10_000 * time.Second},
		{6, 10_000, 30 * time.Second, 10_000 * time.Second},
	} {
		list := retries{tries: map[content.ID]retryState{}}
		now := time.Unix(0, 0)
		for n := range x.count {
			now = now.Add(24 * time.Hour)
			for i := range x.failing {
				list.recordFailure(content.ID{byte(i), byte(i >> 8)}, now)
			}
			if n+1 < x.count {
				continue
			}
			first, last := list.tries[content.ID{}].after.Sub(now), time.Duration(0)
			for _, y := range list.tries {
				first, last = min(first, y.after.Sub(now)), max(last, y.after.Sub(now))
			}
			if first != x.first || last != x.last {
				t.Errorf("failed %d times, %d are tried again after %v to %v, want %v to %v", x.count, x.failing, first, last, x.first, x.last)
			}
		}
	}
}

func TestUntriedDownloadsStartFirst(t *testing.T) {
	now := time.Unix(1000, 0)
	after := func(seconds time.Duration) retryState {
		return retryState{count: 3, after: now.Add(seconds * time.Second)}
	}
	ids := make([]content.ID, 6)
	for i := range ids {
		ids[i] = content.Root([]byte(fmt.Sprint(i)))
	}
	list := retries{tries: map[content.ID]retryState{ids[0]: after(-1), ids[1]: after(1), ids[2]: after(-9), ids[4]: after(0)}}
	if got, want := list.listDueDownloads(ids, now), []content.ID{ids[3], ids[5], ids[2], ids[0], ids[4]}; !slices.Equal(got, want) {
		t.Errorf("listDueDownloads = %v, want %v", got, want)
	}
	list.recordSuccess(ids[3], now) // it never failed, so it says nothing about the others
	if got := len(list.listDueDownloads(ids[:3], now)); got != 2 {
		t.Errorf("%d are due, want 2", got)
	}
	list.recordSuccess(ids[0], now)
	if got, want := list.listDueDownloads(ids[1:3], now), []content.ID{ids[2], ids[1]}; !slices.Equal(got, want) {
		t.Errorf("due after a success = %v, want %v", got, want)
	}
}

func TestRetrySlotsOfUnpinnedContentAreReused(t *testing.T) {
	list := retries{tries: map[content.ID]retryState{}}
	now := time.Unix(0, 0)
	for n := range 2000 {
		list.recordFailure(content.ID{byte(n % 1000), byte(n % 1000 >> 8)}, now)
	}
	clear(list.tries)
	list.recordFailure(content.ID{}, now)
	list.recordFailure(content.ID{}, now)
	if pause := list.tries[content.ID{}].after.Sub(now); pause != 2*time.Second {
		t.Errorf("the only one that fails waits %v, want 2 s", pause)
	}
}
