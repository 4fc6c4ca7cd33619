package index

import "time"

const (
	// deletionsFor is how long the versions of deletions stay.
	deletionsFor = 90 * 24 * time.Hour
	// Of more than deletionsMax deletions, the oldest stay only for surplusFor. That is long enough for the devices that are online.
	deletionsMax = 100_000
	surplusFor   = 24 * time.Hour
)

// ForgetOldDeletions forgets the deletions that have expired. A withdrawn file also waits until all devices know its stamp, because a
// device that has the file would otherwise delete it.
func (x *Index) ForgetOldDeletions(now time.Time, isKnownToAll func(Stamp) bool) {
	surplus := min(x.FindTimeOfDeletion(deletionsMax), now.Add(-surplusFor).UnixNano())
	before := max(surplus, now.Add(-deletionsFor).UnixNano())
	x.ForgetDeletions(before)

	for p, v := range x.All() {
		isExpired := v.IsWithdrawn() && v.ID.IsZero() && v.Lacks.IsZero() && v.Time < before
		if isExpired && isKnownToAll(v.Stamp) {
			x.forgetVersion(p, v)
		}
	}
}
