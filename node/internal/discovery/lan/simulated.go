package lan

import (
	"errors"
	"net"

	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
)

// openSimulatedSockets is openIPFamilySockets for a simulated machine, which has only IPv4.
func openSimulatedSockets(m netaddr.Machine, port int) (*family, error) {
	open := func(port int) (*socket, error) {
		c, err := m.ListenUDP(port)
		return &socket{conn: c, packets: simulatedConn{c}}, err
	}
	f := &family{address: group4, open: func() (*socket, error) { return open(0) }}
	var err error
	f.group, err = open(port)
	if err != nil {
		return nil, err
	}
	f.own, err = f.open()
	if err != nil {
		return nil, errors.Join(err, f.group.close())
	}
	f.port = addrPort(f.own.conn.LocalAddr()).Port()
	f.joined = memberships{sockets: []*socket{f.group}, open: f.open, members: map[int]*socket{}}
	return f, nil
}

// WatchChanges returns the Changes of a machine. A simulated one reports none, so that Any always returns true.
func WatchChanges(m netaddr.Machine) *Changes {
	c := new(Changes)
	if m != nil {
		c.Close()
	}
	return c
}

// simulatedConn is the packetConn of a simulated machine. It has only one interface, and is a member of all groups.
type simulatedConn struct{ net.PacketConn }

func (simulatedConn) JoinGroup(*net.Interface, net.Addr) error   { return nil }
func (simulatedConn) LeaveGroup(*net.Interface, net.Addr) error  { return nil }
func (simulatedConn) SetMulticastInterface(*net.Interface) error { return nil }

func (c simulatedConn) read(buf []byte) (packet, error) {
	n, src, err := c.ReadFrom(buf)
	return packet{n: n, src: addrPort(src)}, err
}

func (c simulatedConn) write(data []byte, to net.Addr, _ *Link) error {
	_, err := c.WriteTo(data, to)
	return err
}
