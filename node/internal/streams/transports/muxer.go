package transports

import (
	"context"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/p2p/muxer/yamux"
	goyamux "github.com/libp2p/go-yamux/v5"
	"github.com/p2pshare/p2pshare/node/kit/chans"
)

// muxer is yamux with larger messages, and with a limit on unsent data.
//
// Messages of 1 MiB make a transfer a tenth faster (1,361 instead of 1,228 MB/s on two cores). The
// flow-control window of a stream starts at 512 KiB and grows to 16 MiB. The resource manager does not count
// the memory of the first 512 KiB, which a peer can fill in each stream; see peerStreams in package node. A
// larger first window would make a stream faster in its first second at 80 ms round trip, but large transfers
// use bulk connections, which have no such windows.
//
// For a slow peer, yamux queues up to 64 messages of any size, which takes 11 MiB of memory for each download
// of a large file. So muxer makes writers wait until queued data was sent. All connections share unsentMax
// equally.
type muxer struct {
	server, client *yamux.Transport // for inbound and outbound connections
	unsent         unsentCounter
}

const (
	// unsentMax limits the size of all send queues together. With very many connections, the total can be
	// larger, because each connection may always queue unsentLeast.
	unsentMax = 64 << 20
	// unsentMost is the largest send queue of one connection. A longer queue makes no transfer faster,
	// because the operating system also queues about as much data.
	unsentMost  = 2 << 20
	unsentLeast = 64 << 10
	// slowLine is added to yamux's time limit for sending a message. yamux's own limit would also end
	// connections that are only slow. Package liveness detects dead ones.
	slowLine  = 25 * time.Second
	muxHeader = 12
	// pingEvery is the time between two pings by the peer that has opened a connection. Pings show that the connection
	// works, and measure the round trip time. They also keep the mapping of a NAT, which lasts at least four minutes
	// for TCP (Hätönen et al., An experimental study of home gateway characteristics, 2010). A member of the
	// DHT has more than a hundred idle connections, so frequent pings would be most of its traffic.
	pingEvery = 90 * time.Second
	// silenceMax is the time without data after which the other peer also sends a ping. It is longer than pingEvery by
	// more than a round trip. TCP's own probes begin even later, so that the system usually sends none.
	silenceMax  = pingEvery + 20*time.Second
	probesAfter = 2 * pingEvery
	// acceptedPingEvery is the time between two pings by the other peer, which only needs to measure the round trip time.
	acceptedPingEvery = 5 * time.Minute
)

func NewMuxer() *muxer {
	server := *yamux.DefaultTransport.Config()
	server.InitialStreamWindowSize = 512 << 10
	server.MaxMessageSize = 1 << 20
	server.MeasureRTTInterval = acceptedPingEvery
	server.KeepAliveInterval = silenceMax
	client := server
	client.MeasureRTTInterval = pingEvery
	return &muxer{server: (*yamux.Transport)(&server), client: (*yamux.Transport)(&client)}
}

func (m *muxer) NewConn(c net.Conn, isServer bool, scope network.PeerScope) (network.MuxedConn, error) {
	below := &sentConn{Conn: c, queue: &sendQueue{all: &m.unsent}}
	side := m.client
	if isServer {
		side = m.server
	}
	muxed, err := side.NewConn(below, isServer, scope)
	if err != nil {
		return nil, err
	}
	return &queuedConn{muxed, below}, nil
}

// unsentCounter counts the connections with a send queue that is not empty.
type unsentCounter struct{ conns atomic.Int64 }

// perConnQueueLimit returns the maximum size of one connection's send queue.
func (u *unsentCounter) perConnQueueLimit() int {
	return min(max(unsentMax/max(int(u.conns.Load()), 1), unsentLeast), unsentMost)
}

// sendQueue limits the unsent data of one connection.
type sendQueue struct {
	all   *unsentCounter
	meter sendMeter

	mu     sync.Mutex
	bytes  int        // guarded by mu: number of queued bytes; may be negative for a moment, because data may be sent before it is counted
	closed bool       // guarded by mu
	change chans.Bell // guarded by mu: wakes waiting writers when the queue gets shorter or the connection closes
}

// adjustQueuedBytes changes the number of queued bytes by n, which is negative for sent data.
func (q *sendQueue) adjustQueuedBytes(n int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.closed {
		return
	}
	before := q.bytes
	q.bytes += n
	switch {
	case before <= 0 && q.bytes > 0:
		q.all.conns.Add(1)
	case before > 0 && q.bytes <= 0:
		q.all.conns.Add(-1)
	}
	if n < 0 {
		q.change.Ring()
	}
}

func (q *sendQueue) close() {
	q.mu.Lock()
	defer q.mu.Unlock()
	if !q.closed && q.bytes > 0 {
		q.all.conns.Add(-1)
	}
	q.closed = true
	q.change.Ring()
}

// writeAllowance returns how many bytes one write may add to the queue. If the queue is full, it returns 0 and a
// channel that is closed when there may be room again.
func (q *sendQueue) writeAllowance() (bytes int, change <-chan struct{}) {
	q.mu.Lock()
	defer q.mu.Unlock()
	part := min(q.all.perConnQueueLimit(), q.meter.queueMax())
	if q.closed || q.bytes < part {
		return part, nil
	}
	return 0, q.change.Next()
}

// sentConn is the connection below a multiplexer. The multiplexer calls Write once for each message.
type sentConn struct {
	net.Conn
	queue    *sendQueue
	received atomic.Int64 // in bytes
}

// ReceivedBytes returns how many bytes c has received, or 0 if it is not a TCP connection.
func ReceivedBytes(c network.Conn) int64 {
	var below *sentConn
	if !c.As(&below) {
		return 0
	}
	return below.received.Load()
}

func (c *sentConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.received.Add(int64(n))
	return n, err
}

func (c *sentConn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	c.queue.meter.recordSent(n, time.Now())
	if data := len(b) - muxHeader; data > 0 {
		c.queue.adjustQueuedBytes(-data)
	}
	return n, err
}

// SetWriteDeadline extends the deadline by slowLine. yamux closes the connection if sending a message takes
// longer than 5 to 10 s, which is too short for a large message when 30 people share a slow line.
func (c *sentConn) SetWriteDeadline(t time.Time) error {
	if !t.IsZero() {
		t = t.Add(slowLine)
	}
	return c.Conn.SetWriteDeadline(t)
}

func (c *sentConn) Close() error {
	c.queue.close()
	return c.Conn.Close()
}

// queuedConn is a multiplexed connection whose streams wait for room in its send queue.
type queuedConn struct {
	network.MuxedConn
	below *sentConn
}

func (c *queuedConn) As(target any) bool {
	if t, ok := target.(**sentConn); ok {
		*t = c.below
		return true
	}
	return c.MuxedConn.As(target)
}

func (c *queuedConn) OpenStream(ctx context.Context) (network.MuxedStream, error) {
	s, err := c.MuxedConn.OpenStream(ctx)
	if err != nil {
		return nil, err
	}
	return newQueuedStream(s, c.below.queue), nil
}

func (c *queuedConn) AcceptStream() (network.MuxedStream, error) {
	s, err := c.MuxedConn.AcceptStream()
	if err != nil {
		return nil, err
	}
	return newQueuedStream(s, c.below.queue), nil
}

type queuedStream struct {
	network.MuxedStream
	queue *sendQueue
	done  chan struct{} // closed when the stream accepts no more data
	end   func()        // closes done; may be called repeatedly
	until atomic.Int64  // the write deadline in Unix nanoseconds; 0: none
}

func newQueuedStream(s network.MuxedStream, q *sendQueue) *queuedStream {
	done := make(chan struct{})
	return &queuedStream{MuxedStream: s, queue: q, done: done, end: sync.OnceFunc(func() { close(done) })}
}

func (s *queuedStream) Write(b []byte) (written int, err error) {
	for {
		room, change := s.queue.writeAllowance()
		if change != nil {
			if err := s.awaitChange(change); err != nil {
				return written, err
			}
			continue
		}
		piece := b[written:min(len(b), written+room, written+s.queue.meter.messageMax())]
		n, err := s.MuxedStream.Write(piece)
		s.queue.adjustQueuedBytes(n)
		written += n
		if err != nil || written == len(b) {
			return written, translateDeadline(err)
		}
	}
}

func (s *queuedStream) Read(b []byte) (int, error) {
	n, err := s.MuxedStream.Read(b)
	return n, translateDeadline(err)
}

// translateDeadline replaces yamux's error for a deadline by the one that all other transports return.
func translateDeadline(err error) error {
	if err == goyamux.ErrTimeout {
		return os.ErrDeadlineExceeded
	}
	return err
}

// deadlineLook is how often a waiting write checks its deadline.
const deadlineLook = 250 * time.Millisecond

// awaitChange waits until the channel change is closed, the write deadline passes, or the stream ends.
func (s *queuedStream) awaitChange(change <-chan struct{}) error {
	look := time.Tick(deadlineLook)
	for {
		select {
		case <-change:
			return nil
		case <-s.done:
			return network.ErrReset
		case now := <-look:
			if until := s.until.Load(); until != 0 && now.UnixNano() >= until {
				return os.ErrDeadlineExceeded
			}
		}
	}
}

func (s *queuedStream) SetDeadline(t time.Time) error {
	s.storeDeadline(t)
	return s.MuxedStream.SetDeadline(t)
}

func (s *queuedStream) SetWriteDeadline(t time.Time) error {
	s.storeDeadline(t)
	return s.MuxedStream.SetWriteDeadline(t)
}

func (s *queuedStream) storeDeadline(t time.Time) {
	if t.IsZero() {
		s.until.Store(0)
		return
	}
	s.until.Store(t.UnixNano())
}

func (s *queuedStream) Close() error {
	s.end()
	return s.MuxedStream.Close()
}

func (s *queuedStream) CloseWrite() error {
	s.end()
	return s.MuxedStream.CloseWrite()
}

func (s *queuedStream) Reset() error {
	s.end()
	return s.MuxedStream.Reset()
}

func (s *queuedStream) ResetWithError(code network.StreamErrorCode) error {
	s.end()
	return s.MuxedStream.ResetWithError(code)
}
