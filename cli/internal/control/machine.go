package control

import (
	"context"
	"net"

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
func (s *Server) listenTCP() (err error) {
	if s.cfg.Machine != nil {
		s.tcp, err = s.cfg.Machine.Listen("tcp4", "127.0.0.1:0")
		return err
	}
	s.tcp, s.taken, err = access.ListenTCP(s.cfg.Home, s.cfg.API)
	if err != nil {
		return err
	}
	s.tcp6 = access.ListenIPv6Loopback(s.tcp)
	return nil
}
