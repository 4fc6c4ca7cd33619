package webrtc

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/transport"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/lifecycle"
	"github.com/pion/dtls/v3"
	"github.com/pion/sctp"
)

const (
	// firstStream is the ID of the stream for the Noise handshake. The page opens the other streams with even
	// IDs, and this peer those with odd IDs.
	firstStream = 0
	// streamsMax limits the streams of a connection, including those that one side has not closed yet, or whose
	// last bytes the page has not confirmed. If there are more, the connection ends.
	streamsMax = 256
	// idsMax limits the IDs of the streams that this peer opens. Firefox closes those with higher IDs.
	idsMax = 256
	// streamMemory is reserved for each stream: three messages of the largest size, and the rest.
	streamMemory = 4 * receiveMax
)

// conn is a connection to a web page.
type conn struct {
	transport   *Transport
	session     *session
	secure      *dtls.Conn
	association *sctp.Association
	scope       network.ConnManagementScope
	local, from ma.Multiaddr
	remote      peer.ID
	key         crypto.PubKey
	incoming    chan *stream

	closing sync.Once
	closed  chan struct{}
	running sync.WaitGroup // one goroutine for each stream

	mu      sync.Mutex
	streams map[uint16]bool // guarded by mu: the IDs in use
	open    int             // guarded by mu: the number of streams; the page may use an ID again before its last stream has ended here
	next    uint16          // guarded by mu: where the search for a free ID begins
	drained chans.Bell      // guarded by mu: wakes the writers of all streams when the page has received data
}

// run accepts the page's streams until the connection ends.
func (c *conn) run() {
	c.running.Go(c.closeWhenSilent)
	for {
		s, err := c.association.AcceptStream()
		if err != nil {
			return
		}
		if s.StreamIdentifier() != firstStream && c.startInboundStream(s) == nil {
			return
		}
	}
}

// closeWhenSilent closes the connection when the page has sent nothing for silenceMax.
func (c *conn) closeWhenSilent() {
	for wait := silenceMax; wait > 0; wait = silenceMax - c.session.timeSinceLastPacket() {
		select {
		case <-c.closed:
			return
		case <-time.After(wait):
		}
	}
	c.Close()
}

// startInboundStream begins to read from an SCTP stream. It returns nil if there is no room for another one.
func (c *conn) startInboundStream(in *sctp.Stream) *stream {
	s := newStream(c, in)
	s.unopened = in.StreamIdentifier() != firstStream
	if !c.startReading(s) {
		return nil
	}
	return s
}

// startReading begins to read from a stream. It returns false if there is no room for another one.
func (c *conn) startReading(s *stream) (hadRoom bool) {
	memory, err := c.reserveMemory()
	if err != nil {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.open >= streamsMax {
		memory.Done()
		return false
	}
	id := s.sctp.StreamIdentifier()
	c.streams[id] = true
	c.open++
	c.running.Go(func() {
		defer memory.Done()
		s.readMessages()
		s.awaitDataConfirmed()
		c.mu.Lock()
		defer c.mu.Unlock()
		c.open--
		delete(c.streams, id)
	})
	return true
}

// reserveMemory reserves the memory of a stream, like yamux.
func (c *conn) reserveMemory() (network.ResourceScopeSpan, error) {
	var scope network.ResourceScope = c.scope
	if p := c.scope.PeerScope(); p != nil { // nil during the handshake
		scope = p
	}
	memory, err := scope.BeginSpan()
	if err != nil {
		return nil, err
	}
	if err := memory.ReserveMemory(streamMemory, network.ReservationPriorityAlways); err != nil {
		memory.Done()
		return nil, err
	}
	return memory, nil
}

func (c *conn) OpenStream(context.Context) (network.MuxedStream, error) {
	id, err := c.findFreeStreamID()
	if err != nil {
		return nil, err
	}
	in, err := c.association.OpenStream(id, sctp.PayloadTypeWebRTCBinary)
	if err != nil {
		return nil, err
	}
	s := newStream(c, in)
	if !c.startReading(s) {
		in.Close()
		return nil, errStreams
	}
	if _, err := in.WriteSCTP(openChannel, sctp.PayloadTypeWebRTCDCEP); err != nil {
		return nil, err
	}
	return s, nil
}

var errStreams = errors.New("the connection to the page has too many streams")

func (c *conn) findFreeStreamID() (uint16, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for range idsMax / 2 {
		id := c.next
		c.next = (id + 2) % idsMax
		if !c.streams[id] {
			return id, nil
		}
	}
	return 0, errStreams
}

func (c *conn) AcceptStream() (network.MuxedStream, error) {
	select {
	case s := <-c.incoming:
		return s, nil
	case <-c.closed:
		return nil, errClosed
	}
}

var errClosed = errors.New("the connection to the page is closed")

func (c *conn) Close() error {
	c.closing.Do(func() {
		close(c.closed)
		c.association.Abort("")
		c.session.Close()
		c.scope.Done()
	})
	return nil
}

// CloseWithError ignores the code, because there is no way to send it.
func (c *conn) CloseWithError(network.ConnErrorCode) error { return c.Close() }

func (c *conn) IsClosed() bool                 { return lifecycle.IsClosed(c.closed) }
func (c *conn) As(any) bool                    { return false }
func (c *conn) LocalPeer() peer.ID             { return c.transport.local }
func (c *conn) RemotePeer() peer.ID            { return c.remote }
func (c *conn) RemotePublicKey() crypto.PubKey { return c.key }
func (c *conn) LocalMultiaddr() ma.Multiaddr   { return c.local }
func (c *conn) RemoteMultiaddr() ma.Multiaddr  { return c.from }
func (c *conn) Scope() network.ConnScope       { return c.scope }
func (c *conn) Transport() transport.Transport { return c.transport }
func (c *conn) ConnState() network.ConnectionState {
	return network.ConnectionState{Transport: "webrtc-direct"}
}
