package transports

import (
	"bytes"
	"crypto/rand"
	"crypto/tls"
	"net"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	libp2ptls "github.com/libp2p/go-libp2p/p2p/security/tls"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// tlsPair returns both ends of a TLS connection over recordConns.
func tlsPair(t *testing.T) (a, b *BulkConn) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	greet := func(c net.Conn, side func(net.Conn, *tls.Config) *tls.Conn) *BulkConn {
		key, _, err := crypto.GenerateEd25519Key(rand.Reader)
		if err != nil {
			t.Error(err)
			return nil
		}
		identity, err := libp2ptls.NewIdentity(key)
		if err != nil {
			t.Error(err)
			return nil
		}
		config, keys := identity.ConfigForPeer("")
		addressed, err := manet.WrapNetConn(c)
		if err != nil {
			t.Error(err)
			return nil
		}
		conn, _, err := handshakeBulkConn(t.Context(), addressed, side, config, keys)
		if err != nil {
			t.Error(err)
		}
		return conn
	}
	done := make(chan *BulkConn, 1)
	go func() {
		c, err := l.Accept()
		if err != nil {
			t.Error(err)
			done <- nil
			return
		}
		done <- greet(c, tls.Server)
	}()
	c, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	a = greet(c, tls.Client)
	b = <-done
	if a == nil || b == nil {
		t.FailNow()
	}
	t.Cleanup(func() { a.Reset(); b.Reset() })
	return a, b
}

// The data of several goroutines must not mix when writes are combined.
func TestGatheredWritesStayWhole(t *testing.T) {
	testset.Slow(t)
	a, b := tlsPair(t)
	const messages, writers = 40, 3
	var want [writers]byte
	sent := make(chan error, writers)
	for w := range writers {
		want[w] = byte(w + 1)
		go func() {
			var err error
			for i := range messages {
				size := 1 << (10 + i%11) // 1 KiB to 1 MiB: TLS splits large ones into records
				if _, e := a.Write(bytes.Repeat([]byte{want[w]}, size)); e != nil {
					err = e
				}
			}
			sent <- err
		}()
	}
	var total int
	for i := range messages {
		total += writers << (10 + i%11)
	}
	counts := map[byte]int{}
	buf := make([]byte, 300_000)
	b.SetReadDeadline(time.Now().Add(30 * time.Second))
	for got := 0; got < total; {
		n, err := b.Read(buf)
		if err != nil {
			t.Fatal(err)
		}
		for _, c := range buf[:n] {
			counts[c]++
		}
		got += n
	}
	for range writers {
		if err := <-sent; err != nil {
			t.Error(err)
		}
	}
	for _, c := range want {
		if counts[c] != total/writers {
			t.Errorf("%d bytes of writer %d came, want %d", counts[c], c, total/writers)
		}
	}
	for _, c := range []*BulkConn{a, b} {
		if below := c.carrier.(tcpCarrier).below; below.buf != nil || below.out != nil {
			t.Error("an idle connection holds its buffers")
		}
	}
}
