package node

import (
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
)

func TestListenPortIsDrawnOnceAndKept(t *testing.T) {
	dir := t.TempDir()
	ports := func() []string {
		n, err := New(t.Context(), Config{Dir: dir, NoDHT: true, NoMulticast: true})
		if err != nil {
			t.Fatal(err)
		}
		stop := run(t, n)
		defer stop()
		kept, err := os.ReadFile(filepath.Join(dir, "port"))
		if err != nil {
			t.Fatal(err)
		}
		var tcp string
		for _, a := range n.host.Network().ListenAddresses() {
			if v, err := a.ValueForProtocol(ma.P_TCP); err == nil {
				tcp = v
			}
		}
		return []string{strings.TrimSpace(string(kept)), tcp}
	}
	first, second := ports(), ports()
	if diff := cmp.Diff(first, second); diff != "" || first[0] != first[1] {
		t.Errorf("ports of two runs (kept, listening): %v, %v", first, second)
	}
	if p, _ := strconv.Atoi(first[0]); p < portMin || p > portMax {
		t.Errorf("port %s is not between %d and %d", first[0], portMin, portMax)
	}
	if err := os.WriteFile(filepath.Join(dir, "port"), []byte("none\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	n, err := New(t.Context(), Config{Dir: dir, NoDHT: true, NoMulticast: true})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	err = n.Listen()
	if kept, _ := filepath.Glob(filepath.Join(dir, "port.damaged-*")); err != nil || len(kept) != 1 {
		t.Errorf("Listen with a port file that holds no port = %v, and %q is set aside", err, kept)
	}
}

func TestBootstrapPeerKeepsANamedPort(t *testing.T) {
	dir := t.TempDir()
	port, err := pickFreePort()
	if err != nil {
		t.Fatal(err)
	}
	named := defaultListenAddrs(port)[0]
	for _, listen := range [][]ma.Multiaddr{{named}, nil} {
		n, err := New(t.Context(), Config{Dir: dir, Role: RoleHelper, Listen: listen, NoDHT: true, NoMulticast: true})
		if err != nil {
			t.Fatal(err)
		}
		stop := run(t, n)
		if got := n.host.Network().ListenAddresses(); !ma.Contains(got, named) {
			t.Errorf("with the addresses %v it listens on %v, want %v", listen, got, named)
		}
		stop()
	}
}

func TestListenNamesTheAddressThatIsTaken(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	taken := loopback(l.Addr().(*net.TCPAddr).Port)
	n, err := New(t.Context(), Config{Listen: taken, NoDHT: true})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	if err := n.Run(t.Context()); err == nil || !strings.Contains(err.Error(), taken[0].String()) {
		t.Errorf("Run on a taken port = %v, want an error that names %s", err, taken[0])
	}
}

func TestTwoPeersCantShareAPort(t *testing.T) {
	addr := loopback(port(t))
	start(t, Config{Listen: addr, NoDHT: true})
	second, err := New(t.Context(), Config{Listen: addr, NoDHT: true})
	if err != nil {
		t.Fatal(err)
	}
	defer second.Close()
	if err := second.Run(t.Context()); !errors.Is(err, ErrListen) {
		t.Errorf("a second peer on %s: Run = %v, want ErrListen", addr[0], err)
	}
}

// A container's image names both IP versions, and the machine may have IPv6 switched off.
func TestMissingIPVersionIsSkipped(t *testing.T) {
	only4 := func(a ma.Multiaddr) bool { return a[0].Protocol().Code == ma.P_IP4 }
	open := func(a ma.Multiaddr) error {
		if !only4(a) || netaddr.Has(a, ma.P_UDP) {
			return errors.New("address family not supported by protocol")
		}
		return nil
	}
	for addrs, want := range map[string]string{
		"/ip4/0.0.0.0/tcp/4001 /ip6/::/tcp/4001":                         "",
		"/ip6/::/udp/4001/quic-v1 /ip6/::/tcp/4001 /ip4/127.0.0.1/tcp/1": "",
		"/ip6/::/tcp/4001":                                                  "/ip6/::/tcp/4001",
		"/ip4/0.0.0.0/tcp/4001 /ip6/::1/tcp/4001":                           "/ip6/::1/tcp/4001",
		"/ip4/0.0.0.0/tcp/4001 /ip4/0.0.0.0/udp/4001/quic-v1 /ip6/::/tcp/1": "/ip4/0.0.0.0/udp/4001/quic-v1",
	} {
		var list []ma.Multiaddr
		for _, a := range strings.Fields(addrs) {
			list = append(list, ma.StringCast(a))
		}
		var failed *ListenError
		err := listenAll(list, open, only4, slog.New(slog.DiscardHandler))
		if got := errors.As(err, &failed); got != (want != "") || (got && failed.Addr.String() != want) {
			t.Errorf("listenAll(%s) = %v, want an error for %q", addrs, err, want)
		}
	}
	if !hasIPVersion(ma.StringCast("/ip4/0.0.0.0/udp/4001/quic-v1")) {
		t.Error("this machine has no IPv4")
	}
}

// TestAPortTakenInOneFamilyIsNotListenedOn has another program, or another peer of this user, which libp2p
// would share it with, on the kept port over IPv4 only.
func TestAPortTakenInOneFamilyIsNotListenedOn(t *testing.T) {
	number := port(t)
	start(t, Config{Listen: loopback(number), NoDHT: true})
	kept := strconv.Itoa(number)
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "port"), []byte(kept+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "format"), []byte("1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	n, err := New(t.Context(), Config{Dir: dir, NoDHT: true, NoMulticast: true})
	if err != nil {
		t.Fatal(err)
	}
	run(t, n)
	over4 := false
	for _, a := range n.host.Network().ListenAddresses() {
		kind, port := netaddr.PortOf(a)
		over4 = over4 || (kind == ma.P_TCP && a[0].Protocol().Code == ma.P_IP4)
		if kind == ma.P_TCP && port == kept {
			t.Errorf("it listens on %s, whose port another has", a)
		}
	}
	if !over4 {
		t.Error("nobody reaches it over IPv4 and TCP")
	}
}
