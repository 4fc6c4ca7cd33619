package e2e

import (
	"maps"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// tunnelKind describes a VPN between Ann and Bob.
type tunnelKind struct {
	ann, bob, routes string // lists with spaces between their entries
	at               int    // which of the addresses are called
	named            string // the subnet that add names; empty if the tunnel never counts
}

const (
	annInTailnet  = "100.90.0.1/32 fd7a:115c:a1e0::1/128"
	bobInTailnet  = "100.90.0.2/32 fd7a:115c:a1e0::2/128"
	tailnetRoutes = "100.64.0.0/10 fd7a:115c:a1e0::/48"
)

var tunnelKinds = map[string]tunnelKind{
	"IPv4 subnet":  {"10.8.0.1/24", "10.8.0.2/24", "", 0, "10.8.0.0/24"},
	"IPv4 address": {"10.8.0.1/32", "10.8.0.2/32", "10.8.0.0/24", 0, "10.8.0.1/32"},
	"IPv6 subnet":  {"fd08::1/64", "fd08::2/64", "", 0, "fd08::/64"},
	"IPv6 address": {"fd08::1/128", "fd08::2/128", "fd08::/64", 0, "fd08::1/128"},
	"tailnet IPv4": {annInTailnet, bobInTailnet, tailnetRoutes, 0, ""},
	"tailnet IPv6": {annInTailnet, bobInTailnet, tailnetRoutes, 1, ""},
}

// connect creates the tunnel, and returns the addresses of port 4001 at its ends.
func (k tunnelKind) connect(nw *lab.Network, ann, bob shellUser) (annAt, bobAt string) {
	a := lab.TunnelEnd{Netns: ann.Netns, Addrs: strings.Fields(k.ann)}
	b := lab.TunnelEnd{Netns: bob.Netns, Addrs: strings.Fields(k.bob)}
	nw.ConnectByTunnel("tun0", a, b, strings.Fields(k.routes)...)
	return at4001(netip.MustParsePrefix(a.Addrs[k.at]).Addr()), at4001(netip.MustParsePrefix(b.Addrs[k.at]).Addr())
}

func TestSharesStayOutOfALaterTunnel(t *testing.T) {
	t.Parallel()
	for name, kind := range tunnelKinds {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			nw := lab.NewNetwork(t)
			hosts := nw.LAN(2)
			ann, cat := newShellUser(t, hosts[0]), newShellUser(t, hosts[1])
			bob := newShellUser(t, nw.Host("bob"))

			catsDaemon := cat.Serve(t, "daemon")
			daemon := ann.Serve(t, "daemon")
			annsID := daemon.ID()
			cat.typeLine(0, "echo 1 >home-copy; p2pshare add home-copy")
			ann.typeLine(0, "echo 2 >home-plain; echo 3 >home-local; p2pshare add home-plain && p2pshare add --lan-only home-local && p2pshare get home-copy")
			catsDaemon.End(t, os.Interrupt)
			daemon.End(t, os.Interrupt)

			annAt, bobAt := kind.connect(nw, ann, bob)
			server := newShellUser(t, bob.Netns)
			server.Serve(t, "bootstrap", "--listen", "4001")
			ann.Env = []string{"P2PSHARE_BOOTSTRAP=" + bobAt}
			bob.Env = ann.Env
			ann.Serve(t, "daemon", "--listen", "4001")
			ann.typeLine(0, "echo 4 >home-open; p2pshare add home-open")

			bob.typeLine(0, "p2pshare get home-open --peer "+annAt)
			for _, name := range []string{"home-plain", "home-local", "home-copy"} {
				bob.typeLine(0, "! p2pshare get "+name+" --peer "+annAt)
			}
			for _, line := range []string{"ls " + annsID, "find home"} {
				screen := bob.expect(0, "p2pshare "+line+" --peer "+annAt, "home-open")
				if strings.Contains(screen, "home-plain") || strings.Contains(screen, "home-local") {
					t.Errorf("%s shows Bob the shares of Ann's home:\n%s", line, screen)
				}
			}
			newShellUser(t, cat.Netns).typeLine(0, "p2pshare get home-plain && p2pshare get home-local && p2pshare get home-copy")

			checkStoredNames(t, server, "home-open")

			// A withdrawal also has the name.
			ann.typeLine(0, "p2pshare rm home-plain && p2pshare rm home-local && p2pshare rm home-open")
			checkStoredNames(t, server, `"withdrawn":true`)
		})
	}
}

// checkStoredNames waits for a text in the name records of a DHT server, and checks that they lack the shares of Ann's home.
func checkStoredNames(t *testing.T, server shellUser, awaited string) {
	t.Helper()
	const listNames = `grep -rhaoP '"content":"\K[^"]+' "$P2PSHARE_HOME/dht" | base64 -d`
	if stored := server.awaitScreen(listNames, awaited); strings.Contains(stored, "home-plain") || strings.Contains(stored, "home-local") {
		t.Errorf("a DHT server has these names:\n%s", stored)
	}
}

// A DHT server answers everybody, also in a tunnel that comes up later.
func TestNoNeighborStoresTheNamesOfThisNetwork(t *testing.T) {
	t.Parallel()
	hosts := lab.NewNetwork(t).LAN(2)
	ann, cat := newShellUser(t, hosts[0]), newShellUser(t, hosts[1])
	ann.typeLine(0, "echo 1 >home-open; p2pshare add --exit home-open && p2pshare add --extend anywhere")
	cat.Serve(t, "daemon")
	ann.Serve(t, "daemon")
	cat.typeLine(0, "p2pshare get --no-serve home-open") // neighbors form a DHT once they are connected
	checkStoredNames(t, cat, "home-open")

	ann.typeLine(0, "echo 2 >home-plain; echo 3 >home-local; p2pshare add home-plain && p2pshare add --lan-only home-local")
	cat.typeLine(0, "p2pshare get --no-serve home-plain && p2pshare get --no-serve home-local")
	ann.typeLine(0, "p2pshare rm home-plain && p2pshare rm home-local && p2pshare rm home-open")
	checkStoredNames(t, cat, `"withdrawn":true`)
	checkStoredNames(t, ann, `"withdrawn":true`)
}

// Bob was given only Cat's address. Her DHT must not lead him to Ann, whom he can reach through a tunnel, too.
func TestDHTLeadsNobodyFromALaterTunnelToAShare(t *testing.T) {
	t.Parallel()
	nw := lab.NewNetwork(t)
	hosts := nw.LAN(2)
	ann, cat := newShellUser(t, hosts[0]), newShellUser(t, hosts[1])
	bob := newShellUser(t, nw.Host("bob"))

	cat.Serve(t, "daemon", "--listen", "4001")
	ann.Serve(t, "daemon", "--listen", "4001")
	ann.typeLine(0, "echo 1 >notes-early; p2pshare add notes-early")
	cat.typeLine(0, "p2pshare get --no-serve notes-early") // neighbors form a DHT once they are connected

	tunnelKinds["IPv4 subnet"].connect(nw, ann, bob)
	catsEnd := lab.TunnelEnd{Netns: cat.Netns, Addrs: []string{"10.9.0.1/24"}}
	nw.ConnectByTunnel("tun1", catsEnd, lab.TunnelEnd{Netns: bob.Netns, Addrs: []string{"10.9.0.2/24"}})
	for _, dev := range []string{"tun0", "tun1"} {
		nw.RunIn(bob.Netns, "ip", "link", "set", dev, "multicast", "off")
	}
	ann.awaitScreen("p2pshare id", "10.8.0.1")
	ann.typeLine(0, "echo 2 >notes-late; p2pshare add notes-late")

	bob.Env = []string{"P2PSHARE_BOOTSTRAP=10.9.0.1:4001"}
	if screen := bob.awaitScreen("p2pshare find notes; true", "notes-late"); strings.Contains(screen, "notes-early") {
		t.Errorf("find shows a share that is older than the tunnel:\n%s", screen)
	}
	bob.typeLine(0, "p2pshare get --no-serve notes-late && ! p2pshare get notes-early")
}

// Without multicast, a device may use the sharer or one of its neighbors as its bootstrap peer. Others are often closer to a key.
func TestSharerAnswersLookupsForThisNetwork(t *testing.T) {
	t.Parallel()
	hosts := lab.NewNetwork(t).LAN(2)
	ann := newShellUser(t, hosts[0])
	ann.Serve(t, "daemon", "--listen", "4001")
	words := strings.Fields("apple birch cedar daisy elder fennel")
	for i, word := range words {
		ann.typeLine(0, "echo "+word+" >"+word+"-photos; p2pshare add "+word+"-photos")

		neighbor := newShellUser(t, hosts[0])
		neighbor.Serve(t, "daemon", "--listen", strconv.Itoa(4002+i))
		neighbor.typeLine(0, "p2pshare get --no-serve "+word+"-photos")
	}

	for _, entry := range []string{"10.77.0.1:4001", "10.77.0.1:4002"} {
		bob := newShellUser(t, hosts[1])
		bob.typeLine(0, "p2pshare config set no_lan true && p2pshare config set bootstrap "+entry)
		bob.Serve(t, "daemon")
		for _, word := range words {
			bob.expect(0, "p2pshare find "+word, word+"-photos")
		}
		bob.expect(0, "p2pshare find birch photos", "birch-photos")
		bob.typeLine(0, "p2pshare get --no-serve apple-photos")
	}
}

func TestTunnelWithMulticastRevealsNoShare(t *testing.T) {
	t.Parallel()
	nw := lab.NewNetwork(t)
	ann, bob := newShellUser(t, nw.LAN(1)[0]), newShellUser(t, nw.Host("bob"))
	daemon := ann.Serve(t, "daemon")
	ann.typeLine(0, "echo 1 >notes-early; p2pshare add notes-early")
	daemon.End(t, os.Interrupt)

	annAt, _ := tunnelKinds["IPv4 subnet"].connect(nw, ann, bob)
	neighbor := newShellUser(t, bob.Netns)
	neighbor.Serve(t, "daemon") // it has greeted before Ann's daemon starts
	annsID := ann.Serve(t, "daemon", "--listen", "4001").ID()
	ann.typeLine(0, "echo 2 >notes-late; p2pshare add notes-late")
	newShellUser(t, bob.Netns).typeLine(3, "p2pshare get notes-early --no-serve --peer "+annAt)

	for _, line := range []string{"p2pshare lan", "p2pshare find notes"} {
		if screen := bob.expect(0, line, "notes-late"); strings.Contains(screen, "notes-early") {
			t.Errorf("%s shows a share that is older than the tunnel:\n%s", line, screen)
		}
	}
	for _, user := range []shellUser{neighbor, bob} {
		user.typeLine(0, "p2pshare get "+annsID+"/notes-late")
		user.typeLine(0, "! p2pshare get notes-early && ! p2pshare get "+annsID+"/notes-early")
	}
}

func TestAddressInALaterTunnelGivesAShareOnlyToATailnet(t *testing.T) {
	t.Parallel()
	kinds := maps.Clone(tunnelKinds)
	kinds["public addresses"] = tunnelKind{"44.8.0.1/24", "44.8.0.2/24", "", 0, ""}
	for name, kind := range kinds {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			nw := lab.NewNetwork(t)
			ann := newShellUser(t, nw.LAN(1)[0])
			ann.Serve(t, "daemon", "--listen", "4001")
			ann.typeLine(0, "echo 1 >notes; p2pshare add notes")

			bob := newShellUser(t, ann.Netns)
			bob.expect(0, "p2pshare lan", "notes") // to have been a neighbor gives no right
			ann.typeLine(0, "echo 2 >letter; p2pshare add letter --to "+strings.TrimSpace(bob.typeLine(0, "p2pshare id -q")))

			bob.Netns = nw.Host("away")
			annAt, _ := kind.connect(nw, ann, bob)
			nw.RunIn(bob.Netns, "ip", "link", "set", "tun0", "multicast", "off")

			wantCode := 3
			if kind.ann == annInTailnet {
				wantCode = 0
			}
			bob.typeLine(wantCode, "p2pshare get notes --peer "+annAt)
			bob.typeLine(0, "p2pshare get letter --peer "+annAt)
		})
	}
}

// A phone answers on the interface that was called, although its usual route is the Wi-Fi.
func TestMobileDataGetsNoShareOfThisNetwork(t *testing.T) {
	t.Parallel()
	nw := lab.NewNetwork(t)
	hosts := nw.LAN(2)
	ann, bob := newShellUser(t, hosts[0]), newShellUser(t, nw.Host("bob"))
	carrier := nw.Hub("carrier")
	nw.AddInterface(ann.Netns, "rmnet0", "10.55.0.2/32", carrier)
	nw.AddInterface(bob.Netns, "eth0", "10.55.0.3/24", carrier)
	ann.typeLine(0, `set -e; ip link set rmnet0 multicast off; ip route add default via 10.77.0.2
		ip rule add from 10.55.0.2 table 55; ip route add default dev rmnet0 table 55`)

	annsID := ann.Serve(t, "daemon", "--listen", "4001").ID()
	if screen := ann.typeLine(0, "echo 1 >plain; echo 2 >local; p2pshare add plain && p2pshare add --lan-only local"); strings.Contains(screen, "VPN") {
		t.Errorf("add calls mobile data a VPN:\n%s", screen)
	}

	for _, at := range []string{"/ip4/10.55.0.2/tcp/4001", "/ip4/10.55.0.2/udp/4001/quic-v1"} {
		for _, name := range []string{"plain", "local"} {
			bob.typeLine(3, "p2pshare get "+name+" --peer "+at+"/p2p/"+annsID)
		}
	}
	newShellUser(t, hosts[1]).typeLine(0, "p2pshare get plain && p2pshare get local")
}

func TestTapDeviceBesideARouterIsAVPN(t *testing.T) {
	t.Parallel()
	nw := lab.NewNetwork(t)
	ann, bob := newShellUser(t, nw.LAN(2)[0]), newShellUser(t, nw.Host("bob"))
	nw.RunIn(ann.Netns, "ip", "route", "add", "default", "via", "10.77.0.2")
	vpn := nw.Hub("vpn")
	nw.AddInterface(ann.Netns, "tap0", "10.8.0.1/24", vpn)
	nw.AddInterface(bob.Netns, "eth0", "10.8.0.2/24", vpn)
	for _, dev := range []string{"eth0", "tap0"} { // Linux takes up to a second to report a carrier
		ann.awaitScreen("ip link show "+dev, "state UP")
	}

	ann.Serve(t, "daemon", "--listen", "4001")
	ann.expect(0, "echo 1 >plain; p2pshare add plain", "tunnel is up (10.8.0.0/24)")
	ann.typeLine(0, "echo 2 >local; p2pshare add --lan-only local")

	bob.typeLine(0, "p2pshare get plain")
	bob.typeLine(3, "p2pshare get local --peer 10.8.0.1:4001")
}

func TestLANOnlyNameIsNotStoredInAnEarlierTunnel(t *testing.T) {
	t.Parallel()
	nw := lab.NewNetwork(t)
	ann, server := newShellUser(t, nw.LAN(1)[0]), newShellUser(t, nw.Host("server"))
	_, serverAt := tunnelKinds["IPv4 subnet"].connect(nw, ann, server)
	server.Serve(t, "bootstrap", "--listen", "4001")
	ann.Env = []string{"P2PSHARE_BOOTSTRAP=" + serverAt}
	ann.Serve(t, "daemon")

	ann.typeLine(0, "echo 1 >home-local; echo 2 >home-open; p2pshare add --lan-only home-local && p2pshare add home-open")
	checkStoredNames(t, server, "home-open")
	ann.typeLine(0, "p2pshare rm home-local && p2pshare rm home-open")
	checkStoredNames(t, server, `"withdrawn":true`)
}

func TestAddNamesTheTunnelsThatCount(t *testing.T) {
	t.Parallel()
	for name, kind := range tunnelKinds {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			nw := lab.NewNetwork(t)
			ann, bob := newShellUser(t, nw.LAN(1)[0]), newShellUser(t, nw.Host("bob"))
			annAt, _ := kind.connect(nw, ann, bob)
			ann.Serve(t, "daemon", "--listen", "4001")

			for line, want := range map[string]string{"echo 1 >plain; p2pshare add plain": kind.named, "echo 2 >local; p2pshare add --lan-only local": ""} {
				_, note, _ := strings.Cut(ann.typeLine(0, line), "tunnel is up (")
				if named, _, _ := strings.Cut(note, ")"); named != want {
					t.Errorf("%s names the tunnels %q, want %q", line, named, want)
				}
			}

			bob.typeLine(0, "p2pshare get plain --peer "+annAt)
			bob.typeLine(3, "p2pshare get local --peer "+annAt)
		})
	}
}
