package fetch

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	mh "github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/patience"
	"github.com/p2pshare/p2pshare/share/internal/transfer/claims"
	"github.com/p2pshare/p2pshare/share/report"
)

// This file has what the searches for a name, an ID and words have in common: when they end without a result.

const (
	// RollCallMax is how long a search without a result waits for those who have not answered. Together with
	// LANSearchMax, a busy neighbor has four seconds.
	RollCallMax = 3 * time.Second
	// lateGrace is the time in which the answer of a neighbor is read after the roll call has heard that neighbor.
	lateGrace = 100 * time.Millisecond
	// roundMin is the shortest search that can end with "not found".
	roundMin = LANSearchMax + 300*time.Millisecond
	// searchingOn is the note for the user when a search is repeated.
	searchingOn = "not found yet: searching until the timeout ends"
)

type searchDeadlineKey struct{}

// WithSearchDeadline is documented in package share.
func WithSearchDeadline(ctx context.Context, end time.Time) context.Context {
	return context.WithValue(ctx, searchDeadlineKey{}, end)
}

// WithoutSearchDeadline returns a context in which a search that finds nobody is not repeated.
func WithoutSearchDeadline(ctx context.Context) context.Context {
	return context.WithValue(ctx, searchDeadlineKey{}, nil)
}

// SearchDeadline returns the time that WithSearchDeadline has set.
func SearchDeadline(ctx context.Context) (end time.Time, ok bool) {
	end, ok = ctx.Value(searchDeadlineKey{}).(time.Time)
	return end, ok
}

type watcherKey struct{}

// WithWatcher is documented in package share.
func WithWatcher(ctx context.Context) context.Context {
	return context.WithValue(ctx, watcherKey{}, true)
}

// DescribeCommand returns what WithSearchDeadline and WithWatcher have set.
func DescribeCommand(ctx context.Context) claims.Command {
	deadline, _ := SearchDeadline(ctx)
	return claims.Command{Deadline: deadline, IsWatched: ctx.Value(watcherKey{}) != nil}
}

// fitToSearchDeadline shortens limit so that it ends at the search deadline of ctx, but not below least.
func fitToSearchDeadline(ctx context.Context, limit, least time.Duration) time.Duration {
	if end, ok := SearchDeadline(ctx); ok {
		return min(limit, max(time.Until(end), least))
	}
	return limit
}

// hasSearchTime reports whether ctx has a search deadline that is further away than need.
func hasSearchTime(ctx context.Context, need time.Duration) bool {
	end, ok := SearchDeadline(ctx)
	return ok && time.Until(end) > need
}

// Round is one search of RepeatSearch.
type Round struct {
	Max   time.Duration // time limit
	Meter *report.Meter // silent after the first round, so that the user does not see the same steps again
}

// RepeatSearch calls search once, or until the search deadline of ctx as long as it finds nobody. It returns the error of
// the last round that had enough time.
func RepeatSearch(ctx context.Context, limit time.Duration, m *report.Meter, search func(Round) error) error {
	err := search(Round{fitToSearchDeadline(ctx, limit, roundMin), m})
	for foundNobody(err) && hasSearchTime(ctx, 0) {
		m.NoteOnce(searchingOn)
		if chans.Await(ctx, time.After(fitToSearchDeadline(ctx, SearchAgain, 0))) != nil {
			return ctx.Err()
		}
		if !hasSearchTime(ctx, 0) {
			break
		}
		again := search(Round{fitToSearchDeadline(ctx, limit, 0), report.NewMeter(nil, report.PhaseLocal)})
		if !foundNobody(again) || hasSearchTime(ctx, 0) {
			err = again
		}
	}
	return err
}

func foundNobody(err error) bool {
	return errors.Is(err, report.ErrNotFound) || errors.Is(err, report.ErrUnreachable)
}

// AskAndCallRoll runs ask. If hasResult is still false after LANSearchMax, or when ask has returned, it calls CallRoll,
// and returns its result. It returns when both have ended.
func AskAndCallRoll(ctx context.Context, n *node.Node, keys []mh.Multihash, ask func(), hasResult func() bool, late func(peer.AddrInfo)) node.Absent {
	waiting, asked := patience.WithTimeout(ctx, LANSearchMax)
	var g sync.WaitGroup
	defer g.Wait()
	g.Go(func() {
		defer asked()
		ask()
	})
	<-waiting.Done()
	if hasResult() {
		return node.Absent{}
	}
	absent := CallRoll(ctx, n, keys, late)
	g.Wait()
	if absent.Excluded == nil && !hasResult() { // ask may have reached a closed network after the roll call
		ctx, cancel := patience.WithTimeout(ctx, RollCallMax)
		defer cancel()
		absent.Excluded = n.AwaitExclusion(ctx)
	}
	return absent
}

// CallRoll finds out who can't be asked; see node.Node.RollCall. Meanwhile it asks the local network for keys again, and
// calls late for each neighbor that has one.
func CallRoll(ctx context.Context, n *node.Node, keys []mh.Multihash, late func(peer.AddrInfo)) node.Absent {
	ctx, cancel := patience.WithTimeout(ctx, fitToSearchDeadline(ctx, RollCallMax, roundMin-LANSearchMax))
	var g sync.WaitGroup
	defer g.Wait()
	defer cancel()
	g.Go(func() {
		for p := range n.Want(ctx, keys...) {
			late(p)
		}
	})
	absent := n.RollCall(ctx)
	if n.HasLAN() {
		chans.Await(ctx, time.After(lateGrace))
	}
	return absent
}
