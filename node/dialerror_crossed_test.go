package node

import (
	"context"
	"crypto/tls"
	"net"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
)

// handshakeAsTwoClients returns the error that a peer gets after crossed dials.
func handshakeAsTwoClients(t *testing.T) error {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	here, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer here.Close()
	there, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer there.Close()
	config := &tls.Config{ServerName: "peer"}
	go tls.Client(there, config).Handshake() // ends with the connection
	return tls.Client(here, config).Handshake()
}

func TestCrossedDialIsRepeated(t *testing.T) {
	t.Parallel()
	d := &dialer{host: mockHosts(t, "/ip4/10.0.0.1/tcp/4001")[0]}
	results := []error{handshakeAsTwoClients(t), nil}
	err := d.dialWithDHTFallback(t.Context(), peer.AddrInfo{}, false, func(context.Context, peer.AddrInfo) error {
		next := results[0]
		results = results[1:]
		return next
	})
	if err != nil || len(results) > 0 {
		t.Errorf("dial = %v with %d attempts left, want the second one to succeed", err, len(results))
	}
}
