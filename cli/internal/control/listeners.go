package control

import (
	"context"
	"net"
	"net/http"
	"net/netip"

	"github.com/p2pshare/p2pshare/cli/internal/control/access"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/node"
	"golang.org/x/sync/errgroup"
)

// Listeners owns the sockets of the API, and the token and the sessions that admit clients over TCP. The sockets and the
// token do not change after Listen has returned.
type Listeners struct {
	home  string
	hosts []string // see Config.Hosts

	control  net.Listener
	tcp      net.Listener // nil without Config.TCP
	tcp6     net.Listener // also listens on [::1], for localhost; may be nil
	taken    int          // see TakenPort
	metrics  net.Listener // listens on Config.MetricsAddr; may be nil
	token    string
	sessions access.Sessions
}

func newListeners(cfg Config) *Listeners { return &Listeners{home: cfg.Home, hosts: cfg.Hosts} }

func (l *Listeners) routes() []api.Route {
	return []api.Route{
		api.On("POST", pathSessions, api.Answers(l.createLoginURL)),
		api.On("POST", pathLogin, l.serveLogin),
		api.On("POST", pathLogout, l.serveLogout),
	}
}

// openSocket opens the listener for commands.
func (l *Listeners) openSocket(m node.Machine) (err error) {
	l.control, err = listenControl(m, l.home)
	return err
}

// openPorts opens the TCP listeners that cfg asks for.
func (l *Listeners) openPorts(cfg Config) (err error) {
	if cfg.TCP {
		l.token = cfg.Token
		if l.token == "" {
			l.token, err = access.LoadOrCreateToken(l.home)
			if err != nil {
				return err
			}
		}

		if err := l.listenTCP(cfg.Machine, cfg.API); err != nil {
			return err
		}
		l.sessions.LoadFrom(l.home, l.token)
	}

	if cfg.MetricsAddr.IsValid() {
		l.metrics, err = access.ListenOnUserAddr(cfg.MetricsAddr, "metrics", "--metrics")
	}
	return err
}

// serveAPI passes the permitted requests to the two handlers, in goroutines of g, until ctx ends.
func (l *Listeners) serveAPI(ctx context.Context, g *errgroup.Group, onSocket, onTCP http.Handler) {
	api.Serve(ctx, g, l.control, api.StripObjectPrefix(access.GuardSocket(onSocket)))
	if l.tcp == nil {
		return
	}

	allowed := access.SeparateOrigins(l.tcp, onTCP)
	guarded := api.StripObjectPrefix(access.GuardTCP(l.tcp, l.hosts, l.token, l.cookieName(), &l.sessions, allowed))
	api.Serve(ctx, g, l.tcp, guarded)
	if l.tcp6 != nil {
		api.Serve(ctx, g, l.tcp6, guarded)
	}
}

// close closes the listeners that are open, and removes the socket. It may be called twice.
func (l *Listeners) close() {
	for _, listener := range []net.Listener{l.tcp, l.tcp6, l.metrics} {
		if listener != nil {
			listener.Close()
		}
	}

	if l.control != nil {
		l.control.Close()
		access.RemoveControlFiles(l.home)
	}
}

// URL returns the URL of the API for programs on this machine, such as http://127.0.0.1:4711. It is empty if
// there is no TCP listener.
func (l *Listeners) URL() string {
	if l.tcp == nil {
		return ""
	}
	return "http://" + access.LocalDialAddr(l.tcp).String()
}

// Open returns the address at which other machines can reach the API. It is zero if they can't.
func (l *Listeners) Open() netip.AddrPort {
	if l.tcp == nil || l.tcp.Addr().(*net.TCPAddr).IP.IsLoopback() {
		return netip.AddrPort{}
	}
	return l.tcp.Addr().(*net.TCPAddr).AddrPort()
}

// NetworkURL returns the URL of the API for other machines on the local network. It is empty if the API is
// not open to other machines, or if this machine has no address on the local network.
func (l *Listeners) NetworkURL() string {
	at := l.Open()
	switch home := node.HomeAddr(); {
	case !at.IsValid(), at.Addr().IsUnspecified() && !home.IsValid():
		return ""
	case at.Addr().IsUnspecified():
		return "http://" + netip.AddrPortFrom(home, at.Port()).String()
	}
	return l.URL()
}

// MetricsURL returns the URL at which programs on this machine get metrics without a token, or "".
func (l *Listeners) MetricsURL() string {
	if l.metrics == nil {
		return ""
	}
	return "http://" + access.LocalDialAddr(l.metrics).String() + pathMetrics
}

// TakenPort returns the saved TCP port if another program uses that port now, otherwise 0. If the port is in
// use, this peer listens on a different one in this run.
func (l *Listeners) TakenPort() int { return l.taken }
