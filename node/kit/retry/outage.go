package retry

import (
	"context"
	"iter"
	"time"
)

const (
	// outageMax is how long a command waits for a peer that has accepted a connection, and then does not respond.
	outageMax = 5 * time.Minute
	// outageNoticed is how long such a peer may be silent before the user is told.
	outageNoticed = 2 * time.Second
)

var outagePlan = Plan{Min: 50 * time.Millisecond, Max: 4 * time.Second}

// Outage is the patience of a command with a peer that has accepted a connection, and then does not respond.
type Outage struct {
	// Until is the time after which no attempt begins, if the user has set one. Zero: five minutes after the first attempt.
	Until time.Time
	// Waiting, if set, is called once when the outage has lasted a moment. Its argument is the rest of a sentence that begins
	// with the name of the peer.
	Waiting func(predicate string)
}

// Attempts yields attempts with growing pauses, until the patience is used up or ctx ends.
func (o Outage) Attempts(ctx context.Context) iter.Seq[*Attempt] {
	return func(yield func(*Attempt) bool) {
		began := time.Now()
		end, predicate := o.Limit(began)
		mustTell := o.Waiting != nil

		for a := range Attempts(ctx, outagePlan) {
			if !yield(a) || time.Until(end) < a.Pause {
				return
			}
			if mustTell && time.Since(began) >= outageNoticed && ctx.Err() == nil {
				mustTell = false
				o.Waiting(predicate)
			}
		}
	}
}

// Limit returns when the patience ends for an outage that has begun at the given time, and the argument for Waiting.
func (o Outage) Limit(began time.Time) (end time.Time, predicate string) {
	if o.Until.IsZero() {
		return began.Add(outageMax), "does not respond: waiting up to 5 minutes"
	}
	return o.Until, "does not respond: waiting until the timeout ends"
}
