package control

import (
	"context"
	"net"
	"net/netip"

	"github.com/p2pshare/p2pshare/cli/internal/control/access"
	"github.com/p2pshare/p2pshare/node"
)

// listenControl opens the control socket of a data directory, on the real computer if m is nil.
func listenControl(m node.Machine, home string) (net.Listener, error) {
	if m != nil {
		return m.Listen("unix", home)
	}
	return access.ListenControl(home)
}

// dialControl connects to the listener of listenControl.
func dialControl(ctx context.Context, m node.Machine, home string) (net.Conn, error) {
	if m != nil {
		return m.Dial(ctx, "unix", home)
	}
	return access.DialControl(ctx, home)
}

// listenTCP opens the listeners of the API for browsers and other programs.
func (l *Listeners) listenTCP(m node.Machine, addr netip.AddrPort) (err error) {
	if m != nil {
		l.tcp, err = m.Listen("tcp4", "127.0.0.1:0")
		return err
	}

	l.tcp, l.taken, err = access.ListenTCP(l.home, addr)
	if err != nil {
		return err
	}
	l.tcp6 = access.ListenIPv6Loopback(l.tcp)
	return nil
}
