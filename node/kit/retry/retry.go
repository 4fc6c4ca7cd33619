// Package retry repeats attempts that depend on other machines or processes, with growing pauses.
//
//	for range retry.Attempts(ctx, retry.Plan{Min: time.Second, Max: time.Minute}, n.Moved) {
//		if err = dial(ctx); err == nil {
//			break
//		}
//	}
package retry

import (
	"context"
	"iter"
	"math/rand/v2"
	"slices"
	"time"
)

// Plan describes the pauses between attempts. The first is Min, and each further one is twice as long, up to Max.
type Plan struct {
	Min, Max time.Duration // without Max, all pauses are Min
	Tries    int           // maximum number of attempts; 0: any number
	// Jitter shortens each pause by up to a half at random, so that peers that have lost the same peer do not all dial it
	// again at the same time.
	Jitter bool
}

// Attempt is one turn of the loop. The body of the loop may change the pauses.
type Attempt struct {
	Number int           // 1 for the first attempt
	Pause  time.Duration // after this attempt
	Next   time.Duration // after the next attempt
}

// Attempts yields the first attempt at once, and each further one after a pause, until ctx ends. restarts has at most
// three functions. Before each attempt, Attempts gets a channel from each of them. When one of these channels is
// closed, the pause ends, and the pauses begin again with plan.Min.
func Attempts(ctx context.Context, plan Plan, restarts ...func() <-chan struct{}) iter.Seq[*Attempt] {
	return func(yield func(*Attempt) bool) {
		for a := (Attempt{Next: plan.Min}); ; {
			a = Attempt{a.Number + 1, a.Next, max(plan.Min, min(2*a.Next, plan.Max))}
			var restart [3]<-chan struct{}
			for i, next := range restarts {
				restart[i] = next()
			}
			if !yield(&a) || a.Number == plan.Tries {
				return
			}
			if plan.Jitter {
				a.Pause = a.Pause/2 + rand.N(a.Pause/2+1)
			}
			select {
			case <-time.After(a.Pause):
			case <-restart[0]:
			case <-restart[1]:
			case <-restart[2]:
			case <-ctx.Done():
			}
			if ctx.Err() != nil {
				return
			}
			if slices.ContainsFunc(restart[:], isClosed) {
				a.Next = plan.Min
			}
		}
	}
}

// OnChange yields at once, and again after each change, until ctx ends. The function changed returns a channel that is
// closed at the next change. It is called before each turn of the loop, so that a change during the turn is not missed.
func OnChange(ctx context.Context, changed func() <-chan struct{}) func(yield func() bool) {
	return func(yield func() bool) {
		for next := changed(); yield(); next = changed() {
			select {
			case <-next:
			case <-ctx.Done():
				return
			}
		}
	}
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
