package share

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"io"
	"math/big"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// plainTLS sends n zeros over TLS to each client that connects.
func plainTLS(t testing.TB, n int64) (address string) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: time.Now().Add(time.Hour)}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	if err != nil {
		t.Fatal(err)
	}
	l, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{cert}, PrivateKey: key}}})
	if err != nil {
		t.Fatal(err)
	}
	var wg sync.WaitGroup
	wg.Go(func() {
		block := make([]byte, 256<<10)
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			for left := n; left > 0 && err == nil; left -= int64(len(block)) {
				_, err = c.Write(block[:min(left, int64(len(block)))])
			}
			c.Close()
		}
	})
	t.Cleanup(func() {
		l.Close()
		wg.Wait()
	})
	return l.Addr().String()
}

// BenchmarkGetOverALongPath gets 512 MiB over a path of 80 ms round trip, and beside it moves as much over a
// plain TLS stream on the same path, with handshakes and all. "get/tls" is the ratio of their rates, round by
// round.
//
//	go test ./share -run X -bench LongPath -benchtime 5x
func BenchmarkGetOverALongPath(b *testing.B) {
	const size, roundTrip = 512 << 20, 80 * time.Millisecond
	sharer, getter := benchPair(b)
	path := filepath.Join(b.TempDir(), "film.mkv")
	if err := os.WriteFile(path, sharetest.Bytes(size, "film"), 0o644); err != nil {
		b.Fatal(err)
	}
	s, err := sharer.Add(b.Context(), path, AddOptions{})
	if err != nil {
		b.Fatal(err)
	}
	_, address, err := manet.DialArgs(sharer.node.Addrs()[0])
	if err != nil {
		b.Fatal(err)
	}
	proxy := sharetest.StartDelayProxy(b, address, roundTrip)
	through, err := manet.FromNetAddr(proxy.Addr())
	if err != nil {
		b.Fatal(err)
	}
	w := names.What{ID: s.ID, Name: s.Name, Kind: names.KindFile, Peers: []peer.AddrInfo{{ID: sharer.node.ID(), Addrs: []ma.Multiaddr{through}}}}
	plain := sharetest.StartDelayProxy(b, plainTLS(b, size), roundTrip)
	var ours, theirs time.Duration
	b.SetBytes(size)
	for b.Loop() {
		start := time.Now()
		c, err := tls.Dial("tcp", plain.Addr().String(), &tls.Config{InsecureSkipVerify: true})
		if err != nil {
			b.Fatal(err)
		}
		n, err := io.Copy(io.Discard, c)
		c.Close()
		if n != size {
			b.Fatal(err)
		}
		theirs += time.Since(start)
		start = time.Now()
		if _, err := getter.Get(b.Context(), w, GetOptions{Target: os.DevNull, Force: true, NoServe: true}); err != nil {
			b.Fatal(err)
		}
		ours += time.Since(start)
	}
	b.ReportMetric(theirs.Seconds()/ours.Seconds(), "get/tls")
	b.ReportMetric(size*float64(b.N)/1e6/theirs.Seconds(), "tls-MB/s")
	b.ReportMetric(size*float64(b.N)/1e6/ours.Seconds(), "get-MB/s")
}
