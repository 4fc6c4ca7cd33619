package fetch

import (
	"net"
	"sync"
)

// guestsFlow is the flow of all guests together. A guest can't be told to ask again later, so a flow for each of them would make
// the queue for a slot longer than peers wait.
const guestsFlow = "guests"

// PaceGuests returns a listener whose connections share the rate with the streams of PaceUp.
func (l *Limiter) PaceGuests(guests net.Listener) net.Listener { return pacedListener{guests, l} }

type pacedListener struct {
	net.Listener
	up *Limiter
}

func (l pacedListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}

	guest, _, _ := net.SplitHostPort(c.RemoteAddr().String()) // guests without an address share one part
	done := make(chan struct{})
	return &pacedConn{Conn: c, up: l.up, guest: guest, done: done, ended: sync.OnceFunc(func() { close(done) })}, nil
}

type pacedConn struct {
	net.Conn
	up    *Limiter
	guest string // IP address

	ended func() // closes the channel done; may be called twice
	done  chan struct{}
}

func (c *pacedConn) Write(b []byte) (written int, err error) {
	for n := 0; written < len(b) && err == nil; written += n {
		piece := b[written:]
		if c.up.Limits() {
			piece = piece[:min(len(piece), c.up.Piece())]
			c.up.Wait(c.done, guestsFlow, c.guest, len(piece))
			select {
			case <-c.done: // the wait has ended without a turn
				return written, net.ErrClosed
			default:
			}
		}
		n, err = c.Conn.Write(piece)
	}
	return written, err
}

func (c *pacedConn) Close() error {
	c.ended()
	return c.Conn.Close()
}
