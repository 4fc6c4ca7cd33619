package api

import (
	"context"
	"errors"
	"net"
	"net/http"
	"testing"
	"time"
)

// If the peer of another process does not answer, it counts as not running. A process always waits for its
// own peer.
func TestConnectWaitsForASlowPeer(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", l.Addr().String())
	}
	ready := make(chan struct{})
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		<-ready
		w.Write([]byte("{}"))
	})}
	go server.Serve(l)
	defer server.Close()
	patient := make(chan error, 1)
	go func() {
		c, err := Connect(t.Context(), dial, nil, 0)
		if err == nil {
			c.Close()
		}
		patient <- err
	}()
	if _, err := Connect(t.Context(), dial, nil, 10*time.Millisecond); !errors.Is(err, ErrNoPeer) {
		t.Errorf("Connect to a silent peer = %v, want ErrNoPeer", err)
	}
	close(ready)
	if err := <-patient; err != nil {
		t.Error(err)
	}
}
