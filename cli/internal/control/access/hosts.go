package access

import (
	"errors"
	"net"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
)

// A web page can make its own host name resolve to this machine (DNS rebinding). The browser then takes this
// peer for the page's own server. So requests must name a host that no such page can have: an IP address, or
// a name that belongs to this machine.

// localHostHeaders returns the Host headers, such as 127.0.0.1:4711, with which programs on this machine can reach l.
// If l listens on a loopback address, they include localhost.
func localHostHeaders(l net.Listener) []string {
	at := LocalDialAddr(l)
	hosts := []string{at.String()}
	if at.Addr() == loopback4 || at.Addr() == netip.IPv6Loopback() {
		hosts = append(hosts, "localhost:"+strconv.Itoa(int(at.Port())))
	}
	return hosts
}

// LocalDialAddr returns the address by which programs on this machine reach l.
func LocalDialAddr(l net.Listener) netip.AddrPort {
	at := l.Addr().(*net.TCPAddr).AddrPort()
	if at.Addr().IsUnspecified() { // use 127.0.0.1, because a listener on [::] also accepts IPv4
		return netip.AddrPortFrom(loopback4, at.Port())
	}
	return netip.AddrPortFrom(at.Addr().Unmap(), at.Port())
}

// otherHosts are additional hosts that the Host header of a request may name. The port in the header is not
// checked, because it may differ outside of a container or in front of a proxy.
type otherHosts struct {
	// open is true if other machines can reach this one. Then any IP address is accepted in the Host header,
	// because this machine does not know the addresses of a router or of a container's host. Names of local
	// networks are also accepted.
	open  bool
	names []string // lower case
}

// newOtherHosts returns the additional hosts for l. names are the host names that the user has set.
func newOtherHosts(l net.Listener, names []string) otherHosts {
	o := otherHosts{open: !l.Addr().(*net.TCPAddr).IP.IsLoopback()}
	for _, name := range names {
		o.names = append(o.names, normalizeHostName(name))
	}
	if own, err := os.Hostname(); err == nil && o.open {
		o.names = append(o.names, normalizeHostName(own))
	}
	return o
}

// expectsProxy reports whether the user has set a name that only a proxy on this machine can lead here. A proxy need not
// show itself in any header, so its requests may look like local ones.
func (o otherHosts) expectsProxy() bool { return !o.open && len(o.names) > 0 }

// acceptsHost reports whether a Host header names this machine.
func (o otherHosts) acceptsHost(host string) bool {
	name, _, err := net.SplitHostPort(host)
	if err != nil { // the host has no port
		name = strings.TrimSuffix(strings.TrimPrefix(host, "["), "]")
	}
	if _, err := netip.ParseAddr(name); err == nil {
		return o.open
	}
	name = normalizeHostName(name)
	return slices.Contains(o.names, name) || (o.open && api.IsLocalName(name))
}

func normalizeHostName(name string) string { return strings.ToLower(strings.TrimSuffix(name, ".")) }

// CheckHostName returns an error if name is not a plain host name.
func CheckHostName(name string) error {
	other := func(r rune) bool {
		return !((r >= 'a' && r <= 'z') || (r >= 'A' && r <= 'Z') || (r >= '0' && r <= '9') || strings.ContainsRune("-._", r))
	}
	if name == "" || len(name) > 253 || strings.ContainsFunc(name, other) {
		return errors.New("not a host name alone, like files.example.org")
	}
	return nil
}

func isFromThisMachine(r *http.Request) bool {
	remote, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil {
		return false
	}
	local, ok := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	return remote.Addr().Unmap().IsLoopback() || (ok && local.AddrPort().Addr().Unmap() == remote.Addr().Unmap())
}

// IsLocalClient reports whether the client of a request runs on this machine.
func IsLocalClient(r *http.Request) bool {
	if _, unix := r.Context().Value(http.LocalAddrContextKey).(*net.UnixAddr); unix {
		return true
	}
	return isFromThisMachine(r) && !isForwarded(r)
}
