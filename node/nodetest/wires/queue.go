package wires

import (
	"bytes"
	"net"
	"os"
	"sync"
	"time"
)

// queue has the data that a socket has received, and that was not read yet. It has no limit, because the files are small.
type queue struct {
	mu       sync.Mutex // guards all fields
	changed  sync.Cond
	packets  []packet
	err      error // returned after the last packet
	deadline time.Time

	heldUntil  time.Time // the end of the latest silence
	errArrives time.Time
	isAborted  bool
}

type packet struct {
	data    []byte
	from    net.Addr
	arrives time.Time
}

func newQueue() *queue {
	q := new(queue)
	q.changed.L = &q.mu
	return q
}

// put adds a copy of data. It returns false if the writer can know that the queue has ended.
func (q *queue) put(data []byte, from net.Addr) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.err == nil && len(data) > 0 {
		q.packets = append(q.packets, packet{bytes.Clone(data), from, q.heldUntil})
		q.changed.Broadcast()
	}
	return q.err == nil || (q.isAborted && time.Now().Before(q.heldUntil))
}

// take waits for the next packet. What does not fit into p stays in the queue.
func (q *queue) take(p []byte) (n int, from net.Addr, err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.packets) == 0 || time.Now().Before(q.packets[0].arrives) {
		switch {
		case len(q.packets) == 0 && q.err != nil && !time.Now().Before(q.errArrives):
			return 0, nil, q.err
		case !q.deadline.IsZero() && !time.Now().Before(q.deadline):
			return 0, nil, os.ErrDeadlineExceeded
		}
		q.awaitChange()
	}

	first := &q.packets[0]
	n = copy(p, first.data)
	from = first.from
	first.data = first.data[n:]
	if len(first.data) == 0 {
		q.packets = q.packets[1:]
	}
	return n, from, nil
}

// awaitChange waits for a change, the deadline or the end of a silence. The caller holds mu.
func (q *queue) awaitChange() {
	for _, t := range []time.Time{q.deadline, q.heldUntil} {
		if time.Now().Before(t) {
			defer time.AfterFunc(time.Until(t), q.wake).Stop()
		}
	}
	q.changed.Wait()
}

func (q *queue) wake() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.changed.Broadcast()
}

func (q *queue) setDeadline(t time.Time) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.deadline = t
	q.changed.Broadcast()
	return nil
}

// hold lets nothing that happens from now on arrive before a time.
func (q *queue) hold(until time.Time) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if until.After(q.heldUntil) {
		q.heldUntil = until
	}
}

// end makes take return err after the last packet, unless the queue has ended before.
func (q *queue) end(err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.err == nil {
		q.err = err
		q.errArrives = q.heldUntil
	}
	q.changed.Broadcast()
}

// breakOff is like end, but drops the packets.
func (q *queue) breakOff(err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.packets = nil
	q.err = err
	q.errArrives = q.heldUntil
	q.changed.Broadcast()
}

// abort is for the reader's side. It drops the packets, and makes take return err at once.
func (q *queue) abort(err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.packets = nil
	q.err = err
	q.errArrives = time.Time{}
	q.isAborted = true
	q.changed.Broadcast()
}
