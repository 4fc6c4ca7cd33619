package raftnode

import (
	"errors"
	"net"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/chans"
)

// At 64 kbit/s, a full message of entries takes six seconds, and a snapshot can take hours. Raft gives each message
// one deadline. And heartbeats wait behind a message that is written at once, so that the member loses its leader.
//
// So a long message is written in pieces. After each piece, the writer waits until the member answers a later request,
// usually a heartbeat. That request has waited behind the piece, so its answer shows that the piece has arrived, and
// how fast. The bytes on the stream stay the same, so the member's release does not matter.
const (
	pieceTime = time.Second // time that a piece and the answer should take; less than electionTimeout
	pieceMin  = 4 << 10     // also the size of a stream's first piece
	pieceMax  = 16 << 20

	// bytesPerSecondMin is the speed that deadlines allow for. It is half of 64 kbit/s, because other streams share the connection.
	bytesPerSecondMin = 4 << 10
	// stallMax is how long both members wait for the rest of a message.
	stallMax = 30 * time.Second

	// A member is catching up if a request has been arriving for backlogAfter. That lasts for backlogPause after the
	// last piece, so that it does not end between two such requests.
	backlogAfter = 2 * time.Second
	backlogPause = backlogAfter + 3*pieceTime
)

var errStalled = errors.New("the member has stopped answering during a long message")

// route has what all streams to one member know about the way there.
type route struct {
	mu       sync.Mutex // guards the fields below, and those of the route's pacedConns
	written  uint64     // number of the last piece; a short message is one piece
	arrived  uint64     // number of the last piece that is known to have arrived
	advanced chans.Bell // rings when arrived rises
	cancel   chans.Bell // ends the long messages that wait
	busyTill time.Time  // time until which a long message may delay heartbeats
}

// pacedConn is a stream that this member has opened.
type pacedConn struct {
	*streamConn
	route *route

	timeout   time.Duration // Raft's time limit for an answer
	pieceSize int           // limit of pending
	pending   int           // number of written bytes that may not have arrived
	since     time.Time     // when the first pending byte was written
	last      uint64        // number of this stream's last piece
	isWriting bool          // an answer that arrives meanwhile is for an earlier message
}

func (c *pacedConn) Write(b []byte) (written int, err error) {
	c.setWriting(true)
	defer c.setWriting(false)

	for written < len(b) {
		size, limit := c.reservePiece(len(b) - written)
		if size == 0 {
			if err := c.awaitArrival(); err != nil {
				return written, err
			}
			continue
		}

		if err := c.streamConn.SetDeadline(time.Now().Add(limit)); err != nil {
			return written, err
		}
		n, err := c.streamConn.Write(b[written : written+size])
		written += n
		if err != nil {
			return written, err
		}
		c.numberPiece()
	}
	return written, nil
}

func (c *pacedConn) setWriting(isWriting bool) {
	c.route.mu.Lock()
	defer c.route.mu.Unlock()
	c.isWriting = isWriting
}

// reservePiece returns how many of the wanted bytes may be written now, and the time limit for them and their answer.
func (c *pacedConn) reservePiece(wanted int) (size int, limit time.Duration) {
	c.route.mu.Lock()
	defer c.route.mu.Unlock()

	if c.pending == 0 {
		c.since = time.Now()
	}
	size = min(wanted, c.pieceSize-c.pending)
	c.pending += size

	travel := estimateTravelTime(c.pending)
	if till := time.Now().Add(travel); c.pending >= pieceMin && till.After(c.route.busyTill) {
		c.route.busyTill = till
	}
	return size, c.timeout + travel
}

// estimateTravelTime returns how long the slowest supported connection needs for this many bytes.
func estimateTravelTime(bytes int) time.Duration {
	return min(time.Duration(bytes)*time.Second/bytesPerSecondMin, stallMax)
}

func (c *pacedConn) numberPiece() {
	c.route.mu.Lock()
	defer c.route.mu.Unlock()
	c.route.written++
	c.last = c.route.written
}

// awaitArrival waits until the pending bytes have arrived.
func (c *pacedConn) awaitArrival() error {
	stalled := time.After(stallMax)
	cancelled := c.route.cancel.Next()
	for {
		c.route.mu.Lock()
		advanced := c.route.advanced.Next()
		hasArrived := c.route.arrived >= c.last
		if hasArrived {
			c.settlePending()
		}
		c.route.mu.Unlock()
		if hasArrived {
			return nil
		}

		select {
		case <-advanced:
		case <-stalled:
			return errStalled
		case <-cancelled:
			return ErrNotLeader
		case <-c.closed:
			return net.ErrClosed
		}
	}
}

// settlePending records that the pending bytes have arrived, and adapts the size of pieces to the time that they
// took. The size at most doubles, because a throttled connection lets a first burst pass at full speed. The caller holds
// route.mu.
func (c *pacedConn) settlePending() {
	took := max(time.Since(c.since), pieceTime/2)
	fitting := int(time.Duration(c.pending) * pieceTime / took)
	if took > pieceTime || fitting > c.pieceSize {
		c.pieceSize = min(max(fitting, pieceMin), pieceMax)
	}
	c.pending = 0
}

func (c *pacedConn) Read(b []byte) (int, error) {
	n, err := c.streamConn.Read(b)
	if n > 0 {
		c.recordAnswer()
	}
	return n, err
}

func (c *pacedConn) recordAnswer() {
	c.route.mu.Lock()
	defer c.route.mu.Unlock()
	if c.isWriting || c.pending == 0 {
		return
	}

	c.settlePending()
	c.route.arrived = max(c.route.arrived, c.last)
	c.route.advanced.Ring()
}

// SetDeadline is called by Raft before a request. The time limit begins again with each piece.
func (c *pacedConn) SetDeadline(t time.Time) error {
	c.route.mu.Lock()
	defer c.route.mu.Unlock()
	c.timeout = time.Until(t)
	return nil
}

// SetReadDeadline is called by Raft after a request in a pipeline.
func (c *pacedConn) SetReadDeadline(t time.Time) error {
	c.route.mu.Lock()
	travel := estimateTravelTime(c.pending)
	c.route.mu.Unlock()
	return c.streamConn.SetReadDeadline(t.Add(travel))
}

// servedConn is a stream that another member has opened. Raft's main loop reads a snapshot itself, without a
// deadline, and answers no request for a vote meanwhile. So servedConn ends a request whose sender has fallen silent.
type servedConn struct {
	*streamConn
	requestBegan time.Time // time of the first read since the last answer, or zero; Raft reads and writes in turn
}

func (c *servedConn) Read(b []byte) (int, error) {
	if !c.requestBegan.IsZero() {
		defer c.closeWhenAbandoned()()
	}

	n, err := c.streamConn.Read(b)
	if n == 0 {
		return n, err
	}

	if c.requestBegan.IsZero() {
		c.requestBegan = time.Now()
	}
	c.layer.recordRequest(c.Conn().RemotePeer(), c.requestBegan)
	return n, err
}

func (c *servedConn) Write(b []byte) (int, error) {
	c.requestBegan = time.Time{}
	return c.streamConn.Write(b)
}

// closeWhenAbandoned closes the stream after stallMax, unless stop is called. It waits only for electionTimeout if another
// member sends a request, because only candidates and leaders do that.
func (c *servedConn) closeWhenAbandoned() (stop func()) {
	began := time.Now()
	stopped := make(chan struct{})
	watch := time.AfterFunc(electionTimeout, func() {
		for time.Since(began) < stallMax && !c.layer.hasRivalSince(c.Conn().RemotePeer(), began) {
			select {
			case <-time.After(commitPause):
			case <-stopped:
				return
			}
		}
		c.Close()
	})

	return func() {
		watch.Stop()
		close(stopped)
	}
}
