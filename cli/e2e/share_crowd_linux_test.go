package e2e

import (
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/e2e/lab"
	"github.com/p2pshare/p2pshare/node/testset"
)

// throttle is a TCP proxy that limits and counts the data from its target, for all connections together.
type throttle struct {
	listener net.Listener
	target   string
	rate     float64 // bytes per second; 0 for no limit
	sent     atomic.Int64

	mu   sync.Mutex
	next time.Time // guarded by mu: when more data may pass
}

// newThrottle starts a proxy that runs until the test ends.
func newThrottle(t testing.TB, target string, rate float64) *throttle {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	p := &throttle{listener: l, target: target, rate: rate}
	var serving sync.WaitGroup
	serving.Go(p.serve)
	t.Cleanup(func() {
		l.Close()
		serving.Wait()
	})
	return p
}

func (p *throttle) serve() {
	var passing sync.WaitGroup
	defer passing.Wait()
	// Use small buffers, because the sender counts buffered data as sent.
	dialer := net.Dialer{Control: func(_, _ string, c syscall.RawConn) error {
		return c.Control(func(fd uintptr) { syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVBUF, 64<<10) })
	}}
	var open []net.Conn
	defer func() {
		for _, c := range open {
			c.Close()
		}
	}()
	for {
		in, err := p.listener.Accept()
		if err != nil {
			return
		}
		out, err := dialer.Dial("tcp", p.target)
		if err != nil {
			in.Close()
			continue
		}
		open = append(open, in, out)
		passing.Go(func() {
			defer out.Close()
			io.Copy(out, in)
		})
		passing.Go(func() {
			defer in.Close()
			p.pass(in, out)
		})
	}
}

func (p *throttle) pass(to io.Writer, from io.Reader) {
	buf := make([]byte, 64<<10)
	for {
		n, err := from.Read(buf)
		p.sent.Add(int64(n))
		p.wait(n)
		if _, werr := to.Write(buf[:n]); err != nil || werr != nil {
			return
		}
	}
}

// wait waits for the time that n bytes take at the limited rate. It sleeps to simulate a slow line.
func (p *throttle) wait(n int) {
	if p.rate == 0 {
		return
	}
	p.mu.Lock()
	now := time.Now()
	if early := now.Add(-20 * time.Millisecond); p.next.Before(early) {
		p.next = early // allow bursts of 20 ms
	}
	p.next = p.next.Add(time.Duration(float64(n) / p.rate * float64(time.Second)))
	until := p.next
	p.mu.Unlock()
	time.Sleep(time.Until(until))
}

// addr returns the address of the target, with the address and port of the proxy.
func (p *throttle) addr(at string) string {
	_, port, _ := net.SplitHostPort(p.listener.Addr().String())
	_, id, _ := strings.Cut(at, "/p2p/")
	return "/ip4/127.0.0.1/tcp/" + port + "/p2p/" + id
}

// tcpOf returns host:port from a multiaddr with an IPv4 address and a TCP port.
func tcpOf(addr string) string {
	parts := strings.Split(addr, "/") // "", ip4, host, tcp, port, …
	return net.JoinHostPort(parts[2], parts[4])
}

// crowdResult is the result of several concurrent downloads.
type crowdResult struct {
	took time.Duration // until the last download ended
	cpu  time.Duration // total of all downloading processes
	sent int64         // bytes sent by the origin
	dups float64       // sent bytes divided by the file size
}

// runCrowd downloads film.mkv concurrently in several processes without a daemon, through p.
func runCrowd(t testing.TB, p *throttle, at string, data []byte, getters int) crowdResult {
	t.Helper()
	before := p.sent.Load()
	peers := make([]*lab.Peer, getters)
	for i := range peers {
		peers[i] = lab.NewPeer(t, slices.Concat(lab.Loopback, []string{"--peer", p.addr(at)})...)
	}
	start, busy := time.Now(), childrenCPU(t)
	var all sync.WaitGroup
	for _, g := range peers {
		all.Go(func() {
			r := g.Run(t, "get", "film.mkv", "-q")
			if r.Code != 0 {
				t.Errorf("get: exit %d\n%s", r.Code, r.Stderr)
			}
		})
	}
	all.Wait()
	res := crowdResult{took: time.Since(start), sent: p.sent.Load() - before, cpu: childrenCPU(t) - busy}
	res.dups = float64(res.sent) / float64(len(data))
	for _, g := range peers {
		path := filepath.Join(g.Dir, "film.mkv")
		got, err := os.ReadFile(path)
		if err != nil || !slices.Equal(got, data) {
			t.Errorf("what came is not what was shared: %d bytes, %v", len(got), err)
		}
		os.Remove(path)
	}
	return res
}

// Eight peers that download the same file at the same time must also download it from each other. The origin
// may send it at most twice, and all must end within three times the time of a single download. With
// TESTS=soak the file has 256 MiB, and the origin is first limited to 100 MB/s. It is then unlimited, so that
// the peers need no exchange, and only their files are checked. Otherwise the file has 64 MiB at 50 MB/s, and
// the test only checks that the peers exchange data at all, because other tests run at the same time.
func TestFlashCrowdExchangesData(t *testing.T) {
	testset.Long(t, "nine processes, for seconds")
	size, rates := 64<<20, []float64{50e6}
	if testset.Soak() {
		size, rates = 256<<20, []float64{100e6, 0}
	}
	origin := lab.NewPeer(t, lab.Loopback...)
	path := filepath.Join(origin.Dir, "film.mkv")
	lab.WriteRandom(t, path, int64(size), "crowd")
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	at := origin.Serve(t, "daemon").Addr(t)
	origin.Must(t, "add", "film.mkv")
	for _, rate := range rates {
		p := newThrottle(t, tcpOf(at), rate)
		one := runCrowd(t, p, at, data, 1)
		crowd := runCrowd(t, p, at, data, 8)
		t.Logf("at %.0f MB/s: one %v (cpu %v), eight %v (%.2f ×, cpu %v), the origin sent %.2f × the file",
			rate/1e6, one.took, one.cpu, crowd.took, crowd.took.Seconds()/one.took.Seconds(), crowd.cpu, crowd.dups)
		if testset.Soak() && rate > 0 && (crowd.dups > 2 || crowd.took > 3*one.took) {
			t.Errorf("eight took %v and %.2f × the file from the origin; want at most %v and 2", crowd.took, crowd.dups, 3*one.took)
		}
		if rate > 0 && crowd.dups > 6 { // it is 8 without an exchange, and up to 4.2 on a busy machine
			t.Errorf("the origin sent %.2f × the file: the getters do not feed each other", crowd.dups)
		}
	}
}

// childrenCPU returns the total processor time of all child processes that have exited.
func childrenCPU(t testing.TB) time.Duration {
	t.Helper()
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_CHILDREN, &u); err != nil {
		t.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
