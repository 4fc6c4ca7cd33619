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
}

type packet struct {
	data []byte
	from net.Addr
}

func newQueue() *queue {
	q := new(queue)
	q.changed.L = &q.mu
	return q
}

// put adds a copy of data. It returns false if the queue has ended.
func (q *queue) put(data []byte, from net.Addr) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.err == nil && len(data) > 0 {
		q.packets = append(q.packets, packet{bytes.Clone(data), from})
		q.changed.Broadcast()
	}
	return q.err == nil
}

// take waits for the next packet. What does not fit into p stays in the queue.
func (q *queue) take(p []byte) (n int, from net.Addr, err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.packets) == 0 {
		switch {
		case q.err != nil:
			return 0, nil, q.err
		case q.deadline.IsZero():
			q.changed.Wait()
		case time.Now().Before(q.deadline):
			timer := time.AfterFunc(time.Until(q.deadline), q.wake)
			q.changed.Wait()
			timer.Stop()
		default:
			return 0, nil, os.ErrDeadlineExceeded
		}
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

// end makes take return err after the last packet, unless the queue has ended before.
func (q *queue) end(err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.err == nil {
		q.err = err
	}
	q.changed.Broadcast()
}

// abort drops the packets, and makes take return err.
func (q *queue) abort(err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.packets = nil
	q.err = err
	q.changed.Broadcast()
}
