package mainline

import (
	"context"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/chans"
)

// Failure is an attempt to connect that has finally failed.
type Failure struct {
	Other        Card
	IsStrictHere bool
	// HasSameAddress means that the nodes see both peers at one IP address, so that one router is in front of both.
	HasSameAddress bool
	// MayHaveLeft means that guessing could have overcome the strict NAT, but that the other peer has not joined in.
	MayHaveLeft bool
}

// expectFailure returns what Failed gets if the attempt with other fails. Only the goroutine of Meet calls it.
func (a *attendee) expectFailure(other Card) Failure {
	there, ok := other.outsideAddr()
	return Failure{Other: other, IsStrictHere: a.place.isStrict, HasSameAddress: ok && there.Addr() == a.place.outside.Addr()}
}

// judgeAttempt is the only place that calls an attempt failed. It is called after the own dial, and first waits until end,
// because the other peer may still be dialling. Then it runs the guess, which may be nil. An attempt that ctx has ended has
// no verdict.
func (a *attendee) judgeAttempt(ctx context.Context, f Failure, end time.Time, g *guess) {
	isConnected := func() bool { return a.IsConnected(f.Other.ID) }
	dialling, cancel := context.WithDeadline(ctx, end)
	defer cancel()
	if awaitConnection(dialling, isConnected) {
		return
	}
	if g != nil && g.run(ctx) {
		a.Reach(ctx, f.Other)
		return
	}
	f.MayHaveLeft = g != nil && g.isUnanswered
	if a.Failed != nil && ctx.Err() == nil {
		a.Failed(f)
	}
}

// awaitConnection returns false if ctx ends first.
func awaitConnection(ctx context.Context, isConnected func() bool) bool {
	look := time.Tick(pollSoon / 20)
	for !isConnected() {
		if chans.Await(ctx, look) != nil {
			return isConnected()
		}
	}
	return true
}
