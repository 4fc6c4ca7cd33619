package synced

import (
	"errors"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/synced/index"
)

// Runs are never dropped, and each device passes on those that it has merged. So a device that could add any number of them could
// make the others refuse each other.
const (
	// runsBurst is the number of new runs that a device may report at once, and runEvery the time in which it earns one more.
	runsBurst = 10_000
	runEvery  = time.Minute
)

var errTooManyRuns = errors.New("it reports more restarts than a device can have had; remove it if this stays")

// admitRuns reports whether the device may report n new runs now. Its allowance grows beyond runsBurst while it is refused, so that
// no refusal is permanent. The caller holds mu.
func (d *device) admitRuns(n int, now time.Time) bool {
	if full := now.Add(-runsBurst * runEvery); d.runsPaid.Before(full) && d.refusal != errTooManyRuns {
		d.runsPaid = full
	}
	paid := d.runsPaid.Add(time.Duration(n) * runEvery)
	if paid.After(now) {
		return false
	}
	d.runsPaid = paid
	return true
}

// checkNewRuns returns errTooManyRuns if the stamps of an answer must not be merged with own. A device that joins takes all runs.
func (x *exchange) checkNewRuns(d *device, own, answer index.Known) error {
	added := 0
	for run := range answer {
		if own[run] == 0 {
			added++
		}
	}
	x.store.mu.Lock()
	defer x.store.mu.Unlock()
	if x.store.record.Joining || d.admitRuns(added, time.Now()) {
		return nil
	}
	return errTooManyRuns
}
