package wires

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"sync/atomic"
	"syscall"
	"time"
)

// backlog is how many connections may wait for Accept. Further ones are refused.
const backlog = 128

type listener struct {
	machine *Machine
	key     string // in machine.listeners
	addr    net.Addr
	waiting chan net.Conn // closed by Close
}

// Listen implements node.Machine.
func (m *Machine) Listen(network, address string) (net.Listener, error) {
	m.internet.mu.Lock()
	defer m.internet.mu.Unlock()
	l := &listener{machine: m, key: address, addr: &net.UnixAddr{Net: network, Name: address}, waiting: make(chan net.Conn, backlog)}
	if network != "unix" {
		at, err := netip.ParseAddrPort(address)
		if err != nil {
			return nil, err
		}
		port := m.choosePort(at.Port())
		l.addr = net.TCPAddrFromAddrPort(netip.AddrPortFrom(at.Addr(), port))
		l.key = fmt.Sprint(port)
	}
	if m.listeners[l.key] != nil {
		return nil, &net.OpError{Op: "listen", Net: network, Err: syscall.EADDRINUSE}
	}
	m.listeners[l.key] = l
	return l, nil
}

func (l *listener) Addr() net.Addr { return l.addr }

func (l *listener) Accept() (net.Conn, error) {
	c, open := <-l.waiting
	if !open {
		return nil, net.ErrClosed
	}
	return c, nil
}

func (l *listener) Close() error {
	l.machine.internet.mu.Lock()
	defer l.machine.internet.mu.Unlock()
	if l.machine.listeners[l.key] != l {
		return nil
	}
	delete(l.machine.listeners, l.key)
	close(l.waiting)
	for c := range l.waiting {
		c.Close()
	}
	return nil
}

// errSilent means that a silence has swallowed an attempt to connect.
var errSilent = errors.New("no answer")

// Dial implements node.Machine. If no machine has the address, it waits until ctx ends. In a silence, it tries again after 1, 3,
// 7, … seconds, as TCP does.
func (m *Machine) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	c, err := m.connect(network, address)
	for pause := time.Second; errors.Is(err, errSilent); pause *= 2 {
		select {
		case <-time.After(pause):
			c, err = m.connect(network, address)
		case <-ctx.Done():
			err = ctx.Err()
		}
	}

	if c == nil && err == nil {
		<-ctx.Done()
		err = ctx.Err()
	}
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Err: err}
	}
	return c, nil
}

// connect returns neither a connection nor an error if no machine has the address.
func (m *Machine) connect(network, address string) (*conn, error) {
	m.internet.mu.Lock()
	defer m.internet.mu.Unlock()
	if network == "unix" {
		addr := &net.UnixAddr{Net: network, Name: address}
		near, far := newPair(addr, addr, addr)
		return near, m.listeners[address].enqueue(far)
	}
	to, err := netip.ParseAddrPort(address)
	if err != nil {
		return nil, err
	}
	if m.network == nil {
		return nil, syscall.ENETUNREACH
	}
	other, from := m.route(to.Addr())
	if other == nil {
		return nil, nil
	}
	if m.isCutOffFrom(other) {
		return nil, errSilent
	}

	port := m.choosePort(0)
	local := netip.AddrPortFrom(m.addr, port)
	seen := netip.AddrPortFrom(from, port)
	near, far := newPair(net.TCPAddrFromAddrPort(local), net.TCPAddrFromAddrPort(seen), net.TCPAddrFromAddrPort(to))
	if other != m {
		near.link = &link{caller: m, callee: other}
		far.link = near.link
		near.isCaller = true
	}
	m.conns[near] = true
	other.conns[far] = true
	return near, other.listeners[fmt.Sprint(to.Port())].enqueue(far)
}

// enqueue passes c to Accept. A nil listener refuses it. The caller holds internet.mu.
func (l *listener) enqueue(c *conn) error {
	if l == nil || len(l.waiting) == backlog {
		return syscall.ECONNREFUSED
	}
	l.waiting <- c
	return nil
}

// conn is one end of a connection. A write never waits.
type conn struct {
	in, out       *queue
	local, remote net.Addr
	link          *link // nil: both ends are on one machine
	isCaller      bool
}

// link is what both ends of a connection between two machines have in common.
type link struct {
	caller, callee *Machine
	callerWrites   atomic.Int64
}

// newPair returns both ends of a connection. The callee sees the caller at the address seen.
func newPair(caller, seen, callee net.Addr) (near, far *conn) {
	there, back := newQueue(), newQueue()
	return &conn{in: back, out: there, local: caller, remote: callee}, &conn{in: there, out: back, local: callee, remote: seen}
}

func (c *conn) Read(p []byte) (int, error) {
	n, _, err := c.in.take(p)
	return n, err
}

func (c *conn) Write(p []byte) (int, error) {
	if m := c.link.takeClosingMachine(); m != nil {
		c.out.put(p[:len(p)/2], nil)
		m.CloseConnections()
		return len(p), nil
	}

	if !c.out.put(p, nil) {
		return 0, &net.OpError{Op: "write", Net: c.local.Network(), Err: os.NewSyscallError("write", syscall.EPIPE)}
	}
	if c.link != nil {
		c.reportMessage(len(p))
	}
	return len(p), nil
}

func (c *conn) Close() error {
	c.in.abort(net.ErrClosed)
	c.out.end(io.EOF)
	return nil
}

// CloseWrite ends only the sending direction, as that of a TCP connection does.
func (c *conn) CloseWrite() error {
	c.out.end(io.EOF)
	return nil
}

func (c *conn) reset() {
	c.in.abort(syscall.ECONNRESET)
	c.out.breakOff(syscall.ECONNRESET)
}

func (c *conn) LocalAddr() net.Addr               { return c.local }
func (c *conn) RemoteAddr() net.Addr              { return c.remote }
func (c *conn) SetDeadline(t time.Time) error     { return c.in.setDeadline(t) }
func (c *conn) SetReadDeadline(t time.Time) error { return c.in.setDeadline(t) }
func (c *conn) SetWriteDeadline(time.Time) error  { return nil }
