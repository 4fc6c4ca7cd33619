package api

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
)

type countedConn struct {
	net.Conn
	read *atomic.Int64
}

func (c countedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.read.Add(int64(n))
	return n, err
}

// streamTo downloads data from a server in this process. It returns how many bytes have passed through the socket.
func streamTo(t *testing.T, out io.Writer, data []byte, own bool) (throughSocket int64, err error) {
	t.Helper()
	server := httptest.NewServer(Runs(func(_ *http.Request, _ struct{}, s *Stream) (Event, error) {
		s.Begin(ContentTypeFrames)
		_, err := s.Write(data)
		return &Done{}, err
	}))
	defer server.Close() // waits for the handler
	var read atomic.Int64
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		c, err := new(net.Dialer).DialContext(ctx, "tcp", server.Listener.Addr().String())
		return countedConn{c, &read}, err
	}
	c := &Client{Own: own, HTTP: &http.Client{Transport: &http.Transport{DialContext: dial}}}
	defer c.Close()
	_, err = RunWithOutput[*Done](t.Context(), c, http.MethodPost, "/", struct{}{}, func(Event) {}, out)
	return read.Load(), err
}

func TestDataOfTheOwnPeerDoesNotPassThroughTheSocket(t *testing.T) {
	data := make([]byte, 3*directBuffers*frameMax+5)
	rand.NewChaCha8([32]byte{}).Read(data)
	for _, own := range []bool{false, true} {
		var out bytes.Buffer
		throughSocket, err := streamTo(t, &out, data, own)
		if err != nil || !bytes.Equal(out.Bytes(), data) {
			t.Errorf("own peer %t: %d of %d bytes arrive, or other ones: %v", own, out.Len(), len(data), err)
		}
		if direct := throughSocket < frameMax; direct != own {
			t.Errorf("own peer %t: %d bytes pass through the socket", own, throughSocket)
		}
	}
}

func TestErrorOfTheOutputEndsAStream(t *testing.T) {
	for _, size := range []int{1, 3 * directBuffers * frameMax} {
		for _, own := range []bool{false, true} {
			r, w := io.Pipe()
			r.Close()
			if _, err := streamTo(t, w, make([]byte, size), own); !errors.Is(err, io.ErrClosedPipe) {
				t.Errorf("%d bytes, own peer %t: %v, want the error of the output", size, own, err)
			}
		}
	}
}
