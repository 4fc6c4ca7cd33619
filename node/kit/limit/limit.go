// Package limit implements a token bucket that is shared fairly among flows. It decides which flow may
// transfer how many bytes, and when. It uses no clock and never blocks: the caller passes the time and waits.
//
//	q := limit.New(rate, now)
//	turn := q.Enqueue(flow, bytes)
//	granted, wait := q.Next(now) // call again after wait, until granted contains turn
//
// The queue uses start-time fair queuing with equal weights. A flow is a peer, regardless of its number of
// streams. The flow that has received least goes next, and among equal flows the one with the smaller
// request, so that a small answer does not wait behind large ones. An idle flow accumulates no credit, and
// its share goes to the other flows. If a flow is a whole network, its bandwidth is divided among the peers
// of the network in the same way.
//
// With slots (slots.go), only some flows share the rate at a time. A [Counter] limits numbers instead of rates.
//
// Source: Goyal, Vin, Cheng, "Start-time Fair Queuing", SIGCOMM 1996.
package limit

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// Bucket is the capacity of the token bucket, given as the time in which the empty bucket fills. After an
// idle period, the bytes for this time may be transferred at once.
const Bucket = 100 * time.Millisecond

// arrears is the capacity of the token bucket while flows are waiting. It is larger than the constant Bucket,
// so that the flows catch up if the timer fires late on a busy machine.
const arrears = time.Second

// A single turn transfers what the rate allows in pieceTime, but at least pieceMin and at most pieceMax
// bytes. So the other flows wait only about pieceTime until the turn ends.
const (
	pieceTime = 10 * time.Millisecond
	pieceMin  = 1 << 10
	pieceMax  = 256 << 10
)

// Queue shares one rate among flows. It is not safe for concurrent use.
type Queue struct {
	rate   float64 // bytes per second, > 0
	tokens float64 // number of bytes that may be transferred now
	filled time.Time
	behind bool      // a flow has been waiting since the last call of refillBucket
	waited time.Time // the last time when a flow was waiting

	flows map[string]*flow
	asked uint64 // number of requested and granted turns so far; decides the order of flows that are otherwise equal
	clock int64  // start tag of the last granted turn; the comment of flow explains start tags

	slots *slots // limits how many flows share the rate at the same time; nil: no limit
}

// flow has the turns of one peer. A turn is a request to transfer some bytes. Each turn has a start tag,
// which counts the bytes that came before it. The turn with the lowest tag is next. The field start is the
// tag of the flow's first waiting turn. If no turn is waiting, start is the minimum tag for the next turn.
type flow struct {
	start   int64
	since   uint64 // when the flow began to wait or last got a turn, as a value of Queue.asked
	waiting []*Turn
	members members
	seat    seat
}

// Turn is a request to transfer some bytes.
type Turn struct {
	flow   *flow
	bytes  int
	member string
	start  int64 // number that decides the order of the turns; see flow
}

// New returns a Queue with a full bucket. bytesPerSecond must be positive.
func New(bytesPerSecond int64, now time.Time) *Queue {
	q := &Queue{rate: float64(bytesPerSecond), filled: now, flows: map[string]*flow{}}
	q.tokens = q.bucketSize()
	return q
}

// bucketSize returns the capacity of the bucket in bytes.
func (q *Queue) bucketSize() float64 { return max(q.rate*Bucket.Seconds(), float64(q.Piece())) }

// Piece returns the maximum number of bytes of one turn.
func (q *Queue) Piece() int { return min(max(int(q.rate*pieceTime.Seconds()), pieceMin), pieceMax) }

// SetRate changes the rate, which must be positive.
func (q *Queue) SetRate(bytesPerSecond int64, now time.Time) {
	q.refillBucket(now)
	q.rate = float64(bytesPerSecond)
	q.tokens = min(q.tokens, q.bucketSize())
}

func (q *Queue) refillBucket(now time.Time) {
	if q.behind {
		q.waited = now
		q.behind = false
	}
	room := q.bucketSize()
	if now.Sub(q.waited) < Bucket {
		room = max(room, q.rate*arrears.Seconds())
	}
	q.tokens = min(q.tokens+q.rate*max(now.Sub(q.filled), 0).Seconds(), room)
	q.filled = now
}

// Enqueue queues a Turn, which is a request of the flow with this name to transfer some bytes.
func (q *Queue) Enqueue(name string, bytes int) *Turn { return q.EnqueueFor(name, "", bytes) }

// Ask is the earlier name of Enqueue.
func (q *Queue) Ask(name string, bytes int) *Turn { return q.Enqueue(name, bytes) }

// EnqueueFor is like Enqueue, but for one member of a flow, for example for one peer of a network. The member's earlier
// turns come first.
func (q *Queue) EnqueueFor(name, member string, bytes int) *Turn {
	f := q.getOrAddFlow(name)
	q.asked++
	if len(f.waiting) == 0 {
		f.start = max(f.start, q.clock)
		f.since = q.asked
	}
	t := &Turn{flow: f, bytes: bytes, member: member, start: f.members.assignStartTag(member, bytes)}
	i := len(f.waiting)
	for i > 0 && f.waiting[i-1].start > t.start {
		i--
	}
	f.waiting = slices.Insert(f.waiting, i, t)
	return t
}

func (q *Queue) getOrAddFlow(name string) *flow {
	f := q.flows[name]
	if f == nil {
		f = &flow{}
		q.flows[name] = f
		f.seat.free = newcomerBytes
	}
	return f
}

// Leave removes a turn that was not granted.
func (q *Queue) Leave(t *Turn) {
	t.flow.waiting = withoutItem(t.flow.waiting, t)
	if q.nextFlowPruningIdle() == nil {
		q.behind = false // no flow is waiting, so tokens that stay unused from now on are not kept
	}
}

// Next returns the waiting turns that may start now, in order. The second result is the time until the next
// turn may start, or 0 if none is waiting.
func (q *Queue) Next(now time.Time) (given []*Turn, wait time.Duration) {
	q.refillBucket(now)
	q.rotateSlots(now)
	for {
		f := q.nextFlowPruningIdle()
		if f == nil {
			return given, q.timeUntilSlotRotation()
		}
		t := f.waiting[0]
		// After SetRate, a turn may need more tokens than the bucket can have. A full bucket is enough for
		// such a turn.
		if need := min(float64(t.bytes), q.bucketSize()); q.tokens < need {
			q.behind = true
			return given, max(time.Duration((need-q.tokens)/q.rate*float64(time.Second)), 1)
		}
		q.tokens -= float64(t.bytes)
		q.clock = f.start
		f.start += int64(t.bytes)
		q.asked++
		f.since = q.asked
		f.waiting = f.waiting[1:]
		f.members.clock = t.start
		f.seat.credit = max(f.seat.credit-t.bytes, 0)
		given = append(given, t)
	}
}

// nextFlowPruningIdle returns the flow whose turn is next, or nil. It deletes idle flows that have used no more than
// their fair part of the rate.
func (q *Queue) nextFlowPruningIdle() *flow {
	var best *flow
	for name, f := range q.flows {
		switch {
		case len(f.waiting) == 0:
			if f.start <= q.clock && q.slots == nil {
				delete(q.flows, name)
			}
		case !q.mayTransfer(f):
		case best == nil || f.hasPriorityOver(best):
			best = f
		}
	}
	return best
}

func (f *flow) hasPriorityOver(other *flow) bool {
	return cmp.Or(cmp.Compare(f.start, other.start), cmp.Compare(f.waiting[0].bytes, other.waiting[0].bytes),
		cmp.Compare(f.since, other.since)) < 0
}

// members divides the bandwidth of one flow fairly among its members, for example among the peers of one
// network. It uses start tags in the same way as the type flow: the member whose turn has the lowest tag is
// next.
type members struct {
	clock int64            // start tag of the last Turn that was granted to this flow; see flow
	ends  map[string]int64 // for each member: start tag of its last turn plus the bytes of that turn; its next turn gets at least this start tag
}

// membersMax is the number of members above which idle ones are deleted.
const membersMax = 64

// assignStartTag returns the start tag (see flow) for a member's new Turn, and counts the bytes of that turn.
func (m *members) assignStartTag(member string, bytes int) int64 {
	if m.ends == nil {
		m.ends = map[string]int64{}
	}
	if len(m.ends) >= membersMax {
		maps.DeleteFunc(m.ends, func(_ string, end int64) bool { return end <= m.clock })
	}
	start := max(m.clock, m.ends[member])
	m.ends[member] = start + int64(bytes)
	return start
}
