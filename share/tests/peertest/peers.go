package peertest

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/bitfield"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
)

// BulkServer is a peer that serves the Liar's content. Stream handles libp2p streams, and Bulk handles bulk
// connections. If a function is nil, the Liar answers instead.
type BulkServer struct {
	*Liar
	Stream, Bulk func(node.Stream) error
}

// StartBulk runs a node that serves b until the test ends.
func StartBulk(t *testing.T, b *BulkServer) *node.Node {
	t.Helper()
	serve := func(_ context.Context, s node.Stream) error {
		fn := b.Bulk
		if _, ok := s.(interface{ Conn() network.Conn }); ok {
			fn = b.Stream
		}
		if fn == nil {
			return b.Answer(s)
		}
		return fn(s)
	}
	return runNode(t, node.Config{NoDHT: true}, func(n *node.Node) {
		n.HandleBulk(wire.DataProtocol, node.HandlerConfig{}, node.HandlerConfig{}, serve)
	})
}

// Handlers has the protocol handlers of a test peer that runs without a share.Library.
type Handlers map[protocol.ID]func(context.Context, network.Stream) error

// Start runs a node with these handlers until the test ends. If there are bootstrap peers, it waits until the
// node has joined their DHT.
func Start(t *testing.T, bootstrap []peer.AddrInfo, hs Handlers) *node.Node {
	t.Helper()
	n := runNode(t, node.Config{Bootstrap: bootstrap}, func(n *node.Node) {
		for proto, h := range hs {
			n.Handle(proto, node.HandlerConfig{}, h)
		}
	})
	if len(bootstrap) > 0 && !n.WaitDHT(t.Context()) {
		t.Fatal("a peer did not enter the DHT")
	}
	return n
}

// runNode runs a node on loopback until the test ends. handle registers its protocols.
func runNode(t *testing.T, c node.Config, handle func(*node.Node)) *node.Node {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	c.Listen = []ma.Multiaddr{ma.StringCast("/ip4/127.0.0.1/tcp/0")}
	c.NoMulticast = true
	n, err := NewNode(ctx, t, c)
	if err != nil {
		t.Fatal(err)
	}
	handle(n)
	ended := make(chan error, 1)
	go func() { ended <- n.Run(ctx) }()
	<-n.Listening()
	t.Cleanup(func() {
		cancel()
		if err := errors.Join(<-ended, n.Close()); err != nil {
			t.Errorf("stop: %v", err)
		}
	})
	return n
}

func ReadRequest(t *testing.T, s io.Reader) (tag uint32, q wire.DataRequest) {
	t.Helper()
	h, payload, err := wire.ReadFrame(s, make([]byte, wire.RequestMax))
	if err == nil {
		q, err = wire.DecodeDataRequest(h.Kind, payload)
	}
	if err != nil {
		t.Error(err)
	}
	return h.Tag, q
}

func ReadAnswer(t *testing.T, r io.Reader) (wire.Header, wire.DataAnswer) {
	t.Helper()
	h, payload, err := wire.ReadFrame(r, make([]byte, wire.AnswerMax))
	if err != nil {
		t.Fatal(err)
	}
	a, err := wire.DecodeDataAnswer(h.Kind, payload)
	if err != nil {
		t.Fatal(err)
	}
	return h, a
}

// HashOf returns the ID and the outboard (nil for one group) of data.
func HashOf(t *testing.T, data []byte) (content.ID, *content.Outboard) {
	t.Helper()
	id, o, err := disk.Hash(t.Context(), bytes.NewReader(data), int64(len(data)), true, func(int) {})
	if err != nil {
		t.Fatal(err)
	}
	return id, o
}

func Frame(kind wire.FrameType, tag uint32, parts ...[]byte) []byte {
	payload := slices.Concat(parts...)
	return append(wire.AppendHeader(nil, kind, tag, len(payload)), payload...)
}

// BE64 encodes a number as the data protocol does: 8 bytes, big-endian.
func BE64(v int64) []byte { return binary.BigEndian.AppendUint64(nil, uint64(v)) }

// Memory is a fetch.Sink that stores the content in memory. OnWrite, if set, is called before each write and
// can make it fail.
type Memory struct {
	mu      sync.Mutex
	Data    []byte
	OnWrite func(index int64) error
}

func (m *Memory) Admit(int64) error { return nil }

func (m *Memory) Prepare(size int64, _ *content.Outboard) (*bitfield.Bitfield, error) {
	m.Data = make([]byte, size)
	return nil, nil
}

func (m *Memory) Write(index int64, data []byte) error {
	if m.OnWrite != nil {
		if err := m.OnWrite(index); err != nil {
			return err
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	copy(m.Data[index*content.GroupSize:], data)
	return nil
}

// HonestMirror returns a handler that serves data and supports range requests.
func HonestMirror(data []byte) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(data))
	}
}

// StartMirror starts an HTTP server on loopback and counts its connections. The server runs until the test
// ends.
func StartMirror(t *testing.T, h http.HandlerFunc) (s *httptest.Server, conns *atomic.Int64) {
	t.Helper()
	conns = new(atomic.Int64)
	s = httptest.NewUnstartedServer(h)
	s.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew {
			conns.Add(1)
		}
	}
	s.Start()
	t.Cleanup(s.Close)
	return s, conns
}

// Pipe is one end of an in-memory stream, for tests in a synctest bubble.
type Pipe struct {
	network.Stream // always nil, because only the methods defined below are called
	pipe           net.Conn
}

func NewPipe() (a, b Pipe) {
	x, y := net.Pipe()
	return Pipe{pipe: x}, Pipe{pipe: y}
}

func (s Pipe) Read(p []byte) (int, error) { return s.pipe.Read(p) }

func (s Pipe) Write(p []byte) (int, error) { return s.pipe.Write(p) }

func (s Pipe) SetReadDeadline(at time.Time) error { return s.pipe.SetReadDeadline(at) }

func (s Pipe) SetWriteDeadline(at time.Time) error { return s.pipe.SetWriteDeadline(at) }

func (s Pipe) Reset() error { return s.pipe.Close() }

func (s Pipe) Conn() network.Conn { return PipeConn{} }

type PipeConn struct{ network.Conn }

func (PipeConn) RemotePeer() peer.ID { return "other end" }

func (PipeConn) RemoteMultiaddr() ma.Multiaddr { return ma.StringCast("/ip4/127.0.0.1/tcp/1") }
