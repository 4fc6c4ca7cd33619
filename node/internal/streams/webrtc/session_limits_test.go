package webrtc

import (
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/p2p/transport/webrtc/pb"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/pion/dtls/v3"
	"github.com/pion/sctp"
	"github.com/pion/stun/v3"
)

const pageAddr = "198.51.100.1:5000"

// record returns a DTLS record.
func record(kind, epoch byte, content ...byte) []byte {
	return append([]byte{kind, 254, 253, 0, epoch, 0, 0, 0, 0, 1, 0, 0, byte(len(content))}, content...)
}

func TestRepeatedFINsGetOneAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &connected{}
		connect(t, n)
		defer n.close()
		open, err := n.server.OpenStream(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		s := open.(*stream)
		s.applyControlFlag(pb.Message_FIN, 0)
		once := s.sctp.BufferedAmount()
		s.applyControlFlag(pb.Message_FIN, 0)
		if twice := s.sctp.BufferedAmount(); twice != once {
			t.Errorf("%d bytes wait for the page after one FIN, and %d after two", once, twice)
		}
	})
}

func TestEarlyBytesAreLimited(t *testing.T) {
	at := netip.MustParseAddrPort(pageAddr)
	s := newSession(nil, at, "")
	for range packetsMax {
		s.receivePacket(make([]byte, 1<<10), at)
	}
	if got := len(s.packets) << 10; got != earlyMax {
		t.Errorf("a page without a peer ID sent %d bytes, want %d", got, earlyMax)
	}
}

// TestForgedPacketsLeaveTheConnection sends unencrypted records from the address of a connected page.
func TestForgedPacketsLeaveTheConnection(t *testing.T) {
	alert := record(21, 0, 2, 0)
	data := record(23, 1, make([]byte, 40)...)
	for what, p := range map[string][]byte{"an alert": alert, "an alert after data": append(data, alert...), "data": record(23, 0, 1)} {
		synctest.Test(t, func(t *testing.T) {
			n := &connected{}
			connect(t, n)
			defer n.close()
			n.sockets[pageAddr].WriteTo(p, n.listener.Addr())
			if _, err := n.page.OpenStream(t.Context()); err != nil {
				t.Fatal(err)
			}
			if _, err := n.server.AcceptStream(); err != nil {
				t.Errorf("the connection ended after %s: %v", what, err)
			}
		})
	}
}

func TestHandshakeMessagesAreDroppedLater(t *testing.T) {
	data := record(23, 1, 0)
	for _, c := range []struct {
		packet []byte
		want   bool
	}{
		{data, true},
		{append(record(21, 1, 0), data...), true},
		{record(22, 1, 0), false},
		{record(25, 1, 0), false}, // may contain a handshake message
		{append(data, record(22, 1, 0)...), false},
		{data[:len(data)-1], false},
		{data[:5], false},
	} {
		if got := isEncrypted(c.packet); got != c.want {
			t.Errorf("isEncrypted(%x) = %v, want %v", c.packet, got, c.want)
		}
	}
}

// TestStreamsCountUntilTheyEnd has a page that uses the ID of a stream again while the last one is still read.
func TestStreamsCountUntilTheyEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &connected{}
		connect(t, n)
		defer n.close()
		server := n.server.(*conn)
		in, err := server.association.OpenStream(2, sctp.PayloadTypeWebRTCBinary)
		if err != nil {
			t.Fatal(err)
		}
		for range streamsMax {
			server.startInboundStream(in)
		}
		if server.startInboundStream(in) != nil {
			t.Errorf("a connection has more than %d streams", streamsMax)
		}
	})
}

// TestUnconfirmedAnswersCount has a page that closes a stream, but confirms nothing that it gets.
func TestUnconfirmedAnswersCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &connected{}
		connect(t, n)
		defer n.close()
		server := n.server.(*conn)
		n.mu.Lock()
		delete(n.sockets, pageAddr) // the page gets nothing more
		n.mu.Unlock()
		s, err := n.page.OpenStream(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if _, err := n.server.AcceptStream(); err != nil {
			t.Fatal(err)
		}
		s.Reset()
		time.Sleep(time.Second) // on the simulated clock
		server.mu.Lock()
		defer server.mu.Unlock()
		if server.open != 2 {
			t.Errorf("%d streams are open, want the first one and the one with an answer on its way", server.open)
		}
	})
}

func TestStreamsMustBeOpened(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &connected{}
		connect(t, n)
		defer n.close()
		s, err := n.page.association.OpenStream(2, sctp.PayloadTypeWebRTCBinary)
		if err != nil {
			t.Fatal(err)
		}
		s.Write([]byte{1})
		s.SetReadDeadline(time.Now().Add(time.Second))
		if _, err := s.Read(make([]byte, 1)); errors.Is(err, os.ErrDeadlineExceeded) {
			t.Error("the page uses a stream that it has not opened")
		}
	})
}

// TestSmallPacketsAreLimited has a page that sends many messages of one byte, and no reader for them. Each message takes
// much more memory than one byte.
func TestSmallPacketsAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &connected{}
		connect(t, n)
		defer n.close()
		s, err := n.page.OpenStream(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		for range receiveEntries {
			if _, err := s.Write([]byte{1}); err != nil {
				break
			}
		}
		select {
		case <-n.server.(*conn).closed:
		case <-time.After(time.Second):
			t.Error("the connection is still open")
		}
	})
}

// fullScope has no memory left. It answers when wait is closed.
type fullScope struct {
	network.NullScope
	wait chan struct{}
}

func (s *fullScope) PeerScope() network.PeerScope { return s }

func (s *fullScope) BeginSpan() (network.ResourceScopeSpan, error) {
	<-s.wait
	return nil, network.ErrResourceLimitExceeded
}

func TestStreamsReserveMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &connected{}
		connect(t, n)
		defer n.close()
		full := &fullScope{wait: make(chan struct{})}
		close(full.wait)
		n.server.(*conn).scope = full
		if _, err := n.server.OpenStream(t.Context()); err == nil {
			t.Error("a stream was opened without memory for it")
		}
	})
}

// countingManager counts the connections.
type countingManager struct {
	network.NullResourceManager
	opened atomic.Int32
}

func (m *countingManager) OpenConnection(network.Direction, bool, ma.Multiaddr) (network.ConnManagementScope, error) {
	m.opened.Add(1)
	return &network.NullScope{}, nil
}

func TestForgedHandshakesDoNotCountAsConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &internet{}
		l := n.server(t)
		defer l.Close()
		resources := new(countingManager)
		l.transport.resources = resources
		page := n.listen(pageAddr)
		page.WriteTo(clientHello(t, n), l.Addr())
		if page.next() == nil {
			t.Fatal("the ClientHello gets no answer")
		}
		if got := resources.opened.Load(); got != 0 {
			t.Errorf("a ClientHello counts as %d connections of its address", got)
		}
	})
}

// TestDTLSIsClosedAfterAnError ends SCTP by an error of DTLS, such as a warning from the page. SCTP has ended
// completely before the connection notices it.
func TestDTLSIsClosedAfterAnError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &connected{}
		connect(t, n)
		secure := n.server.(*conn).secure
		full := &fullScope{wait: make(chan struct{})}
		n.server.(*conn).scope = full
		first, err := n.page.association.OpenStream(firstStream, sctp.PayloadTypeWebRTCBinary)
		if err != nil {
			t.Fatal(err)
		}
		newStream(n.page, first).Write(make([]byte, 2*dataMax)) // so that its reader waits, too
		if _, err := n.page.OpenStream(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second) // on the simulated clock
		secure.SetReadDeadline(time.Unix(0, 0))
		synctest.Wait()
		close(full.wait)
		n.close()
		if _, err := secure.Write([]byte{0}); !errors.Is(err, dtls.ErrConnClosed) {
			t.Errorf("Write after the end = %v, want %v", err, dtls.ErrConnClosed)
		}
	})
}

// TestPagesConnectDuringAFlood has a page that connects while many machines begin handshakes, and never answer.
func TestPagesConnectDuringAFlood(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &internet{delay: 20 * time.Millisecond}
		l := n.server(t)
		defer l.Close()
		first := clientHello(t, n)
		var flood sync.WaitGroup
		defer flood.Wait()
		flood.Go(func() {
			for i := range 2 * handshakesMax {
				n.listen(fmt.Sprintf("100.64.%d.1:1000", i%256)).WriteTo(first, l.Addr())
				time.Sleep(time.Millisecond) // on the simulated clock
			}
		})
		go l.Accept()
		c, err := n.dial(t, pageAddr, l)
		if err != nil {
			t.Fatal(err)
		}
		c.Close()
		c.running.Wait()
	})
}

func TestCutStreamsDoNotEndWithEOF(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &connected{}
		connect(t, n)
		defer n.close()
		s, err := n.page.OpenStream(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		other, err := n.server.AcceptStream()
		if err != nil {
			t.Fatal(err)
		}
		io.WriteString(s, "one")
		io.WriteString(s, "two")
		s.CloseWrite()
		other.Read(make([]byte, 1))
		time.Sleep(time.Second) // on the simulated clock
		n.page.Close()
		n.server.AcceptStream() // returns when the connection has ended
		synctest.Wait()
		if got, err := io.ReadAll(other); err == nil {
			t.Errorf("the stream ended with %q and no error, want all bytes or an error", got)
		}
	})
}

// TestPageChangesItsAddressEarly has a page that sends data from a second address before its next check.
func TestPageChangesItsAddressEarly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := new(connected)
		n.listener = n.internet.server(t)
		go n.listener.Accept()
		first, second := n.listen(pageAddr), n.listen("203.0.113.1:6000")
		ask, _ := checkFrom("abcd")
		for _, s := range []*socket{first, second} {
			s.WriteTo(ask.Raw, n.listener.Addr())
			if s.next() == nil {
				t.Fatal("the first check gets no answer")
			}
		}
		var err error
		n.page, err = n.dial(t, pageAddr, n.listener)
		if err != nil {
			t.Fatal(err)
		}
		defer n.close()
		second.WriteTo(record(23, 1, 0), n.listener.Addr())
		second.WriteTo(ask.Raw, n.listener.Addr())
		if second.next() == nil {
			t.Error("the page can't use its second address")
		}
	})
}

func TestEndedSessionsWithoutNamesAreForgotten(t *testing.T) {
	at := netip.MustParseAddrPort(pageAddr)
	l := &listener{sessions: map[netip.AddrPort]*session{}, callers: map[netip.AddrPort]caller{}}
	s := newSession(l, at, "")
	l.sessions[at] = s
	l.removeSession(s)
	if len(l.callers) != 0 {
		t.Errorf("%v is left of a session that sent no check", l.callers)
	}
}

func TestAddressesOfAPageAreLimited(t *testing.T) {
	l := &listener{transport: new(Transport), sessions: map[netip.AddrPort]*session{}, names: map[string]*session{}, callers: map[netip.AddrPort]caller{}}
	l.names["page"] = newSession(l, netip.MustParseAddrPort(pageAddr), "page")
	for port := range uint16(2 * addrsPerPage) {
		at := netip.AddrPortFrom(netip.MustParseAddr("198.51.100.1"), port)
		l.recordPageAddr(at, "page")
		l.addPageAddrIfVerified(stun.MustBuild(l.transport.transactionID(at)), at)
	}
	if len(l.sessions) != addrsPerPage {
		t.Errorf("a page has added %d addresses, want %d", len(l.sessions), addrsPerPage)
	}
}

func TestStreamIDsSuitFirefox(t *testing.T) {
	c := &conn{streams: map[uint16]bool{1: true}, next: 1}
	for range 1000 {
		if id, err := c.findFreeStreamID(); err != nil || id%2 != 1 || id == 1 || id >= 256 {
			t.Fatalf("findFreeStreamID() = %d, %v, want a free odd ID below 256", id, err)
		}
	}
}

// TestNewPageAtAnOldAddress has a NAT that gives the address of a page that is gone to another one.
func TestNewPageAtAnOldAddress(t *testing.T) {
	at := netip.MustParseAddrPort(pageAddr)
	l := &listener{sessions: map[netip.AddrPort]*session{}}
	s := newSession(l, at, "old")
	l.sessions[at] = s
	s.heard.Store(0)
	l.recordPageAddr(at, "new")
	if s.heard.Load() != 0 {
		t.Error("the new page keeps the old session alive")
	}
	l.recordPageAddr(at, "old")
	if s.heard.Load() == 0 {
		t.Error("the checks of a page don't keep its session alive")
	}
}
