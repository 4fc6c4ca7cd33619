package replica

import (
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
)

const (
	fetchRetry = time.Second // delay of the next attempt after the first failure
	// fetchRetryMax is the longest delay before a retry. Each failure doubles the delay up to this limit. The
	// limit is low, because a repair may wait this long after its source has come back online.
	fetchRetryMax = 30 * time.Second
	// retrySpacing is the minimum time between two retries, for all content together. It applies from the
	// third attempt on. So a member is not busy with content that is not available, even if there is a lot of
	// it.
	retrySpacing = time.Second
	// retriesHastened is how many waiting downloads are retried at once after another download succeeds,
	// because the source of that download may also have their content. With two retries after each success,
	// all download slots are soon in use, and a retry that fails does not end the series.
	retriesHastened = 2
)

// retries has the content whose last download failed.
type retries struct {
	tries map[content.ID]retryState
	// lastSlot is the latest reserved retry time. The retry times of different content are retrySpacing
	// apart.
	lastSlot time.Time
}

// retryState records how many downloads of some content have failed in a row, and the earliest time of the next
// attempt.
type retryState struct {
	count int
	after time.Time
}

// listDueDownloads returns the missing content that can be downloaded now. New content comes first, followed by the
// content that has waited longest. So unavailable content does not block anything else.
func (t *retries) listDueDownloads(missing []content.ID, now time.Time) []content.ID {
	var list, again []content.ID
	for _, id := range missing {
		if x, failed := t.tries[id]; !failed {
			list = append(list, id)
		} else if !now.Before(x.after) {
			again = append(again, id)
		}
	}

	slices.SortStableFunc(again, func(a, b content.ID) int { return t.tries[a].after.Compare(t.tries[b].after) })
	return append(list, again...)
}

// recordFailure records that a download of id has failed, and schedules the next attempt. After the first failure,
// this attempt is one second later. Attempts after further failures are at least retrySpacing apart, even for
// different content.
func (t *retries) recordFailure(id content.ID, now time.Time) {
	x := t.tries[id]
	pause := min(fetchRetry<<min(x.count, 10), fetchRetryMax)
	x.count++
	x.after = now.Add(pause)
	t.tries[id] = x
	if x.count == 1 {
		return
	}

	t.lastSlot = laterTime(t.lastSlot, now).Add(retrySpacing)
	if last := now.Add(time.Duration(len(t.tries)) * retrySpacing); t.lastSlot.After(last) {
		t.lastSlot = last // limit the delay, because some of the reserved times are for content that is no longer needed
	}
	x.after = laterTime(x.after, t.lastSlot)
	t.tries[id] = x
}

func laterTime(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// recordSuccess forgets the failed attempts for content that is now downloaded. If attempts had failed, some
// other failed downloads are retried now, because their source may also be online again.
func (t *retries) recordSuccess(id content.ID, now time.Time) {
	if _, failed := t.tries[id]; !failed {
		return
	}
	delete(t.tries, id)

	for range retriesHastened {
		next, found := content.ID{}, false
		for id, x := range t.tries {
			if x.after.After(now) && (!found || x.after.Before(t.tries[next].after)) {
				next, found = id, true
			}
		}
		if !found {
			return
		}

		x := t.tries[next]
		x.after = now
		t.tries[next] = x
	}
}
