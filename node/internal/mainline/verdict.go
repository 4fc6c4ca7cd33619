package mainline

import (
	"context"
	"time"
)

// Failure is an attempt to connect that has finally failed.
type Failure struct {
	Other        Card
	IsStrictHere bool
	// HasSameAddress means that the nodes see both peers at one IP address, so that one router is in front of both.
	HasSameAddress bool
}

// expectFailure returns what Failed gets if the attempt with other fails. Only the goroutine of Meet calls it.
func (a *attendee) expectFailure(other Card) Failure {
	there, ok := other.outsideAddr()
	return Failure{Other: other, IsStrictHere: a.place.isStrict, HasSameAddress: ok && there.Addr() == a.place.outside.Addr()}
}

// judgeAttempt is the only place that calls an attempt failed. It is called after the own dial, and first waits until end,
// because the other peer may still be dialling. An attempt that ctx has ended has no verdict.
func (a *attendee) judgeAttempt(ctx context.Context, f Failure, end time.Time) {
	look := time.Tick(pollSoon / 20)
	for a.Failed != nil && !a.IsConnected(f.Other.ID) && ctx.Err() == nil {
		if !time.Now().Before(end) {
			a.Failed(f)
			return
		}
		select {
		case <-look:
		case <-ctx.Done():
		}
	}
}
