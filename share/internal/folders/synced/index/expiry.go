package index

import "time"

const (
	// deletionsFor is how long the versions of deletions stay.
	deletionsFor = 90 * 24 * time.Hour
	// Of more than deletionsMax deletions, the oldest stay only for surplusFor. That is long enough for the devices that are online.
	deletionsMax = 100_000
	surplusFor   = 24 * time.Hour
)

// ForgetOldDeletions forgets the deletions that have expired.
func (x *Index) ForgetOldDeletions(now time.Time) {
	surplus := min(x.FindTimeOfDeletion(deletionsMax), now.Add(-surplusFor).UnixNano())
	x.ForgetDeletions(max(surplus, now.Add(-deletionsFor).UnixNano()))
}
