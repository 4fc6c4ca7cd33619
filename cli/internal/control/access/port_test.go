package access

import (
	"context"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// serveControl answers all requests on l, and reports each of them on the returned channel.
func serveControl(t *testing.T, l net.Listener) (answered chan struct{}) {
	answered = make(chan struct{}, 10)
	s := &http.Server{Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) { answered <- struct{}{} })}
	go s.Serve(l)
	t.Cleanup(func() { s.Close() })
	return answered
}

func TestCommandsReachAPeerWithoutASocket(t *testing.T) {
	home := t.TempDir()
	if err := os.MkdirAll(filepath.Join(home, socketName, "undeletable"), 0o700); err != nil { // as the socket of a killed peer on Windows
		t.Fatal(err)
	}
	l, err := ListenControl(home)
	if err != nil {
		t.Fatal(err)
	}
	answered := serveControl(t, l)
	client := &http.Client{Transport: &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) { return DialControl(ctx, home) }}}
	if _, err := client.Get("http://p2pshare/"); err != nil || len(answered) != 1 {
		t.Errorf("Get: %v, %d answers", err, len(answered))
	}
	if _, err := http.Get("http://" + l.Addr().String()); err == nil || len(answered) != 1 {
		t.Errorf("a program without the secret gets an answer: %v", err)
	}
}

// After a crash, the port may belong to another program.
func TestClientRefusesAnotherProgramOnTheControlPort(t *testing.T) {
	path := filepath.Join(t.TempDir(), portName)
	real, err := listenControlPort(path)
	if err != nil {
		t.Fatal(err)
	}
	serveControl(t, &portListener{real.(*portListener).Listener, "another secret"})
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	if conn, err := dialControlPort(ctx, path); err == nil {
		conn.Close()
		t.Error("dialControlPort accepts another program")
	}
}
