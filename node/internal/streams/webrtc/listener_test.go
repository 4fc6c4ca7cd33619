package webrtc

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/pion/dtls/v3"
)

// connected has a page with a connection to a listener.
type connected struct {
	internet
	listener *listener
	page     *conn
	server   network.MuxedConn
}

func connect(t *testing.T, n *connected) {
	t.Helper()
	n.listener = n.internet.server(t)
	accepted := make(chan network.MuxedConn, 1)
	go func() {
		c, err := n.listener.Accept()
		if err == nil {
			accepted <- c
		}
	}()
	var err error
	n.page, err = n.dial(t, "198.51.100.1:5000", n.listener)
	if err != nil {
		t.Fatal(err)
	}
	n.server = <-accepted
}

func (n *connected) close() {
	n.page.Close()
	n.page.running.Wait()
	n.listener.Close()
}

// TestDownloadUsesTheLine has a page that downloads over a line of 5 MB/s. libp2p's transport reaches 0.4 MB/s.
func TestDownloadUsesTheLine(t *testing.T) {
	testset.Slow(t)
	synctest.Test(t, func(t *testing.T) {
		n := &connected{internet: internet{delay: 40 * time.Millisecond, rate: 5e6, queue: 256 << 10}}
		connect(t, n)
		defer n.close()
		const size = 4_000_000
		go func() {
			s, err := n.server.AcceptStream()
			if err != nil {
				return
			}
			s.Write(make([]byte, size))
			s.Close()
		}()
		s, err := n.page.OpenStream(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		got, err := io.Copy(io.Discard, s)
		if err != nil || got != size {
			t.Fatalf("it got %d bytes and %v, want %d", got, err, size)
		}
		if speed := size / time.Since(began).Seconds() / 1e6; speed < 1.5 {
			t.Errorf("the download ran at %.1f of 5 MB/s, want at least 1.5", speed)
		}
		s.Close()
	})
}

func TestStreamsEndInEachDirection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &connected{internet: internet{delay: 10 * time.Millisecond}}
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
		question := strings.Repeat("question ", 10_000)
		go func() {
			io.WriteString(s, question)
			s.CloseWrite()
		}()
		if got, err := io.ReadAll(other); err != nil || string(got) != question {
			t.Errorf("the listener got %d bytes and %v, want %d", len(got), err, len(question))
		}
		other.SetReadDeadline(time.Now().Add(time.Second))
		s.SetReadDeadline(time.Now().Add(time.Second))
		if _, err := s.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("Read without an answer = %v, want a timeout", err)
		}
		s.SetReadDeadline(time.Time{})
		io.WriteString(other, "answer")
		other.Close()
		if got, err := io.ReadAll(s); err != nil || string(got) != "answer" {
			t.Errorf("the page got %q and %v, want the answer", got, err)
		}
		if _, err := s.Write([]byte("more")); err == nil {
			t.Error("Write after CloseWrite succeeds")
		}
	})
}

func TestResetEndsBothDirections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &connected{}
		connect(t, n)
		defer n.close()
		s, err := n.server.OpenStream(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		other := <-n.pageStreams()
		other.ResetWithError(7)
		_, readErr := s.Read(make([]byte, 1))
		var reset *network.StreamError
		if !errors.As(readErr, &reset) || reset.ErrorCode != 7 || !errors.Is(readErr, network.ErrReset) {
			t.Errorf("Read after a reset = %v, want network.ErrReset with the code 7", readErr)
		}
		if _, err := s.Write([]byte{1}); !errors.Is(err, network.ErrReset) {
			t.Errorf("Write after a reset = %v, want network.ErrReset", err)
		}
	})
}

// pageStreams accepts the streams that the listener opens.
func (n *connected) pageStreams() <-chan *stream {
	n.page.running.Go(func() {
		for {
			s, err := n.page.association.AcceptStream()
			if err != nil {
				return
			}
			if s.StreamIdentifier() != firstStream {
				n.page.startInboundStream(s)
			}
		}
	})
	return n.page.incoming
}

// TestClosedStreamsAreFree opens more streams than a connection can have at the same time.
func TestClosedStreamsAreFree(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &connected{internet: internet{delay: time.Millisecond}}
		connect(t, n)
		defer n.close()
		go func() {
			for {
				s, err := n.server.AcceptStream()
				if err != nil {
					return
				}
				go func() {
					io.Copy(s, s)
					s.Close()
				}()
			}
		}()
		for i := range 2 * streamsMax {
			s, err := n.page.OpenStream(t.Context())
			if err != nil {
				t.Fatalf("stream %d: %v", i, err)
			}
			s.Write([]byte{1})
			s.CloseWrite()
			if got, err := io.ReadAll(s); err != nil || len(got) != 1 {
				t.Fatalf("stream %d returned %d bytes and %v, want 1", i, len(got), err)
			}
			s.Close()
		}
	})
}

func TestSilentPageIsDisconnected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &connected{}
		connect(t, n)
		defer n.close()
		n.mu.Lock()
		clear(n.sockets) // the line is cut
		n.mu.Unlock()
		began := time.Now()
		if _, err := n.server.AcceptStream(); err == nil {
			t.Fatal("a stream arrives over a line that is cut")
		}
		if took := time.Since(began); took > 2*silenceMax {
			t.Errorf("the connection was closed after %v, want %v", took, silenceMax)
		}
	})
}

// TestUnfinishedHandshakesLeaveOthersServed has 200 pages of one network that begin a handshake and never
// continue. Pages of other networks, and of the same one, must still be served.
func TestUnfinishedHandshakesLeaveOthersServed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &internet{delay: 20 * time.Millisecond}
		l := n.server(t)
		defer l.Close()
		go func() {
			for {
				if _, err := l.Accept(); err != nil {
					return
				}
			}
		}()
		first := clientHello(t, n)
		for i := range 200 {
			n.listen(fmt.Sprintf("198.51.100.7:%d", 1000+i)).WriteTo(first, l.Addr())
		}
		time.Sleep(100 * time.Millisecond) // on the simulated clock
		l.mu.Lock()
		shaking := len(l.shaking)
		l.mu.Unlock()
		if shaking != handshakesPerNetwork {
			t.Errorf("%d unfinished handshakes are kept, want %d", shaking, handshakesPerNetwork)
		}
		for _, from := range []string{"198.51.100.1:5000", "203.0.113.1:5000"} {
			c, err := n.dial(t, from, l)
			if err != nil {
				t.Fatalf("a page at %s can't connect: %v", from, err)
			}
			defer c.running.Wait()
			defer c.Close()
		}
		time.Sleep(handshakeWait) // on the simulated clock
		l.mu.Lock()
		defer l.mu.Unlock()
		if len(l.shaking) != 0 || len(l.sessions) != 2 {
			t.Errorf("%d handshakes and %d sessions are left, want 0 and 2", len(l.shaking), len(l.sessions))
		}
	})
}

// clientHello returns the first packet of a DTLS client.
func clientHello(t *testing.T, n *internet) []byte {
	t.Helper()
	nobody, s := n.listen("192.0.2.99:1"), n.listen("192.0.2.98:1")
	c, err := dtls.ClientWithOptions(s, nobody.LocalAddr(), dtls.WithInsecureSkipVerify(true), dtls.WithLoggerFactory(silent))
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		c.Handshake()
	}()
	first := nobody.next()
	c.Close()
	<-done
	return first
}

func TestHandshakesOfManyNetworksMakeRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &internet{}
		l := n.server(t)
		defer l.Close()
		first := clientHello(t, n)
		for i := range 2 * handshakesMax {
			n.listen(fmt.Sprintf("198.51.%d.7:1000", i%256)).WriteTo(first, l.Addr())
		}
		time.Sleep(10 * time.Millisecond) // on the simulated clock
		l.mu.Lock()
		defer l.mu.Unlock()
		if len(l.shaking) != handshakesMax {
			t.Errorf("%d unfinished handshakes are kept, want %d", len(l.shaking), handshakesMax)
		}
	})
}
