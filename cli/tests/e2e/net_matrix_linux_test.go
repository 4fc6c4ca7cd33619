package e2e

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// joinedNetwork is a bootstrap peer and two devices that have joined it.
type joinedNetwork struct {
	server, ann, bob   place
	annJoins, bobJoins string

	needsRelay bool // there is no direct way between the devices
	isLocal    bool // they are on routed private subnets, which --lan-only includes
}

// networkLayouts has each way to reach a bootstrap peer, by name.
func networkLayouts() map[string]func(*backbone) joinedNetwork {
	all := map[string]func(*backbone) joinedNetwork{}
	addLayoutsWithOneAddr(all)
	addLayoutsWithTwoAddrs(all)
	return all
}

// addLayoutsWithOneAddr adds the networks in which both devices dial the same address.
func addLayoutsWithOneAddr(all map[string]func(*backbone) joinedNetwork) {
	routedIn := func(f addrFamily) func(*backbone) (place, string) {
		return func(b *backbone) (place, string) {
			server := b.routed("server", f)
			return server, at4001(server.outside)
		}
	}
	published := func(b *backbone) (place, string) {
		server := b.behindNAT("server", public4)
		return server, b.forwardPort(server, 4001)
	}
	proxied := func(b *backbone) (place, string) {
		server, addr := published(b)
		b.RunIn(server.router, "nft", "add rule inet nat leave ct status dnat masquerade")
		return server, addr
	}
	asInREADME := func(b *backbone) (place, string) {
		server := b.Host("server")
		b.link(b.router, server, netip.MustParsePrefix("203.0.113.1/24"), netip.MustParsePrefix("203.0.113.7/24"))
		return place{netns: server}, "203.0.113.7:4001"
	}

	for name, row := range map[string]struct {
		server     func(*backbone) (place, string)
		devices    addrFamily
		punches    bool // the server sees public IPv4 addresses of devices behind NATs
		isIntranet bool
	}{
		"public IPv4":    {routedIn(public4), public4, true, false},
		"published port": {published, public4, true, false},
		"port proxy":     {proxied, public4, false, false},
		"public IPv6":    {routedIn(public6), public6, false, false},
		"unique local":   {routedIn(uniqueLocal), uniqueLocal, false, true},
		"200::":          {routedIn(yggdrasil), yggdrasil, false, false},
		"10.0":           {routedIn(intranet), intranet, false, true},
		"100.64":         {routedIn(carrier), carrier, false, false},
		"198.18":         {routedIn(benchmarking), benchmarking, false, false},
		"2001:db8::":     {routedIn(documentation), documentation, false, false},
		"203.0.113.7":    {asInREADME, public4, true, false},
	} {
		all[name+", routed"] = func(b *backbone) joinedNetwork {
			server, addr := row.server(b)
			return joinedNetwork{server, b.routed("ann", row.devices), b.routed("bob", row.devices), addr, addr, false, row.isIntranet}
		}
		all[name+", behind NATs"] = func(b *backbone) joinedNetwork {
			server, addr := row.server(b)
			return joinedNetwork{server, b.behindNAT("ann", row.devices), b.behindNAT("bob", row.devices), addr, addr, !row.punches, false}
		}
	}

	all["10.0, only Ann behind a NAT"] = func(b *backbone) joinedNetwork {
		server, addr := routedIn(intranet)(b)
		return joinedNetwork{server: server, ann: b.behindNAT("ann", intranet), bob: b.routed("bob", intranet),
			annJoins: addr, bobJoins: addr, needsRelay: true}
	}
	all["VPN"] = func(b *backbone) joinedNetwork {
		n := joinedNetwork{server: b.behindNAT("server", public4), ann: b.behindNAT("ann", public4), bob: b.behindNAT("bob", public4),
			annJoins: "100.80.0.1:4001", bobJoins: "100.80.0.1:4001"}
		b.joinVPN(n.server, n.ann, n.bob)
		return n
	}
}

// addLayoutsWithTwoAddrs adds the networks in which Bob dials a public address, and Ann another one. The server is behind a
// router. It learns its public address only if that forwards the same port.
func addLayoutsWithTwoAddrs(all map[string]func(*backbone) joinedNetwork) {
	for name, placeAnn := range map[string]func(*backbone, *joinedNetwork){
		"at home": func(b *backbone, n *joinedNetwork) {
			n.ann = b.beside("ann", n.server)
			n.annJoins = at4001(n.server.inside)
		},
		"VPN": func(b *backbone, n *joinedNetwork) {
			n.ann = b.behindNAT("ann", public4)
			n.annJoins = "100.80.0.1:4001"
			n.needsRelay = true
			b.joinVPN(n.server, n.ann)
		},
		"fake DNS": func(b *backbone, n *joinedNetwork) {
			n.ann = b.behindNAT("ann", public4)
			n.annJoins = "198.18.0.5:4001"
			b.RunIn(n.ann.router, "nft", "add rule inet nat enter ip daddr 198.18.0.5 meta l4proto { tcp, udp } dnat ip to "+n.bobJoins)
		},
	} {
		for _, port := range []uint16{4001, 443} {
			all[fmt.Sprintf("%s and port %d", name, port)] = func(b *backbone) joinedNetwork {
				n := joinedNetwork{server: b.behindNAT("server", public4), bob: b.behindNAT("bob", public4)}
				n.bobJoins = b.forwardPort(n.server, port)
				placeAnn(b, &n)
				return n
			}
		}
	}

	// Bob's connection to the server tells him no port that Ann can use, so he has to ask the server.
	all["at home and port 443, Bob's NAT changes TCP ports"] = func(b *backbone) joinedNetwork {
		n := all["at home and port 443"](b)
		b.RunIn(n.bob.router, "nft", `insert rule inet nat leave oifname "eth0" meta l4proto tcp masquerade fully-random`)
		return n
	}
}

func TestAllWhoJoinAreOneNetwork(t *testing.T) {
	t.Parallel()
	for name, layout := range networkLayouts() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			layout(newBackbone(t)).check(t, "")
		})
	}
}

func TestJoinedNetworksWorkWithEarlierVersions(t *testing.T) {
	t.Parallel()
	for name, roles := range map[string][]string{
		"public IPv4, behind NATs": {"server", "ann", "bob"},
		"10.0, routed":             {"server", "ann", "bob"},
		"10.0, behind NATs":        {"server", "ann", "bob"},
		"at home and port 4001":    {"server", "bob"},
		"at home and port 443":     {"server"},
		"VPN":                      {"server"},
	} {
		for _, earlier := range roles {
			t.Run(name+", earlier "+earlier, func(t *testing.T) {
				t.Parallel()
				networkLayouts()[name](newBackbone(t)).check(t, earlier)
			})
		}
	}
}

// check lets the devices find each other's names and codes, before and after a restart of the server. One of the three may run
// an earlier release.
func (n joinedNetwork) check(t *testing.T, earlier string) {
	newPeer := func(role string, at place, flags ...string) *lab.Peer {
		p := lab.NewPeer(t, flags...)
		p.Netns = at.netns
		if role == earlier {
			p.Binary = os.Getenv(lab.EarlierVariable)
		}
		return p
	}
	server := newPeer("server", n.server, "--listen", "4001")
	ann := newPeer("ann", n.ann, "--bootstrap", n.annJoins)
	bob := newPeer("bob", n.bob, "--bootstrap", n.bobJoins)
	if !n.needsRelay {
		bob.Flags = append(bob.Flags, "--no-relay") // Bob takes part in each transfer
	}

	running := server.Serve(t, "bootstrap")
	ann.Serve(t, "daemon")
	checkName(t, ann, bob, "before")

	lab.WriteRandom(t, filepath.Join(ann.Dir, "local"), lab.KiB, "local")
	link := ann.Must(t, "add", "--lan-only", "local").Text("link")
	if n.isLocal {
		repeatGet(t, bob, "local")
	} else if bob.Run(t, "get", "local").Code == 0 || bob.Run(t, "get", link).Code == 0 {
		t.Error("Bob has a share that is only for Ann's local network")
	}

	bob.Serve(t, "daemon")
	running.End(t, os.Interrupt)
	server.Serve(t, "bootstrap")
	checkName(t, ann, bob, "after")

	lab.WriteRandom(t, filepath.Join(bob.Dir, "photo"), lab.KiB, "photo")
	_, offered := bob.StartSend(t, "photo")
	repeatGet(t, ann, offered.Text("code"))
	lab.CheckSame(t, filepath.Join(bob.Dir, "photo"), filepath.Join(ann.Dir, "photo"))
}

func checkName(t *testing.T, from, to *lab.Peer, name string) {
	t.Helper()
	from.AddFile(t, name)
	repeatGet(t, to, name)
	lab.CheckSame(t, filepath.Join(from.Dir, name), filepath.Join(to.Dir, name))
}

// repeatGet tries until it succeeds, because a device may still be joining.
func repeatGet(t *testing.T, p *lab.Peer, target string) {
	t.Helper()
	var last lab.Result
	isSaved := eventually(t, func() bool {
		last = p.Run(t, "get", target)
		return last.Code == 0
	})
	if !isSaved {
		t.Fatalf("get %s: exit %d\n%s", target, last.Code, last.Stderr)
	}
}

func TestJoinLineOfTheREADMEWorks(t *testing.T) {
	t.Parallel()
	n := networkLayouts()["203.0.113.7, behind NATs"](newBackbone(t))
	server, ann, bob := newShellUser(t, n.server.netns), newShellUser(t, n.ann.netns), newShellUser(t, n.bob.netns)
	readme, err := os.ReadFile(readmePath)
	lab.NoError(t, err)
	line := regexp.MustCompile(`p2pshare config set bootstrap .*`).FindString(string(readme))

	server.Serve(t, "bootstrap", "--listen", "4001")
	ann.expect(0, line, "joined")
	bob.expect(0, line, "joined")
	ann.Serve(t, "daemon")

	ann.awaitScreen("echo 1 >talk; p2pshare add talk", "through your bootstrap peer")
	bob.awaitScreen("p2pshare get talk", "saved")
	ann.expect(0, "p2pshare send talk --background", "through your bootstrap peer")
	if screen := bob.typeLine(0, "p2pshare doctor || true"); strings.Contains(screen, "could be reached") {
		t.Errorf("doctor calls the connected server silent:\n%s", screen)
	}
}

// An ordinary daemon behind a VPN answers, but is a server of neither DHT for this device.
func TestBootstrapPeerThatAnswersIsNotCalledSilent(t *testing.T) {
	t.Parallel()
	n := networkLayouts()["VPN"](newBackbone(t))
	newShellUser(t, n.server.netns).Serve(t, "daemon", "--listen", "4001")
	ann := newShellUser(t, n.ann.netns, "P2PSHARE_BOOTSTRAP="+n.annJoins)

	for _, line := range []string{"p2pshare get talk", "p2pshare doctor"} {
		ann.expect(0, line+" || true", "the bootstrap peer answers")
	}
}

func TestCampusNeighborsAreNamedAsRefused(t *testing.T) {
	t.Parallel()
	hosts := lab.NewNetwork(t).LANOf(2, "44.5.0.%d/24")
	ann, bob := newShellUser(t, hosts[0]), newShellUser(t, hosts[1])
	ann.Serve(t, "daemon")

	ann.expect(0, "echo 1 >notes; p2pshare add --lan-only notes", "neighbors in 44.5.0.0/24 are refused")
	if screen := ann.typeLine(0, "echo 2 >open; p2pshare add open"); strings.Contains(screen, "refused") {
		t.Errorf("an ordinary share reaches the neighbors, but add says:\n%s", screen)
	}
	bob.awaitScreen("p2pshare get open", "saved")
	bob.typeLine(3, "p2pshare get notes")
}

func TestScreensAreTrueInAVPN(t *testing.T) {
	t.Parallel()
	n := networkLayouts()["VPN and port 4001"](newBackbone(t))
	server, ann := newShellUser(t, n.server.netns), newShellUser(t, n.ann.netns, "P2PSHARE_BOOTSTRAP="+n.annJoins)
	server.Serve(t, "bootstrap", "--listen", "4001")
	ann.Serve(t, "daemon")

	if screen := server.expect(0, "echo 1 >a; p2pshare add a", "through your bootstrap peer"); strings.Contains(screen, "only this network") {
		t.Errorf("the server understates its reach:\n%s", screen)
	}
	ann.awaitScreen("p2pshare get a", "saved")
	server.expect(0, "p2pshare doctor || true", "no device on the internet is connected")

	newShellUser(t, n.bob.netns, "P2PSHARE_BOOTSTRAP="+n.bobJoins).Serve(t, "daemon")
	ann.awaitScreen("p2pshare send a --background", "--bootstrap "+n.bobJoins)
}
