package pinning

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/content"
)

const (
	copiesPoll = 250 * time.Millisecond // shortest interval between two polls of a group
	copiesWait = 10 * time.Second       // time limit for one poll

	// pausePerPin makes the interval longer if many pins are awaited, so that a second of waiting has a limited cost.
	pausePerPin = 4 * time.Millisecond
)

// statusPolls lets all requests that wait for replicas in a group share their questions to the members.
type statusPolls struct {
	mu      sync.Mutex
	byGroup map[report.GroupID]*statusPoll // guarded by mu: the newest poll
}

// statusPoll is one question about several pins. The request that has created it sends it.
type statusPoll struct {
	// These fields are guarded by statusPolls.mu. They do not change after isSent is set.
	ids    map[content.ID]bool
	due    time.Time
	isSent bool

	done        chan struct{} // closed when the fields below are set
	pins        map[content.ID]report.Pin
	holdings    map[content.ID]map[report.Peer]report.Holding
	err         error
	isAbandoned bool // the request that had to send it has ended
}

// awaitPoll waits for the next poll of a group, and adds id to it. The result is shared, and must not be modified.
func (ps *statusPolls) awaitPoll(ctx context.Context, cl Client, id content.ID) (*statusPoll, error) {
	for {
		poll, isNew := ps.joinPoll(cl.GroupID(), id)
		if isNew {
			ps.runPoll(ctx, cl, poll)
		}

		chans.Await(ctx, poll.done) // its error is that of ctx
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		if !poll.isAbandoned {
			return poll, poll.err
		}
	}
}

// joinPoll adds id to a poll that is not sent yet. If that poll is new, the caller must run it.
func (ps *statusPolls) joinPoll(group report.GroupID, id content.ID) (_ *statusPoll, isNew bool) {
	ps.mu.Lock()
	defer ps.mu.Unlock()

	last := ps.byGroup[group]
	if last != nil && !last.isSent && len(last.ids) < idsPerRequest {
		last.ids[id] = true
		return last, false
	}

	next := &statusPoll{ids: map[content.ID]bool{id: true}, due: time.Now(), done: make(chan struct{})}
	if last != nil {
		earliest := last.due.Add(max(copiesPoll, time.Duration(len(last.ids))*pausePerPin))
		if earliest.After(next.due) {
			next.due = earliest
		}
	}
	ps.byGroup[group] = next
	return next, true
}

func (ps *statusPolls) runPoll(ctx context.Context, cl Client, poll *statusPoll) {
	defer close(poll.done)
	err := chans.Await(ctx, time.After(time.Until(poll.due)))

	ps.mu.Lock()
	poll.isSent = true
	poll.due = time.Now() // so that abandoned polls do not add up their pauses
	ps.mu.Unlock()

	if err == nil {
		poll.err = poll.askMembers(ctx, cl)
	}
	poll.isAbandoned = ctx.Err() != nil
}

func (poll *statusPoll) askMembers(ctx context.Context, cl Client) error {
	ctx, cancel := context.WithTimeout(ctx, copiesWait)
	defer cancel()

	pins, err := cl.PinsOf(ctx, slices.Collect(maps.Keys(poll.ids)), wire.ReadFresh)
	if err != nil {
		return err
	}

	poll.pins = map[content.ID]report.Pin{}
	for _, p := range pins {
		poll.pins[p.ID] = p
	}
	poll.holdings = cl.Holdings(ctx, pins)
	return nil
}
