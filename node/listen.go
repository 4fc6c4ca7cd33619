package node

import (
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/libp2p/go-libp2p/core/network"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/p2pshare/p2pshare/node/internal/self/home"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
)

// openListeners opens the given listen addresses, and returns an error if one of them fails; see listenAll. If addrs is
// nil, it uses all interfaces and the port stored in the data directory. In this case one open address is enough,
// because a host may have no IPv6. If another process uses the stored port, this run uses a random one.
// Errors are of type *ListenError.
func openListeners(on network.Network, addrs []ma.Multiaddr, home *home.Home, log *slog.Logger) error {
	if addrs != nil {
		open := func(a ma.Multiaddr) error { return errors.Join(checkTCPPortUnused(a), on.Listen(a)) }
		return listenAll(addrs, open, hasIPVersion, log)
	}
	port, err := loadOrCreatePortFile(home)
	if err != nil {
		return err
	}
	if !isTCPPortTaken(port) {
		err = on.Listen(defaultListenAddrs(port)...)
		isTCP := func(a ma.Multiaddr) bool { return netaddr.Has(a, ma.P_TCP) }
		if err == nil && slices.ContainsFunc(on.ListenAddresses(), isTCP) {
			return nil
		}
	}
	log.Warn("listen port is taken, using another for this run", "port", port)
	port, err = pickFreePort()
	if err != nil {
		return err
	}
	if err := on.Listen(defaultListenAddrs(port)...); err != nil {
		return &ListenError{Addr: defaultListenAddrs(port)[0], Err: err}
	}
	return nil
}

// listenAll opens all addrs. An address for all interfaces, such as /ip6/::/tcp/4001, is skipped if this
// machine lacks its IP version. That is only an error if no other address opens. Containers and scripts name
// both versions, but IPv6 may be switched off in the kernel.
func listenAll(addrs []ma.Multiaddr, open func(ma.Multiaddr) error, hasIPVersion func(ma.Multiaddr) bool, log *slog.Logger) error {
	var errs, skipped []error
	opened := false
	for i, a := range addrs {
		// libp2p's QUIC transport panics if the same address is used twice
		if netaddr.Has(a, ma.P_QUIC_V1) && slices.ContainsFunc(addrs[:i], a.Equal) {
			continue
		}
		switch err := open(a); {
		case err == nil:
			opened = true
		case manet.IsIPUnspecified(a) && !hasIPVersion(a):
			log.Info("listen address skipped, because this machine lacks its IP version", "addr", a)
			skipped = append(skipped, &ListenError{Addr: a, Err: err})
		default:
			errs = append(errs, &ListenError{Addr: a, Err: err})
		}
	}
	if !opened {
		errs = append(errs, skipped...)
	}
	return errors.Join(errs...)
}

// hasIPVersion reports whether this machine has the IP version of an address, by opening a free port.
func hasIPVersion(a ma.Multiaddr) bool {
	return checkTCPPortUnused(ma.Join(a[:1:1], ma.StringCast("/tcp/0"))) == nil
}

// checkTCPPortUnused returns an error if another process listens on a TCP address. This check is necessary because
// libp2p sets SO_REUSEPORT. With this option, the system would allow two peers of one user to share a port, and
// would distribute connections between them.
func checkTCPPortUnused(a ma.Multiaddr) error {
	network, address, err := manet.DialArgs(a)
	if err != nil || !strings.HasPrefix(network, "tcp") {
		return nil // the attempt to listen will return the error
	}
	l, err := net.Listen(network, address)
	if err != nil {
		return err
	}
	return l.Close()
}

// isTCPPortTaken reports whether another process uses a TCP port, even if only over IPv4 or only over IPv6. That
// process would receive this peer's connections there.
func isTCPPortTaken(port int) bool {
	any := defaultListenAddrs(0)
	for i, a := range defaultListenAddrs(port) {
		if checkTCPPortUnused(a) != nil && checkTCPPortUnused(any[i]) == nil { // port 0 works, so the host has this IP version, but the port is taken
			return true
		}
	}
	return false
}

// ErrListen is matched by *ListenError.
var ErrListen = errors.New("address can't be listened on")

// ListenError is returned for an address that can't be opened: another process uses it, or it does not belong
// to this machine.
type ListenError struct {
	Addr ma.Multiaddr
	Err  error // libp2p's error; it contains the system's error only as text
}

func (e *ListenError) Error() string {
	// keep only the reason from libp2p's text: "failed to listen on any addresses: [listen tcp4 …: bind:
	// REASON]"
	text := strings.TrimSuffix(e.Err.Error(), "]")
	if i := strings.LastIndex(text, ": "); i >= 0 {
		text = text[i+2:]
	}
	return fmt.Sprintf("listen on %s: %s", e.Addr, text)
}

func (e *ListenError) Unwrap() error { return e.Err }

// Is makes errors.Is(err, ErrListen) true.
func (e *ListenError) Is(target error) bool { return target == ErrListen }

func defaultListenAddrs(port int) []ma.Multiaddr {
	return []ma.Multiaddr{
		ma.StringCast(fmt.Sprintf("/ip4/0.0.0.0/tcp/%d", port)),
		ma.StringCast(fmt.Sprintf("/ip6/::/tcp/%d", port)),
		ma.StringCast(fmt.Sprintf("/ip4/0.0.0.0/udp/%d/quic-v1", port)),
		ma.StringCast(fmt.Sprintf("/ip6/::/udp/%d/quic-v1", port)),
	}
}

// loadOrCreatePortFile returns the listen port stored in a data directory. At the first start it selects and stores a
// random port. So links and firewall rules remain valid after a restart.
func loadOrCreatePortFile(in *home.Home) (int, error) {
	if in == nil {
		return pickFreePort()
	}
	if port := loadPortFile(in); port != 0 {
		return port, nil
	}
	port, err := pickFreePort()
	if err != nil {
		return 0, err
	}
	return port, savePortFile(in, port)
}

// keepNamedPort stores the TCP port that addrs name for all interfaces. Other peers have saved the address of a bootstrap peer,
// so it must keep its port if it is started again without addresses.
func keepNamedPort(addrs []ma.Multiaddr, in *home.Home, log *slog.Logger) {
	for _, a := range addrs {
		text, _ := a.ValueForProtocol(ma.P_TCP) // empty for UDP
		port, _ := strconv.Atoi(text)
		if in == nil || port == 0 || !manet.IsIPUnspecified(a) {
			continue
		}
		if err := savePortFile(in, port); err != nil {
			log.Warn("saving the listen port failed", "err", err)
		}
		return
	}
}

func savePortFile(in *home.Home, port int) error {
	return osfile.WriteFile(filepath.Join(in.Dir(), portFile), []byte(strconv.Itoa(port)+"\n"))
}

const portFile = "port"

// loadPortFile returns the stored port, or 0. It sets aside a file that holds no port number.
func loadPortFile(in *home.Home) int {
	path := filepath.Join(in.Dir(), portFile)
	text, err := os.ReadFile(path)
	if err != nil {
		return 0
	}
	port, err := strconv.Atoi(strings.TrimSpace(string(text)))
	if err != nil || port < 1 || port > 65535 {
		osfile.SetAside(path) // if the disk refuses this, storing a new port fails as well
		return 0
	}
	return port
}

// Random ports are below the range from which systems take the ports of outgoing connections (32768 and above
// on Linux), because an outgoing connection could otherwise block the port.
const portMin, portMax = 20000, 32767

// pickFreePort returns a random port that is currently free for TCP and UDP.
func pickFreePort() (int, error) {
	for range 100 {
		if port := portMin + rand.IntN(portMax-portMin+1); canBindTCPAndUDP(port) {
			return port, nil
		}
	}
	return 0, fmt.Errorf("no free port found between %d and %d: name one with a listen address", portMin, portMax)
}

func canBindTCPAndUDP(port int) bool {
	t, err := net.ListenTCP("tcp", &net.TCPAddr{Port: port})
	if err != nil {
		return false
	}
	t.Close()
	u, err := net.ListenUDP("udp", &net.UDPAddr{Port: port})
	if err != nil {
		return false
	}
	u.Close()
	return true
}
