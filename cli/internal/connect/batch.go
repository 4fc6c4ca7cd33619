package connect

import (
	"context"

	"golang.org/x/sync/errgroup"
)

// Commands with many arguments, such as rm *.txt, send several requests at once, because the peer then writes
// the changes to the disk together. Results are still printed in the order of the arguments.

const (
	requestsMax = 256  // concurrent requests
	BatchMax    = 1000 // requests in one call of RunConcurrently, which keeps their results in memory
)

// RunConcurrently runs all requests, several at a time, and calls handle with each outcome in the order of the
// requests. It stops at the first error of handle, and returns the number of outcomes that handle accepted.
func RunConcurrently[R, T any](ctx context.Context, requests []R, do func(context.Context, R) (T, error), handle func(R, T, error) error) (handled int, _ error) {
	ctx, cancel := context.WithCancel(ctx)
	outcomes := make([]struct {
		result T
		err    error
		done   chan struct{} // closed when the request has ended
	}, len(requests))
	for i := range outcomes {
		outcomes[i].done = make(chan struct{})
	}
	var g errgroup.Group
	g.SetLimit(requestsMax + 1) // the first goroutine starts the others
	g.Go(func() error {
		for i, r := range requests {
			g.Go(func() error {
				o := &outcomes[i]
				defer close(o.done)
				o.err = ctx.Err()
				if o.err == nil {
					o.result, o.err = do(ctx, r)
				}
				return nil
			})
		}
		return nil
	})
	defer g.Wait()
	defer cancel()
	for i := range outcomes {
		<-outcomes[i].done
		if err := handle(requests[i], outcomes[i].result, outcomes[i].err); err != nil {
			return i, err
		}
	}
	return len(requests), nil
}
