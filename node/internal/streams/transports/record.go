package transports

import (
	"net"
	"sync"
)

// crypto/tls makes one system call for each record of 16 KiB when reading and when writing, which is half of
// the cost of a transfer. So recordConn, the layer below crypto/tls, reads ahead and combines writes.
const (
	// More than 64 KiB makes transfers only slightly faster.
	recordBuffer = 128 << 10
	// recordSize is the size of the largest TLS record.
	recordSize = 16 << 10
)

var recordBuffers = sync.Pool{New: func() any { return new([recordBuffer]byte) }}

// recordConn is the connection below a TLS connection. It holds buffers only during large transfers, so that
// an idle connection needs no extra memory. Only one goroutine at a time may call Read.
type recordConn struct {
	net.Conn

	ahead  []byte              // data that was read from the connection, but that crypto/tls has not requested yet
	buf    *[recordBuffer]byte // buffer that contains the data that was read ahead; nil if there is none
	filled bool                // the last read filled its buffer, so more data is probably available

	mu        sync.Mutex // guards the fields below
	gathering int        // number of running calls of writeBatched
	out       *[recordBuffer]byte
	outLen    int
	err       error
}

func (c *recordConn) Read(p []byte) (int, error) {
	if len(c.ahead) == 0 {
		if !c.filled || len(p) >= recordBuffer {
			n, err := c.Conn.Read(p)
			c.filled = n == len(p) && n >= recordSize/4
			return n, err
		}
		buf := recordBuffers.Get().(*[recordBuffer]byte)
		n, err := c.Conn.Read(buf[:])
		c.filled = n == recordBuffer
		if n == 0 {
			recordBuffers.Put(buf)
			return 0, err
		}
		c.buf, c.ahead = buf, buf[:n] // ignore err, because the next read returns it again
	}
	n := copy(p, c.ahead)
	c.ahead = c.ahead[n:]
	if len(c.ahead) == 0 {
		recordBuffers.Put(c.buf)
		c.buf = nil
		c.ahead = nil
	}
	return n, nil
}

// Write sends p at once, except during a call of writeBatched, which combines several writes.
func (c *recordConn) Write(p []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err != nil {
		return 0, c.err
	}
	if c.outLen+len(p) > recordBuffer || c.gathering == 0 {
		if err := c.flush(); err != nil {
			return 0, err
		}
		if c.gathering == 0 || len(p) > recordBuffer {
			return c.Conn.Write(p)
		}
	}
	if c.out == nil {
		c.out = recordBuffers.Get().(*[recordBuffer]byte)
	}
	c.outLen += copy(c.out[c.outLen:], p)
	return len(p), nil
}

// The caller holds c.mu.
func (c *recordConn) flush() error {
	if c.outLen == 0 {
		return c.err
	}
	_, c.err = c.Conn.Write(c.out[:c.outLen])
	c.outLen = 0
	return c.err
}

// writeBatched calls write(p), and sends the resulting TLS records together. The argument write is the Write method
// of the TLS connection that uses c.
func (c *recordConn) writeBatched(write func([]byte) (int, error), p []byte) (int, error) {
	if len(p) <= recordSize {
		return write(p) // p fits into one record, so there is nothing to combine
	}
	c.mu.Lock()
	c.gathering++
	c.mu.Unlock()
	n, err := write(p)
	c.mu.Lock()
	defer c.mu.Unlock()
	if flushErr := c.flush(); err == nil {
		err = flushErr
	}
	c.gathering--
	if c.gathering == 0 && c.out != nil {
		recordBuffers.Put(c.out)
		c.out = nil
	}
	return n, err
}
