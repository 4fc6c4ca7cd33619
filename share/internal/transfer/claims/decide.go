// Package claims has the table of the devices that have claimed the name or the content of one command, and decides when each
// of them is dialled again. The question about a name, all items of an offer, the listing, the attributes and the data use the
// same table, so an interruption is treated alike at every step.
//
//	Untried ─────► Unreached      a dial has failed; the command does not wait for the device
//	   │  ▲
//	   │  └──────► Inherited      its connection is older than the command, so the device may have gone long ago
//	   ▼
//	Connected ◄──► Lost           it has accepted a connection or answered; the command waits for it
//
// An unreached device can be connected later, and an inherited one that is silent is unreached. In any state, a device that refuses
// or lies is Dismissed, and not dialled again.
//
// The package opens no connections, and does not search. Begin with Decide in this file. A [Table] stores the rows.
package claims

import (
	"time"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
)

// State is what a command knows about its connection to one device. The package comment has the transitions.
type State int

const (
	Untried State = iota
	Unreached
	Inherited
	Connected
	Lost
	Dismissed
)

// Row is the state of one device.
type Row struct {
	State        State
	Err          error // of the last failure
	HasDelivered bool  // it has sent data that the command has used

	ConnectedAt time.Time
	Failures    int       // since the device last worked
	FirstFailed time.Time // the first of these failures
	LastFailed  time.Time
}

// HasSaidGoodbye reports whether the device is away because its user has stopped it.
func (r Row) HasSaidGoodbye() bool { return r.State == Lost && node.LossOf(r.Err) == node.ErrGoodbye }

// Terms are the rules of the code that needs a device.
type Terms struct {
	// Patience is how long to wait for a lost device while the command makes no progress. With 0 or less, a device is only
	// dialled again if it may have been closing.
	Patience time.Duration
	// IsWantedAnyway means that an unreached device is also dialled while others deliver data.
	IsWantedAnyway bool
}

const (
	// Forever is the patience that does not end.
	Forever = 100 * 365 * 24 * time.Hour
	// Endless is the patience from which a user is told of no limit.
	Endless = 24 * time.Hour
)

// Action is what to do about a device.
type Action int

const (
	Dial Action = iota
	Wait
	GiveUp
)

// Step is the result of Decide.
type Step struct {
	Action Action
	Until  time.Time // for Wait
	Reason error     // for GiveUp
}

const (
	// A lost device is dialled again at once. Each further pause is 1/lostFraction of the time since the loss, within these limits.
	lostPauseMin = wire.TakeoverPause
	lostPauseMax = 5 * time.Minute
	lostFraction = 16
	// closingTries is how often a device that hangs up is tried in any case. Both peers may have dialled at the same time, and
	// then its command may have ended while another one takes over.
	closingTries = 3

	// The pauses for an unreached device double, within these limits.
	unreachedPauseMin = 500 * time.Millisecond
	unreachedPauseMax = time.Minute

	// StalledAfter is the time without progress after which a command needs more sources.
	StalledAfter = 5 * time.Second
)

// Decide returns what happens next with a device. progressAt is when the command last got data from any source, or began.
func Decide(r Row, terms Terms, progressAt, now time.Time) Step {
	var due time.Time
	switch r.State {
	case Dismissed:
		return Step{Action: GiveUp, Reason: r.Err}

	case Unreached:
		if terms.Patience <= 0 {
			return Step{Action: GiveUp, Reason: r.Err}
		}
		due = r.LastFailed.Add(min(max(r.timeAway(), unreachedPauseMin), unreachedPauseMax))
		if !terms.IsWantedAnyway {
			due = later(due, progressAt.Add(StalledAfter))
		}

	case Lost:
		end := r.FirstFailed
		if terms.Patience > 0 {
			end = later(end, progressAt).Add(terms.Patience)
		}
		mayBeClosing := r.Failures < closingTries && node.LossOf(r.Err) != node.ErrSilent
		if !r.LastFailed.Before(end) && !mayBeClosing {
			return Step{Action: GiveUp, Reason: r.Err}
		}
		if r.Failures > 1 {
			due = r.LastFailed.Add(min(max(r.timeAway()/lostFraction, lostPauseMin), lostPauseMax))
		}
	}

	if due.After(now) {
		return Step{Action: Wait, Until: due}
	}
	return Step{Action: Dial}
}

func (r Row) timeAway() time.Duration { return r.LastFailed.Sub(r.FirstFailed) }

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// steadyAfter is how long a connection must last to count as working, although it has delivered nothing. A request without an
// answer ends a connection sooner.
const steadyAfter = time.Minute

// afterConnect returns the row of a device that has accepted a connection. Its failures still count, because it may hang up again.
func (r Row) afterConnect(now time.Time) Row {
	if r.State != Connected && r.State != Dismissed {
		r.State = Connected
		r.ConnectedAt = now
	}
	return r
}

// afterInheriting returns the row of a device whose connection was open before the command began.
func (r Row) afterInheriting(now time.Time) Row {
	switch {
	case r.State == Untried && r.Failures > 0: // it has hung up on a stream, and its connection still works
		return r.afterConnect(now)
	case r.State == Untried, r.State == Unreached:
		r.State = Inherited
	}
	return r
}

// afterAnswer returns the row of a device that works.
func (r Row) afterAnswer(now time.Time) Row {
	r = r.afterConnect(now)
	r.Failures = 0
	return r
}

// afterFailure returns the row of a device whose dial, connection or request has ended with err.
func (r Row) afterFailure(err error, now time.Time) Row {
	before := r.State
	hasAccepted := before == Connected || before == Lost
	switch {
	case before == Dismissed:
		return r
	case isFinal(err):
		r.State = Dismissed
	case before == Inherited && r.Failures == 0 && MayBeClosing(err) && !isUnusable(err): // a new dial will tell
		r.State = Untried
	case !hasAccepted, isUnusable(err) && !r.HasDelivered:
		r.State = Unreached
	default:
		r.State = Lost
	}

	wasSteady := before == Connected && now.Sub(r.ConnectedAt) > steadyAfter
	if r.Failures == 0 || wasSteady {
		r.Failures = 0
		r.FirstFailed = now
	}
	r.Failures++
	r.LastFailed = now
	r.Err = err
	return r
}
