package sharetest

import (
	"net"
	"sync"
	"testing"
	"time"
)

// DelayProxy simulates a path with a long round trip. It forwards each byte after half of that time, in
// either direction, and stores any amount of data in transit.
type DelayProxy struct {
	listener net.Listener
	to       string
	oneWay   time.Duration
	each     int64 // bytes per second of one connection, in each direction; 0: no limit
	wg       sync.WaitGroup

	mu    sync.Mutex
	conns map[net.Conn]bool // guarded by mu; nil once closed
}

// StartDelayProxy runs a proxy for the address to on loopback, until the test ends.
func StartDelayProxy(t testing.TB, to string, roundTrip time.Duration) *DelayProxy {
	t.Helper()
	return StartSlowProxy(t, to, roundTrip, 0)
}

// StartSlowProxy is like StartDelayProxy, and limits a connection to each bytes per second.
func StartSlowProxy(t testing.TB, to string, roundTrip time.Duration, each int64) *DelayProxy {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	p := &DelayProxy{listener: l, to: to, oneWay: roundTrip / 2, each: each, conns: map[net.Conn]bool{}}
	p.wg.Go(p.accept)
	t.Cleanup(p.close)
	return p
}

// Addr returns the address at which p accepts connections.
func (p *DelayProxy) Addr() net.Addr { return p.listener.Addr() }

func (p *DelayProxy) accept() {
	for {
		near, err := p.listener.Accept()
		if err != nil {
			return
		}
		far, err := net.Dial("tcp", p.to)
		if err != nil {
			near.Close()
			continue
		}
		if !p.keep(near) || !p.keep(far) {
			near.Close()
			far.Close()
			return
		}
		p.wg.Go(func() { p.carry(near, far) })
		p.wg.Go(func() { p.carry(far, near) })
	}
}

func (p *DelayProxy) keep(c net.Conn) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.conns == nil {
		return false
	}
	p.conns[c] = true
	return true
}

// Carried returns the number of connections.
func (p *DelayProxy) Carried() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.conns) / 2
}

func (p *DelayProxy) close() {
	p.listener.Close()
	p.mu.Lock()
	for c := range p.conns {
		c.Close()
	}
	p.conns = nil
	p.mu.Unlock()
	p.wg.Wait()
}

// carry forwards data in one direction until either side ends.
func (p *DelayProxy) carry(from, to net.Conn) {
	type chunk struct {
		due  time.Time
		data []byte
	}
	pool := sync.Pool{New: func() any { return new([64 << 10]byte) }}
	underWay := make(chan chunk, 4096) // at most 256 MiB, so that the path has no limit of its own
	var reader sync.WaitGroup
	reader.Go(func() {
		defer close(underWay)
		for {
			buf := pool.Get().(*[64 << 10]byte)
			n, err := from.Read(buf[:])
			if n > 0 {
				underWay <- chunk{time.Now().Add(p.oneWay), buf[:n]}
			}
			if err != nil {
				return
			}
		}
	})
	var failed error
	for c := range underWay { // reads to the end, so that the sender never waits
		time.Sleep(time.Until(c.due)) // the delay of the path
		if failed == nil {
			_, failed = to.Write(c.data)
			if failed != nil {
				from.Close()
			}
			if p.each > 0 {
				time.Sleep(time.Duration(len(c.data)) * time.Second / time.Duration(p.each))
			}
		}
		pool.Put((*[64 << 10]byte)(c.data[:64<<10]))
	}
	to.Close()
	reader.Wait()
}
