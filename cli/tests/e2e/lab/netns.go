package lab

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// Network creates network namespaces that are removed at the end of the test.
type Network struct {
	T      testing.TB
	prefix string
	links  int
}

// networks counts the networks of this run, because several tests may use one at the same time.
var networks atomic.Int32

// NewNetwork returns a network without hosts. It skips the test if namespaces can't be created.
func NewNetwork(t testing.TB) *Network {
	t.Helper()
	testset.Long(t, "network namespaces")
	if os.Getuid() != 0 {
		t.Skip("network namespaces need root")
	}
	if _, err := exec.LookPath("ip"); err != nil {
		t.Skip("network namespaces need ip, from iproute2")
	}
	nw := &Network{T: t, prefix: fmt.Sprintf("p2p%d-%d-", os.Getpid(), networks.Add(1))}
	if out, err := exec.Command("ip", "netns", "add", nw.prefix+"try").CombinedOutput(); err != nil {
		t.Skipf("network namespaces are not allowed here: %v: %s", err, out)
	}
	nw.Run("ip", "netns", "del", nw.prefix+"try")
	return nw
}

// Run runs a command that must succeed, and returns its output.
func (nw *Network) Run(args ...string) string {
	nw.T.Helper()
	out, err := exec.Command(args[0], args[1:]...).CombinedOutput()
	if err != nil {
		nw.T.Fatalf("%s: %v: %s", strings.Join(args, " "), err, out)
	}
	return string(out)
}

// Host creates a namespace that has only a loopback interface.
func (nw *Network) Host(name string) string {
	nw.T.Helper()
	ns := nw.prefix + name
	nw.Run("ip", "netns", "add", ns)
	nw.T.Cleanup(func() { exec.Command("ip", "netns", "del", ns).Run() })
	// Disable duplicate address detection, so that IPv6 addresses can be used immediately.
	nw.RunIn(ns, "sh", "-c", "for i in all default; do echo 0 >/proc/sys/net/ipv6/conf/$i/accept_dad; done")
	nw.Run("ip", "-n", ns, "link", "set", "lo", "up")
	return ns
}

// bridge creates a bridge named br0 in a namespace.
func (nw *Network) bridge(ns string) {
	nw.T.Helper()
	nw.Run("ip", "-n", ns, "link", "add", "br0", "type", "bridge")
	nw.Run("ip", "-n", ns, "link", "set", "br0", "up")
}

// AddInterface adds an interface to ns, with an address, that is connected to the bridge of hub.
func (nw *Network) AddInterface(ns, dev, cidr, hub string) {
	nw.T.Helper()
	nw.links++
	port := fmt.Sprintf("p%d", nw.links)
	nw.Run("ip", "-n", ns, "link", "add", dev, "type", "veth", "peer", "name", port, "netns", hub)
	nw.Run("ip", "-n", hub, "link", "set", port, "master", "br0", "up")
	nw.Run("ip", "-n", ns, "addr", "add", cidr, "dev", dev)
	nw.Run("ip", "-n", ns, "link", "set", dev, "up")
}

// Hub creates a namespace with a bridge.
func (nw *Network) Hub(name string) string {
	nw.T.Helper()
	hub := nw.Host(name)
	nw.bridge(hub)
	return hub
}

// LAN creates n hosts on one bridge, with addresses from 10.77.0.1 and without a default route. Each host
// also has an IPv6 link-local address.
func (nw *Network) LAN(n int) []string {
	nw.T.Helper()
	return nw.LANOf(n, "10.77.0.%d/24")
}

// LANOf creates n hosts on one bridge. format is the format of their addresses, with a number from 1.
func (nw *Network) LANOf(n int, format string) []string {
	nw.T.Helper()
	hub := nw.Hub("sw")
	var hosts []string
	for i := 1; i <= n; i++ {
		h := nw.Host(fmt.Sprintf("h%d", i))
		nw.AddInterface(h, "eth0", fmt.Sprintf(format, i), hub)
		hosts = append(hosts, h)
	}
	return hosts
}

// RunIn runs a command in a namespace and returns its output.
func (nw *Network) RunIn(ns string, args ...string) string {
	nw.T.Helper()
	return nw.Run(append([]string{"ip", "netns", "exec", ns}, args...)...)
}

// AllowManyNeighbors raises the limit for link-layer address tables to some ten thousand entries until the end of
// the test. The limit applies to all namespaces together, and 50 hosts that communicate with each other
// exceed it.
func (nw *Network) AllowManyNeighbors() {
	nw.T.Helper()
	for _, family := range []string{"ipv4", "ipv6"} {
		for i, n := range []string{"8192", "16384", "32768"} {
			path := fmt.Sprintf("/proc/sys/net/%s/neigh/default/gc_thresh%d", family, i+1)
			before, err := os.ReadFile(path)
			if err == nil {
				err = os.WriteFile(path, []byte(n), 0)
			}
			if err != nil {
				nw.T.Skipf("many hosts need larger neighbor tables: %v", err)
			}
			nw.T.Cleanup(func() {
				if err := os.WriteFile(path, before, 0); err != nil {
					nw.T.Error(err)
				}
			})
		}
	}
}
