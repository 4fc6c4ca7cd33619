package access

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/node/kit/errno"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
)

// apiPortName is the file in the data directory with the port of the API's TCP listener. The port is chosen
// only once, so that bookmarks and mounted WebDAV drives still work after a restart.
const apiPortName = "api.port"

// Range for the random port of the API. It is below the ranges that systems use for ephemeral ports.
const apiPortMin, apiPortMax = 20000, 32767

var loopback4 = netip.AddrFrom4([4]byte{127, 0, 0, 1})

// ParseAddr parses the TCP address of the API or of the metrics. The text is a port, which is opened on
// 127.0.0.1, or an IP address with a port. So other machines can connect only if the user sets an IP address.
// Port 0 means another random port at each start.
func ParseAddr(text string) (netip.AddrPort, error) {
	if port, err := strconv.ParseUint(text, 10, 16); err == nil {
		return netip.AddrPortFrom(loopback4, uint16(port)), nil
	}
	if port, ok := strings.CutPrefix(text, "localhost:"); ok {
		text = "127.0.0.1:" + port
	}
	if port, err := strconv.ParseUint(strings.TrimPrefix(text, ":"), 10, 16); err == nil {
		return netip.AddrPort{}, fmt.Errorf("write %d for this device only, or 0.0.0.0:%d also for others", port, port)
	}
	a, err := netip.ParseAddrPort(text)
	if err != nil {
		return a, errors.New("not a port, or an address like 127.0.0.1:9464, or 0.0.0.0:9464 for all of this device's")
	}
	return netip.AddrPortFrom(a.Addr().Unmap(), a.Port()), nil
}

// ListenOnUserAddr opens an address that the user has set with a flag. Error messages mention its purpose, for
// example "metrics".
func ListenOnUserAddr(at netip.AddrPort, purpose, flag string) (net.Listener, error) {
	l, err := net.Listen("tcp", at.String())
	if err == nil {
		return l, nil
	}
	e := fault.Errorf(fault.Failed, "the address %s for %s can't be had: %s", at, purpose, fault.OneLine(err.Error()))
	switch {
	case errors.Is(err, errno.AddrNotAvail):
		return nil, e.WithHint("this device has no such address; %s 0.0.0.0:%d takes all that it has", flag, at.Port())
	case errors.Is(err, errno.Access):
		return nil, e.WithHint("ports below 1024 need special rights: %s uses a higher one", flag)
	}
	return nil, e.WithHint("another program has it; %s takes another address", flag)
}

// ListenTCP opens the API's TCP listener at the address that the user has set or, without one, at the saved
// port of the data directory. If another program uses the saved port, ListenTCP opens a random one for this
// run, and returns the saved port as takenPort. Otherwise takenPort is 0.
func ListenTCP(home string, chosen netip.AddrPort) (l net.Listener, takenPort int, err error) {
	if chosen.IsValid() {
		l, err = ListenOnUserAddr(chosen, "the page and the API", "--api")
		return l, 0, err
	}
	path := filepath.Join(home, apiPortName)
	if port := loadAPIPort(path); port != 0 {
		l, err = listenOnLoopbackPort(port)
		if err == nil {
			return l, 0, nil
		}
		l, err = listenAtRandomPort()
		return l, port, err
	}
	l, err = listenAtRandomPort()
	if err == nil {
		// Errors are ignored, because the web interface also works with a full disk. The next start then
		// chooses another port.
		osfile.WriteFile(path, []byte(strconv.Itoa(l.Addr().(*net.TCPAddr).Port)+"\n"))
	}
	return l, 0, err
}

// loadAPIPort returns the saved port, or 0. It sets aside a file that holds no port number.
func loadAPIPort(path string) int {
	text, err := os.ReadFile(path)
	if err != nil {
		return 0
	}
	port, err := strconv.Atoi(strings.TrimSpace(string(text)))
	if err != nil || port < 1 || port > 65535 {
		osfile.SetAside(path) // if the disk refuses this, saving a new port fails as well
		return 0
	}
	return port
}

func listenAtRandomPort() (net.Listener, error) {
	for range 100 {
		if l, err := listenOnLoopbackPort(apiPortMin + rand.IntN(apiPortMax-apiPortMin+1)); err == nil {
			return l, nil
		}
	}
	return listenOnLoopbackPort(0)
}

func listenOnLoopbackPort(port int) (net.Listener, error) {
	return net.Listen("tcp4", netip.AddrPortFrom(loopback4, uint16(port)).String())
}

// ListenIPv6Loopback opens [::1] at the port of l if l listens on 127.0.0.1, because many browsers first try [::1]
// for localhost. It returns nil if that is not possible.
func ListenIPv6Loopback(l net.Listener) net.Listener {
	at := l.Addr().(*net.TCPAddr).AddrPort()
	if at.Addr().Unmap() != loopback4 {
		return nil
	}
	beside, err := net.Listen("tcp6", netip.AddrPortFrom(netip.IPv6Loopback(), at.Port()).String())
	if err != nil {
		return nil
	}
	return beside
}
