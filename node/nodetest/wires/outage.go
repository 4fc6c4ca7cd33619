package wires

import (
	"io"
	"syscall"
	"time"
)

// Message is one write to a connection between two machines.
type Message struct {
	From, To *Machine
	Size     int
	// CallerWrites is how often the end that has dialled has written to this connection, including this message.
	CallerWrites int
}

// Observe calls fn after each message, in the goroutine of the writer. fn may begin an outage, which that message escapes.
func (in *Internet) Observe(fn func(Message)) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.observer = fn
}

func (c *conn) reportMessage(size int) {
	message := Message{From: c.link.callee, To: c.link.caller, Size: size}
	if c.isCaller {
		c.link.callerWrites.Add(1)
		message.From, message.To = message.To, message.From
	}
	message.CallerWrites = int(c.link.callerWrites.Load())

	internet := message.From.internet
	internet.mu.Lock()
	observe := internet.observer
	internet.mu.Unlock()

	if observe != nil {
		observe(message)
	}
}

// Silence cuts the machine off for a while, like a dead cable behind a switch: no machine is told. Datagrams are lost, and dials
// get no answer. The data of open connections, and the news of their end, arrive afterwards.
func (m *Machine) Silence(length time.Duration) {
	m.internet.mu.Lock()
	defer m.internet.mu.Unlock()
	m.silentUntil = time.Now().Add(length)
	for c := range m.conns {
		if c.link != nil {
			c.in.hold(m.silentUntil)
			c.out.hold(m.silentUntil)
		}
	}
}

// ResetConnections breaks the connections with other machines. Both ends can still read what has arrived. New ones work at once.
func (m *Machine) ResetConnections() { m.endConnections(syscall.ECONNRESET) }

// CloseConnections is like ResetConnections, but both ends read a regular end, as if a tunnel between them had closed.
func (m *Machine) CloseConnections() { m.endConnections(io.EOF) }

// CloseInsideMessage calls CloseConnections when half of the next message from or to the machine has arrived.
func (m *Machine) CloseInsideMessage() {
	m.internet.mu.Lock()
	defer m.internet.mu.Unlock()
	m.closesInsideMessage = true
}

func (m *Machine) endConnections(err error) {
	m.internet.mu.Lock()
	defer m.internet.mu.Unlock()
	for c := range m.conns {
		if c.link != nil {
			c.in.end(err)
			c.out.end(err)
		}
	}
}

// takeClosingMachine returns the end of l for which CloseInsideMessage is due, or nil.
func (l *link) takeClosingMachine() *Machine {
	if l == nil {
		return nil
	}

	l.caller.internet.mu.Lock()
	defer l.caller.internet.mu.Unlock()
	for _, m := range []*Machine{l.caller, l.callee} {
		if m.closesInsideMessage {
			m.closesInsideMessage = false
			return m
		}
	}
	return nil
}

// isCutOffFrom reports whether a silence parts two machines. The caller holds internet.mu.
func (m *Machine) isCutOffFrom(other *Machine) bool {
	now := time.Now()
	return other != m && (now.Before(m.silentUntil) || now.Before(other.silentUntil))
}
