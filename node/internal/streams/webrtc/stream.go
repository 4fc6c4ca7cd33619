package webrtc

import (
	"bufio"
	"errors"
	"io"
	"os"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/p2p/transport/webrtc/pb"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/pion/sctp"
	"google.golang.org/protobuf/encoding/protodelim"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
)

const (
	// sendMax is the size of the largest message that all implementations accept. dataMax is the part of it
	// that can be data.
	sendMax = 16 << 10
	dataMax = sendMax - 16
	// receiveMax is the size of the largest message that a page may send.
	receiveMax = 64 << 10
	// aheadMax is how many unsent bytes may be queued, in addition to those in flight to the page. A longer
	// queue would delay new streams.
	aheadMax = 64 << 10
	// flightMax limits the bytes on the way to a page. It is enough for 40 MB/s and a round trip of 100 ms.
	flightMax = 4 << 20
	// Waiting writers wake up each time the page has received wakeStep more bytes of a stream.
	wakeStep = 16 << 10
	// ackWait is how long a closed stream waits until the page confirms that it has received everything.
	ackWait = 10 * time.Second
)

// stream is a data channel. Its messages and flags are in the specification of webrtc-direct.
type stream struct {
	conn *conn
	sctp *sctp.Stream

	unopened bool // the page must open the data channel first; only used by readMessages

	mu       sync.Mutex
	change   chans.Bell // guarded by mu, like the fields below; wakes Read, Write and readMessages
	unread   []byte
	readErr  error // returned by Read after unread; nil: the page may send more
	writeErr error // returned by Write; nil: the stream is open
	acked    bool  // the page expects nothing more from this side
	finished bool  // the page has sent FIN
	readBy   time.Time
	writeBy  time.Time
	late     *time.Timer // ends the wait for acked; nil before Close
}

func newStream(c *conn, in *sctp.Stream) *stream {
	s := &stream{conn: c, sctp: in}
	in.OnBufferedAmountLow(func() {
		s.rearmDrainCallback()
		c.mu.Lock()
		defer c.mu.Unlock()
		c.drained.Ring()
	})
	return s
}

// # Data channels
//
// The side that opens a data channel sends a message, which the other side confirms (RFC 8832).
var (
	openChannel    = []byte{3, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0} // reliable, without a name
	confirmChannel = []byte{2}
)

var errUnopened = errors.New("the page has not opened the data channel")

// messageReader returns the content of a data channel's messages. libp2p's messages don't have to begin where
// those of the data channel begin.
type messageReader struct {
	stream *stream
	buf    []byte
	rest   []byte // of the last message, within buf
}

func (m *messageReader) Read(p []byte) (int, error) {
	for len(m.rest) == 0 {
		n, kind, err := m.stream.sctp.ReadSCTP(m.buf)
		if errors.Is(err, io.ErrShortBuffer) && n <= receiveMax {
			m.buf = make([]byte, n)
			continue
		}
		if err != nil {
			return 0, err
		}
		switch {
		case !m.stream.unopened:
			if kind == sctp.PayloadTypeWebRTCBinary {
				m.rest = m.buf[:n]
			}
		case kind != sctp.PayloadTypeWebRTCDCEP || n == 0 || m.buf[0] != openChannel[0]:
			return 0, errUnopened
		default:
			m.stream.unopened = false
			m.stream.sctp.WriteSCTP(confirmChannel, sctp.PayloadTypeWebRTCDCEP)
			select {
			case m.stream.conn.incoming <- m.stream:
			case <-m.stream.conn.closed:
			}
		}
	}
	n := copy(p, m.rest)
	m.rest = m.rest[n:]
	return n, nil
}

// readMessages handles the page's messages until the page closes the data channel. If the page breaks the protocol, the
// connection ends.
func (s *stream) readMessages() {
	in := bufio.NewReaderSize(&messageReader{stream: s}, 64)
	for {
		m := new(pb.Message)
		err := protodelim.UnmarshalOptions{MaxSize: receiveMax}.UnmarshalFrom(in, m)
		if err != nil {
			if !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
				s.conn.Close()
			}
			s.mu.Lock()
			defer s.mu.Unlock()
			s.endLocally(&network.StreamError{Remote: true, TransportError: err})
			return
		}
		if len(m.Message) > 0 {
			s.deliverData(m.Message)
		}
		if m.Flag != nil {
			s.applyControlFlag(m.GetFlag(), network.StreamErrorCode(m.GetErrorCode()))
		}
	}
}

// awaitDataConfirmed waits until the page has confirmed everything that was sent to it. Otherwise the page
// could open and close streams without end, and the answers would fill the memory.
func (s *stream) awaitDataConfirmed() {
	s.rearmDrainCallback()
	for {
		s.conn.mu.Lock()
		drained := s.conn.drained.Next()
		s.conn.mu.Unlock()
		if s.sctp.BufferedAmount() == 0 {
			return
		}
		select {
		case <-drained:
		case <-s.conn.closed:
			return
		}
	}
}

// deliverData waits until the previous data was read, and then passes data to Read.
func (s *stream) deliverData(data []byte) {
	for {
		s.mu.Lock()
		if s.readErr != nil { // the reader has closed its side
			s.mu.Unlock()
			return
		}
		if len(s.unread) == 0 {
			s.unread = data
			s.change.Ring()
			s.mu.Unlock()
			return
		}
		changed := s.change.Next()
		s.mu.Unlock()
		select {
		case <-changed:
		case <-s.conn.closed:
			s.mu.Lock()
			defer s.mu.Unlock()
			s.endLocally(&network.StreamError{Remote: true, TransportError: errClosed}) // a FIN may follow, but data is missing
			return
		}
	}
}

func (s *stream) applyControlFlag(flag pb.Message_Flag, code network.StreamErrorCode) {
	s.mu.Lock()
	defer s.mu.Unlock()
	reset := &network.StreamError{Remote: true, ErrorCode: code}
	switch flag {
	case pb.Message_FIN:
		if s.finished {
			return
		}
		s.finished = true
		if s.readErr == nil {
			s.readErr = io.EOF
		}
		s.sendMessage(&pb.Message{Flag: pb.Message_FIN_ACK.Enum()})
	case pb.Message_FIN_ACK:
		s.acked = true
	case pb.Message_STOP_SENDING:
		s.stopWriting(reset)
	case pb.Message_RESET:
		s.stopReading(reset)
		s.stopWriting(reset)
	}
	s.wakeAndCloseIfDone()
}

// stopReading makes Read return err, unless it already returns an error. The caller holds s.mu.
func (s *stream) stopReading(err error) {
	if s.readErr == nil {
		s.readErr = err
		s.unread = nil
	}
}

// stopWriting makes Write return err. The page expects nothing more. The caller holds s.mu.
func (s *stream) stopWriting(err error) {
	if !s.acked {
		s.writeErr = err
		s.acked = true
	}
}

// wakeAndCloseIfDone wakes the goroutines that use the stream. It closes the data channel when both directions have
// ended. The caller holds s.mu.
func (s *stream) wakeAndCloseIfDone() {
	s.change.Ring()
	if s.readErr != nil && s.acked {
		if s.late != nil {
			s.late.Stop()
		}
		s.sctp.Close()
	}
}

// endLocally ends both directions, without a message to the page. The caller holds s.mu.
func (s *stream) endLocally(err error) {
	s.stopReading(err)
	s.stopWriting(err)
	s.wakeAndCloseIfDone()
}

// sendMessage sends a message. It does not wait. The length is a message of its own in the data channel, because
// libp2p in Go can't read it otherwise. The caller holds s.mu.
func (s *stream) sendMessage(m *pb.Message) error {
	b, err := proto.Marshal(m)
	if err != nil {
		return err
	}
	for _, part := range [][]byte{protowire.AppendVarint(nil, uint64(len(b))), b} {
		if _, err := s.sctp.WriteSCTP(part, sctp.PayloadTypeWebRTCBinary); err != nil {
			return &network.StreamError{TransportError: err}
		}
	}
	return nil
}

func (s *stream) Read(p []byte) (int, error) {
	for {
		s.mu.Lock()
		if len(s.unread) > 0 {
			n := copy(p, s.unread)
			s.unread = s.unread[n:]
			if len(s.unread) == 0 {
				s.change.Ring()
			}
			s.mu.Unlock()
			return n, nil
		}
		changed := s.change.Next()
		err := s.readErr
		by := s.readBy
		s.mu.Unlock()
		if err == nil {
			err = awaitEitherChange(by, changed, nil)
		}
		if err != nil {
			return 0, err
		}
	}
}

func (s *stream) Write(p []byte) (n int, err error) {
	for n < len(p) {
		if err := s.awaitSendBufferSpace(); err != nil {
			return n, err
		}
		piece := p[n:min(n+dataMax, len(p))]
		s.mu.Lock()
		err := s.writeErr
		if err == nil {
			err = s.sendMessage(&pb.Message{Message: piece})
		}
		s.mu.Unlock()
		if err != nil {
			return n, err
		}
		s.rearmDrainCallback()
		n += len(piece)
	}
	return n, nil
}

// awaitSendBufferSpace waits until the connection can send another message soon.
func (s *stream) awaitSendBufferSpace() error {
	for {
		s.conn.mu.Lock()
		drained := s.conn.drained.Next()
		s.conn.mu.Unlock()
		s.mu.Lock()
		changed := s.change.Next()
		err := s.writeErr
		by := s.writeBy
		s.mu.Unlock()
		if err != nil {
			return err
		}
		if !by.IsZero() && time.Now().After(by) {
			return os.ErrDeadlineExceeded
		}
		if s.conn.association.BufferedAmount() < int(min(s.conn.association.CWND(), flightMax))+aheadMax {
			return nil
		}
		if err := awaitEitherChange(by, changed, drained); err != nil {
			return err
		}
	}
}

// rearmDrainCallback makes pion/sctp call the function of OnBufferedAmountLow when the page has received the next
// wakeStep bytes of this stream. pion only calls it when the amount falls below a threshold.
func (s *stream) rearmDrainCallback() {
	for {
		now := s.sctp.BufferedAmount()
		low := now - min(now, wakeStep)
		s.sctp.SetBufferedAmountLowThreshold(low)
		if now == 0 || s.sctp.BufferedAmount() > low {
			return
		}
	}
}

// awaitEitherChange waits for one of two changes. It returns an error when the deadline has passed. The zero
// time means no deadline.
func awaitEitherChange(deadline time.Time, a, b <-chan struct{}) error {
	var late <-chan time.Time
	if !deadline.IsZero() {
		late = time.After(time.Until(deadline))
	}
	select {
	case <-a:
	case <-b:
	case <-late:
		return os.ErrDeadlineExceeded
	}
	return nil
}

var errStreamClosed = errors.New("the stream is closed")

func (s *stream) CloseWrite() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.writeErr != nil {
		return nil
	}
	s.writeErr = errStreamClosed
	s.change.Ring()
	return s.sendMessage(&pb.Message{Flag: pb.Message_FIN.Enum()})
}

func (s *stream) CloseRead() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unread = nil
	if s.readErr != nil {
		return nil
	}
	err := s.sendMessage(&pb.Message{Flag: pb.Message_STOP_SENDING.Enum()})
	s.stopReading(errStreamClosed)
	s.wakeAndCloseIfDone()
	return err
}

func (s *stream) Close() error {
	err := errors.Join(s.CloseWrite(), s.CloseRead())
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.acked && s.late == nil {
		s.late = time.AfterFunc(ackWait, func() {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.endLocally(errStreamClosed)
		})
	}
	return err
}

func (s *stream) Reset() error { return s.ResetWithError(0) }

func (s *stream) ResetWithError(code network.StreamErrorCode) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.acked && s.readErr != nil {
		return nil
	}
	err := s.sendMessage(&pb.Message{Flag: pb.Message_RESET.Enum(), ErrorCode: new(uint32(code))})
	s.endLocally(&network.StreamError{ErrorCode: code})
	return err
}

func (s *stream) SetReadDeadline(t time.Time) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.readBy = t
	s.change.Ring()
	return nil
}

func (s *stream) SetWriteDeadline(t time.Time) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.writeBy = t
	s.change.Ring()
	return nil
}

func (s *stream) SetDeadline(t time.Time) error {
	return errors.Join(s.SetReadDeadline(t), s.SetWriteDeadline(t))
}
