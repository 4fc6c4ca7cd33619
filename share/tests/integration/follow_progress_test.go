package integration

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"

	"github.com/p2pshare/p2pshare/share"
)

// countingFollow is a call of Follow that counts its reports.
type countingFollow struct {
	reports atomic.Int64
	cancel  context.CancelFunc
	ended   chan error
}

// followAgain returns when the call shows progress.
func (f *slowFollowing) followAgain() *countingFollow {
	f.t.Helper()
	ctx, cancel := context.WithCancel(f.t.Context())
	call := &countingFollow{cancel: cancel, ended: make(chan error, 1)}
	go func() {
		o := share.FollowOptions{Progress: func(share.Progress) { call.reports.Add(1) }}
		_, err := f.bob.Lib.Follow(ctx, share.What{Name: "photos", Publisher: f.ann.ID()}, f.copyOf(""), o)
		call.ended <- err
	}()
	f.await("a report", func() bool { return call.reports.Load() > 0 })
	return call
}

func TestEachFollowShowsProgressUntilItEnds(t *testing.T) {
	simulateFollowing(t, func(t *testing.T, f *slowFollowing) {
		release := f.holdFilm()
		staying := f.followAgain()
		interrupted := f.followAgain()
		interrupted.cancel()
		if err := <-interrupted.ended; !errors.Is(err, context.Canceled) {
			t.Fatalf("the interrupted Follow = %v, want context.Canceled", err)
		}
		beforeStaying := staying.reports.Load()
		beforeInterrupted := interrupted.reports.Load()

		release()
		f.must(<-staying.ended)
		if !f.has("film.mp4", f.film) {
			t.Error("the film has not arrived")
		}
		if staying.reports.Load() == beforeStaying {
			t.Error("the end of one call has ended the reports of the other")
		}
		if interrupted.reports.Load() != beforeInterrupted {
			t.Error("a call got reports after it had returned")
		}
	})
}
