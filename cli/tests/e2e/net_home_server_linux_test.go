package e2e

import (
	"fmt"
	"os"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

func TestServerAtHomeServesRelatives(t *testing.T) {
	t.Parallel()
	for _, forwarded := range []string{"tcp", "udp"} {
		t.Run(forwarded, func(t *testing.T) {
			t.Parallel()
			inet := lab.NewNetwork(t).Internet()
			home := inet.Home("ann", lab.Router{})
			nas, ann := newShellUser(t, home.Host("nas")), newShellUser(t, home.Host("ann"))
			bob := newShellUser(t, inet.Home("bob", lab.Router{}).Host("bob"))
			inet.RunIn(home.Router, "nft", `add rule ip nat enter iifname "wan0" `+forwarded+" dport 4001 dnat to "+home.Address(10))
			nas.Serve(t, "bootstrap", "--listen", "4001")
			ann.Serve(t, "daemon", "--bootstrap", home.Address(10)+":4001")
			ann.awaitScreen("echo 1 >photo; p2pshare add photo", "through your bootstrap peer")
			bob.typeLine(0, "p2pshare config set bootstrap 44.101.0.1:4001")
			bob.awaitScreen("p2pshare get photo", "saved")
			ann.expect(0, "p2pshare send photo --background", "--bootstrap 44.101.0.1:4001")
		})
	}
}

// A laptop keeps the server's public address when it comes home, and the router turns its connection back.
func TestServerAtHomeByItsPublicAddress(t *testing.T) {
	t.Parallel()
	inet := lab.NewNetwork(t).Internet()
	const online = "P2PSHARE_BOOTSTRAP=44.101.0.1:4001"
	home := inet.Home("ann", lab.Router{})
	nas, ann := newShellUser(t, home.Host("nas")), newShellUser(t, home.Host("ann"), online)
	bob := newShellUser(t, inet.Home("bob", lab.Router{}).Host("bob"), online)
	inet.RunIn(home.Router, "nft", fmt.Sprintf(`table ip turn {
		chain in { type nat hook prerouting priority -110; ip daddr 44.101.0.1 meta l4proto { tcp, udp } th dport 4001 dnat to %s; }
		chain out { type nat hook postrouting priority 90; ip saddr %s/24 ct status dnat masquerade; }; }`, home.Address(10), home.Address(0)))
	nas.Serve(t, "bootstrap", "--listen", "4001", "--relay", "0") // so only a direct connection brings the file

	bob.Serve(t, "daemon")
	bob.awaitScreen("echo 1 >album; p2pshare add album", "anywhere")
	ann.expect(0, "p2pshare get album", "saved")
}

func TestServerRelaysOnAnIntranet(t *testing.T) {
	t.Parallel()
	nw := lab.NewNetwork(t)
	server := newShellUser(t, nw.Host("server"))
	var users []shellUser
	for _, n := range []string{"1", "2"} { // the server does not route between them
		hub := nw.Hub("hub" + n)
		host := nw.Host("host" + n)
		nw.AddInterface(server.Netns, "eth"+n, "10."+n+".0.1/24", hub)
		nw.AddInterface(host, "eth0", "10."+n+".0.2/24", hub)
		nw.RunIn(host, "ip", "route", "add", "default", "via", "10."+n+".0.1")
		users = append(users, newShellUser(t, host, "P2PSHARE_BOOTSTRAP=10.1.0.1:4001"))
	}
	nw.RunIn(server.Netns, "sysctl", "-qw", "net.ipv4.ip_forward=0")
	server.Serve(t, "bootstrap", "--listen", "4001")
	users[0].Serve(t, "daemon")
	users[0].AddFile(t, "plan")
	users[1].awaitScreen("p2pshare get plan", "saved")
}

func TestLineWorksWithOneIPFamily(t *testing.T) {
	t.Parallel()
	inet := lab.NewNetwork(t).Internet()
	server := newShellUser(t, inet.PublicHost("server", "44.9.0.1"))
	ann := newShellUser(t, inet.Home("ann", lab.Router{}).Host("ann"))
	inet.RunIn(server.Netns, "ip", "addr", "add", "2a0f:9::1/64", "dev", "eth0")
	line := server.Serve(t, "bootstrap", "--listen", "4001").Ready.Text("join")
	ann.expect(0, line, `["44.9.0.1:4001", "[2a0f:9::1]:4001"]`)
	ann.typeLine(3, "p2pshare get nothing")
}

func TestMemberFindsItsDevicesAtHome(t *testing.T) {
	t.Parallel()
	nw := lab.NewNetwork(t)
	hosts := nw.LAN(2)
	ann, kid := newShellUser(t, hosts[0]), newShellUser(t, hosts[1])
	ann.typeLine(0, "p2pshare config set network_key new")
	daemons := []*lab.Process{ann.Serve(t, "daemon"), kid.Serve(t, "daemon")}
	kid.typeLine(0, "mkdir folder; echo 1 >folder/first")
	code := kid.Start(t, "sync", "folder").Await(t, "the code", func(e lab.Event) bool { return e.Text("code") != "" }).Text("code")
	ann.typeLine(0, "p2pshare sync "+code+" folder")
	ann.awaitScreen("ls folder", "first")

	lab.EndAll(t, os.Interrupt, daemons...)
	for i, u := range []shellUser{ann, kid} {
		u.typeLine(0, fmt.Sprintf("ip addr flush dev eth0; ip addr add 10.99.0.%d/24 dev eth0; echo 2 >folder/new%[1]d", i+1))
		u.Serve(t, "daemon")
	}
	ann.awaitScreen("ls folder", "new2")
	kid.typeLine(0, "! p2pshare lan --json | grep "+daemons[0].ID())
}

func TestNewKeyNamesThoseWithTheOldOne(t *testing.T) {
	t.Parallel()
	hosts := lab.NewNetwork(t).LAN(2)
	one, two := newShellUser(t, hosts[0]), newShellUser(t, hosts[1])
	two.typeLine(0, one.Serve(t, "bootstrap", "--closed").Ready.Text("join"))
	two.Serve(t, "bootstrap")
	one.awaitScreen("p2pshare peers --json", `"relay":true`)
	one.expect(0, "p2pshare config set network_key new | grep '^old key'", "a bootstrap peer")
	one.awaitScreen("p2pshare peers", "has another network key")
}

func TestFirewallIsNamedBesideAKnownNeighbor(t *testing.T) {
	t.Parallel()
	lab.NeedNFT(t)
	nw := lab.NewNetwork(t)
	hosts := nw.LAN(2)
	ann, bob := newShellUser(t, hosts[0]), newShellUser(t, hosts[1])
	lab.SeeEachOther(t, ann.Serve(t, "daemon", "-v"), bob.Serve(t, "daemon", "-v"))
	nw.RunIn(hosts[0], "nft", "table inet f { chain in { type filter hook input priority 0; ip daddr 224.0.0.0/4 drop; ip6 daddr ff00::/8 drop; }; }")
	ann.awaitScreen("echo 1 >a; p2pshare add a", "firewall")
}

func TestDailyLimitOfARelayIsNamed(t *testing.T) {
	t.Parallel()
	inet := lab.NewNetwork(t).Internet()
	online := "P2PSHARE_BOOTSTRAP=" + inet.StartBootstrap("--relay", "5M", "--relay-daily", "2M")
	strict := lab.Router{Mapping: lab.Symmetric}
	ann := newShellUser(t, inet.Home("ann", strict).Host("ann"), online)
	bob := newShellUser(t, inet.Home("bob", strict).Host("bob"), online)
	ann.Serve(t, "daemon")
	ann.typeLine(0, "head -c 6M /dev/urandom >film")
	ann.awaitScreen("p2pshare add film", "anywhere")
	bob.Start(t, "get", ann.Must(t, "add", "film").Text("link")).Await(t, "the reason", lab.HasMessage("daily limit"))
}
