package limit

import (
	"slices"
	"time"
)

// Slots are used if the rate is too low for all flows at once. Then only flows that have a slot receive data,
// and share the rate. A flow keeps its slot for one time slice, and then moves to the end of the queue for a
// slot.
//
// The number of flows in slots and in this queue is also limited: each of them has a ticket, and there are at
// most two tickets for each slot. So a flow in the queue waits at most one time slice. Admit refuses flows
// without a ticket, and they ask again later. They get tickets in the order of their first refusals. While
// refused flows are waiting, other flows lose their tickets after a few time slices.
//
// The first request of a new flow and small answers need no slot. They get a fair share of the rate like a
// flow in a slot.
const (
	// slotRate is the minimum rate of a flow in a slot, in bytes per second. admittedRate is the minimum average
	// rate of a flow with a ticket, including its waits for a slot. With these rates, a client that requests a
	// chunk group on each of its three connections receives all three within 16 s.
	slotRate     = 96 << 10
	admittedRate = slotRate / 2
	slotsMax     = 32

	slice      = 4 * time.Second
	tenure     = 4                      // number of time slices for which an active flow keeps its ticket even if refused flows wait for one
	idleMax    = 2 * time.Second        // idle time after which a flow loses its ticket
	drained    = 200 * time.Millisecond // idle time after which a flow is assumed to have received all admitted bytes
	awayMax    = 10 * time.Second       // time after which a refused flow that does not ask again is forgotten
	forgetIdle = 10 * time.Second       // idle time after which a flow counts as new again

	newcomerBytes = 64 << 10
	smallBytes    = 512 // requests up to this size are never refused and need no ticket
	overhead      = 64  // protocol bytes added to each admitted request
)

type slots struct {
	held []*flow // flows in slots
	line []*flow // flows that may request data and wait for a slot, the next one first
	away []*flow // refused flows, in the order of their first refusal
}

type seat struct {
	free     int       // bytes that a new flow may still request before it needs a ticket
	credit   int       // admitted bytes that the flow can receive without a slot
	admitted bool      // the flow has a ticket, which it needs to request data
	leaving  bool      // the flow may request no more data after it has received the admitted bytes
	since    time.Time // when the flow got a slot, in which it receives data; zero: it has no slot
	slices   int       // number of time slices that the flow has had since it got its ticket
	idle     time.Time // when the flow became idle; zero: it is not idle
	refused  time.Time // when the flow was last refused; zero: not since it got its ticket
}

// NewSlotted returns a Queue that serves only some flows at a time if the rate is too low for all of them;
// see the comment at the top of this file. Call Admit before Enqueue.
func NewSlotted(bytesPerSecond int64, now time.Time) *Queue {
	q := New(bytesPerSecond, now)
	q.slots = &slots{}
	return q
}

func (q *Queue) slotCount() int        { return min(max(int(q.rate/slotRate), 1), slotsMax) }
func (q *Queue) maxAdmittedFlows() int { return min(max(int(q.rate/admittedRate), 1), 2*q.slotCount()) }

// Admit reports whether the flow with this name may request more bytes now. If not, the flow should ask again
// after a few seconds. If the Queue does not limit the number of active flows, Admit always returns true.
func (q *Queue) Admit(name string, bytes int, now time.Time) bool {
	if q.slots == nil {
		return true
	}
	q.rotateSlots(now)
	f := q.getOrAddFlow(name)
	s := &f.seat
	if s.since.IsZero() && s.credit == 0 {
		f.start = max(f.start, q.clock)
	}
	switch {
	case s.admitted && !s.leaving:
		if len(f.waiting) == 0 {
			s.idle = now // restart the idle time, because the answer to the last request is still being prepared
		}
		return true
	case bytes <= smallBytes:
		s.credit += bytes + overhead
		return true
	case s.free >= bytes:
		s.free -= bytes
		s.credit += bytes + overhead
		return true
	case !s.leaving && q.countEarlierRefusedFlows(f) < q.maxAdmittedFlows()-q.countAdmittedFlows():
		q.slots.away = withoutItem(q.slots.away, f)
		*s = seat{free: s.free, credit: s.credit, admitted: true, idle: s.idle}
		if len(f.waiting) == 0 {
			s.idle = now
		}
		return true
	}
	s.refused = now
	if !slices.Contains(q.slots.away, f) {
		q.slots.away = append(q.slots.away, f)
	}
	return false
}

// countEarlierRefusedFlows returns how many flows were refused before f.
func (q *Queue) countEarlierRefusedFlows(f *flow) int {
	if i := slices.Index(q.slots.away, f); i >= 0 {
		return i
	}
	return len(q.slots.away)
}

func (q *Queue) countFlows(has func(*flow) bool) (n int) {
	for _, f := range q.flows {
		if has(f) {
			n++
		}
	}
	return n
}

func (q *Queue) countAdmittedFlows() int {
	return q.countFlows(func(f *flow) bool { return f.seat.admitted })
}
func (q *Queue) countLeavingFlows() int {
	return q.countFlows(func(f *flow) bool { return f.seat.leaving })
}

// mayTransfer reports whether f may transfer data now, because it has a slot or needs none.
func (q *Queue) mayTransfer(f *flow) bool {
	return q.slots == nil || !f.seat.since.IsZero() || f.seat.credit > 0
}

// rotateSlots takes slots from flows whose time slice is over, and gives free slots to waiting flows.
func (q *Queue) rotateSlots(now time.Time) {
	s := q.slots
	if s == nil {
		return
	}
	s.away = slices.DeleteFunc(s.away, func(f *flow) bool { return now.Sub(f.seat.refused) > awayMax })
	q.dropIdleFlows(now)
	q.queueFlowsForSlots()
	waiting := len(s.line)
	for _, f := range slices.Clone(s.held) {
		if now.Sub(f.seat.since) < slice || (waiting == 0 && len(s.away) == 0) {
			continue
		}
		f.seat.slices++
		isDue := f.seat.admitted && f.seat.slices >= tenure // a flow that never calls Admit has no ticket to give up
		f.seat.leaving = f.seat.leaving || (isDue && q.countLeavingFlows() < len(s.away))
		if waiting == 0 {
			f.seat.since = now
			continue
		}
		waiting--
		s.held = withoutItem(s.held, f)
		f.seat.since = time.Time{}
	}
	for len(s.line) > 0 && (len(s.held) < q.slotCount() || q.hasUnusedRate()) {
		f := s.line[0]
		s.line = s.line[1:]
		f.seat.since = now
		f.start = max(f.start, q.clock) // the flow gets no credit for its time in the queue
		s.held = append(s.held, f)
	}
	q.queueFlowsForSlots()
}

// dropIdleFlows takes away the tickets of idle flows. A flow needs a ticket to request data. Flows that have been idle
// for a long time are deleted.
func (q *Queue) dropIdleFlows(now time.Time) {
	s := q.slots
	for name, f := range q.flows {
		if len(f.waiting) > 0 {
			f.seat.idle = time.Time{}
			continue
		}
		s.line = withoutItem(s.line, f)
		if f.seat.idle.IsZero() {
			f.seat.idle = now
		}
		if idle := now.Sub(f.seat.idle); idle >= idleMax || (f.seat.leaving && idle >= drained) {
			s.held = withoutItem(s.held, f)
			f.seat.admitted = false
			f.seat.leaving = false
			f.seat.since = time.Time{}
		}
		if now.Sub(f.seat.idle) >= forgetIdle && !slices.Contains(s.away, f) {
			delete(q.flows, name)
		}
	}
}

// queueFlowsForSlots appends the flows that need a slot to q.slots.line. The flow that has waited longest comes first.
func (q *Queue) queueFlowsForSlots() {
	from := len(q.slots.line)
	for _, f := range q.flows {
		if len(f.waiting) > 0 && !q.mayTransfer(f) && !slices.Contains(q.slots.line, f) {
			q.slots.line = append(q.slots.line, f)
		}
	}
	slices.SortFunc(q.slots.line[from:], func(a, b *flow) int { return int(int64(a.since) - int64(b.since)) })
}

// hasUnusedRate reports whether the flows in slots leave a part of the rate unused.
func (q *Queue) hasUnusedRate() bool {
	return q.tokens >= q.bucketSize() && q.nextFlowPruningIdle() == nil
}

// timeUntilSlotRotation returns how long to wait before rotateSlots must run again, or 0 if no flow waits for a slot.
// In this time, an unused bucket fills up. If the bucket is full when rotateSlots runs, the flows that have slots use
// less than the whole rate, so a waiting flow gets a slot.
func (q *Queue) timeUntilSlotRotation() time.Duration {
	if q.slots == nil || len(q.slots.line) == 0 {
		return 0
	}
	return max(time.Duration((q.bucketSize()-q.tokens)/q.rate*float64(time.Second)), time.Millisecond)
}

func withoutItem[T comparable](list []T, gone T) []T {
	return slices.DeleteFunc(list, func(o T) bool { return o == gone })
}
