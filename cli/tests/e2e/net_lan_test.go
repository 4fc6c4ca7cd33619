package e2e

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

func awaitNeighborLoss(t testing.TB, p *lab.Process, q *lab.Process) time.Time {
	t.Helper()
	return p.AwaitLog(t, 0, lab.DiscoveryMax, `msg="neighbor left"`, "peer="+q.ID())
}

// getOverLAN downloads a file that owner shares, by name, without a daemon, and only through the local
// network.
func getOverLAN(t testing.TB, p *lab.Peer, name string, owner *lab.Peer, args ...string) {
	t.Helper()
	out := filepath.Join(p.Dir, name)
	done := p.Must(t, slices.Concat([]string{"get", name, "-o", out}, args)...)
	lab.CheckSame(t, filepath.Join(owner.Dir, name), out)
	sources, _ := done["sources"].([]any)
	if len(sources) != 1 || sources[0].(map[string]any)["via"] != "lan" {
		t.Errorf("sources of %s = %v, want one via lan", name, sources)
	}
}

// listNeighbors runs p2pshare lan and returns its lines by peer ID.
func listNeighbors(t testing.TB, p *lab.Peer, args ...string) map[string]lab.Event {
	t.Helper()
	r := p.Run(t, append([]string{"lan"}, args...)...)
	if r.Code != 0 {
		t.Fatalf("lan %v: exit %d\n%s", args, r.Code, r.Stderr)
	}
	lines := map[string]lab.Event{}
	for _, e := range r.Events {
		lines[e.Text("peer")] = e
	}
	return lines
}

func TestNeighborsSeeEachOtherAndPart(t *testing.T) {
	t.Parallel()
	hosts := lab.NewNetwork(t).LAN(2)
	ann, bob := lab.NewLANPeer(t, hosts[0]), lab.NewLANPeer(t, hosts[1])
	a := ann.Serve(t, "daemon")
	b := bob.Serve(t, "daemon")
	lab.SeeEachOther(t, a, b)

	b.End(t, syscall.SIGTERM)
	awaitNeighborLoss(t, a, b)
	from := a.Stderr.Len()
	b = bob.Serve(t, "daemon") // the same peer restarts
	a.AwaitLog(t, from, lab.DiscoveryMax, `msg="neighbor joined"`, "peer="+b.ID())
	b.AwaitNeighbor(t, a)
}

// TestNameIsFoundOnTheLAN downloads by name without a DHT and without a daemon on the downloading side.
func TestNameIsFoundOnTheLAN(t *testing.T) {
	t.Parallel()
	hosts := lab.NewNetwork(t).LAN(3)
	ann := lab.NewLANPeer(t, hosts[0], "--alias", "Ann's laptop")
	bob := lab.NewLANPeer(t, hosts[1])
	cat := lab.NewLANPeer(t, hosts[2])
	a := ann.Serve(t, "daemon")
	b := bob.Serve(t, "daemon")
	watch := bob.Start(t, "lan", "--watch")
	of := func(state string) func(lab.Event) bool {
		return func(e lab.Event) bool {
			return e.Text("event") == "neighbor" && e.Text("state") == state && e.Text("peer") == a.ID()
		}
	}
	watch.Await(t, "a neighbor", of("joined"))
	added := ann.AddFile(t, "talk.mp4")
	watch.Await(t, "a share", of("changed"))

	for _, asker := range []*lab.Peer{bob, cat} { // with a daemon, and without one
		var line lab.Event
		testset.Mostly(t, "Ann among the neighbors", func() (any, bool) { // she has a second to answer, and three to list her shares
			all := listNeighbors(t, asker)
			line = all[a.ID()]
			return all, line != nil && line.Text("problem") == ""
		})
		if line.Text("name") != "Ann's laptop" || line.Number("shares") != 1 {
			t.Errorf("lan: %v, want 1 share of Ann's laptop", line)
		}
		addrs, _ := line["addrs"].([]any)
		onBridge := func(a any) bool { return strings.HasPrefix(a.(string), "/ip4/10.77.0.1/tcp/") }
		if !slices.ContainsFunc(addrs, onBridge) {
			t.Errorf("lan: addresses %v, want the one on the bridge among them", addrs)
		}
		if _, err := time.Parse(time.RFC3339Nano, line.Text("seen")); err != nil {
			t.Errorf("lan: seen: %v", err)
		}
		first, _ := line["first"].([]any)
		if len(first) != 1 {
			t.Errorf("lan: first = %v, want what is shared", first)
			continue
		}
		if got := lab.Event(first[0].(map[string]any)); got.Text("name") != "talk.mp4" || got.Text("kind") != "file" ||
			got.Text("id") != added.Text("id") || got.Number("size") != 300*lab.KiB {
			t.Errorf("lan: first = %v, want %v", got, added)
		}
	}
	getOverLAN(t, cat, "talk.mp4", ann)
	getOverLAN(t, bob, "talk.mp4", ann)

	a.End(t, syscall.SIGTERM)
	watch.Await(t, "the neighbor's end", of("left"))
	awaitNeighborLoss(t, b, a)
	if r := cat.Run(t, "get", "talk.pdf"); r.Code != 3 {
		t.Errorf("get of what nobody has: exit %d, want 3\n%s", r.Code, r.Stderr)
	}
}

// makeTwoNetworks creates two bridges with n hosts each, and a host that is connected to both: eth0 on
// 10.77.0.0/24 and, if both is true, eth1 on 10.78.0.0/24.
func makeTwoNetworks(l *lab.Network, n int, both bool) (middle, hub2 string, side1, side2 []string) {
	l.T.Helper()
	hosts := l.LAN(n + 1)
	middle, side1 = hosts[0], hosts[1:]
	hub2 = l.Hub("sw2")
	for i := range n {
		h := l.Host(fmt.Sprintf("g%d", i))
		l.AddInterface(h, "eth0", fmt.Sprintf("10.78.0.%d/24", i+2), hub2)
		side2 = append(side2, h)
	}
	if both {
		l.AddInterface(middle, "eth1", "10.78.0.1/24", hub2)
	}
	return middle, hub2, side1, side2
}

func TestHostOnTwoNetworksIsFoundOnBoth(t *testing.T) {
	t.Parallel()
	middle, _, side1, side2 := makeTwoNetworks(lab.NewNetwork(t), 1, true)
	ann := lab.NewLANPeer(t, middle)
	bob := lab.NewLANPeer(t, side1[0])
	cat := lab.NewLANPeer(t, side2[0])
	a := ann.Serve(t, "daemon")
	b := bob.Serve(t, "daemon")
	c := cat.Serve(t, "daemon")
	lab.SeeEachOther(t, a, b)
	lab.SeeEachOther(t, a, c)
	ann.AddFile(t, "talk.mp4")
	lab.EndAll(t, syscall.SIGTERM, b, c)
	getOverLAN(t, bob, "talk.mp4", ann)
	getOverLAN(t, cat, "talk.mp4", ann)
	for _, p := range []*lab.Process{b, c} { // information must not spread from one network to the other
		other := map[*lab.Process]*lab.Process{b: c, c: b}[p]
		if strings.Contains(p.Stderr.String(), "peer="+other.ID()) {
			t.Errorf("a peer of the other network is a neighbor:\n%s", p.Stderr)
		}
	}
}

func TestInterfaceIsUsedWhenItAppears(t *testing.T) {
	t.Parallel()
	l := lab.NewNetwork(t)
	middle, hub2, _, side2 := makeTwoNetworks(l, 1, false)
	ann := lab.NewLANPeer(t, middle)
	cat := lab.NewLANPeer(t, side2[0])
	a := ann.Serve(t, "daemon")
	c := cat.Serve(t, "daemon")
	l.AddInterface(middle, "eth1", "10.78.0.1/24", hub2)
	a.AwaitNeighbor(t, c)
	c.AwaitNeighbor(t, a)
	ann.AddFile(t, "talk.mp4") // before, it would have caused another announcement
	c.End(t, syscall.SIGTERM)
	getOverLAN(t, cat, "talk.mp4", ann)
}

func TestLostInterfaceDoesNotAffectOthers(t *testing.T) {
	t.Parallel()
	l := lab.NewNetwork(t)
	middle, _, side1, side2 := makeTwoNetworks(l, 2, true)
	ann := lab.NewLANPeer(t, middle)
	bob := lab.NewLANPeer(t, side1[0])
	cat := lab.NewLANPeer(t, side2[0])
	dan := lab.NewLANPeer(t, side1[1])
	a := ann.Serve(t, "daemon")
	b := bob.Serve(t, "daemon")
	c := cat.Serve(t, "daemon")
	a.AwaitNeighbor(t, b)
	a.AwaitNeighbor(t, c)
	ann.AddFile(t, "talk.mp4")
	l.Run("ip", "-n", middle, "link", "del", "eth1")
	d := dan.Serve(t, "daemon")
	lab.SeeEachOther(t, a, d)
	lab.SeeEachOther(t, b, d)
	lab.EndAll(t, syscall.SIGTERM, b, d)
	awaitNeighborLoss(t, a, b)
	awaitNeighborLoss(t, a, d)
	getOverLAN(t, bob, "talk.mp4", ann)
}

func TestPeersOfOneHostWithoutANetworkSeeEachOther(t *testing.T) {
	t.Parallel()
	host := lab.NewNetwork(t).Host("h")
	ann := lab.NewLANPeer(t, host)
	bob := lab.NewLANPeer(t, host)
	cat := lab.NewLANPeer(t, host)
	a := ann.Serve(t, "daemon")
	b := bob.Serve(t, "daemon")
	lab.SeeEachOther(t, a, b)
	ann.AddFile(t, "talk.mp4")
	getOverLAN(t, cat, "talk.mp4", ann)
}

func TestNeighborsWithoutIPv4(t *testing.T) {
	t.Parallel()
	hosts := lab.NewNetwork(t).LANOf(3, "fd00::%d/64")
	ann := lab.NewLANPeer(t, hosts[0])
	bob := lab.NewLANPeer(t, hosts[1])
	cat := lab.NewLANPeer(t, hosts[2])
	a := ann.Serve(t, "daemon")
	b := bob.Serve(t, "daemon")
	lab.SeeEachOther(t, a, b)
	ann.AddFile(t, "talk.mp4")
	getOverLAN(t, cat, "talk.mp4", ann)
}

// runDoctor returns the results of p2pshare doctor about the local network.
func runDoctor(t testing.TB, p *lab.Peer) []lab.Event {
	t.Helper()
	return slices.DeleteFunc(p.Run(t, "doctor").Events, func(e lab.Event) bool { return e.Text("check") != "lan" })
}

func TestBlockedMulticastIsDiagnosed(t *testing.T) {
	t.Parallel()
	lab.NeedNFT(t)
	l := lab.NewNetwork(t)
	hosts := l.LAN(2)
	ann, bob := lab.NewLANPeer(t, hosts[0]), lab.NewLANPeer(t, hosts[1])
	a := ann.Serve(t, "daemon")
	ann.AddFile(t, "talk.mp4")
	testset.Mostly(t, "no warning where nothing is wrong", func() (any, bool) { // Ann has a second to answer
		wrong := slices.DeleteFunc(runDoctor(t, bob), func(e lab.Event) bool { return e.Text("state") == "ok" })
		return wrong, len(wrong) == 0
	})
	for _, hook := range []string{"input", "output"} {
		t.Run(hook, func(t *testing.T) {
			l.RunIn(hosts[1], "nft", `table inet block {
				chain block { type filter hook `+hook+` priority 0
					ip daddr 239.192.42.42 drop
					ip6 daddr ff02::4242 drop
				}
			}`)
			defer l.RunIn(hosts[1], "nft", "delete table inet block")
			said := runDoctor(t, bob)
			wrong := func(e lab.Event) bool {
				return (e.Text("state") == "warn" || e.Text("state") == "fail") && e.Text("message") != "" && e.Text("remedy") != ""
			}
			if !slices.ContainsFunc(said, wrong) {
				t.Errorf("doctor: %v, want a warning with a remedy", said)
			}
			if found := listNeighbors(t, bob, "--probe", "10.77.0.0/24"); found[a.ID()] == nil {
				t.Errorf("lan --probe: %v, want %s", found, a.ID())
			}
			getOverLAN(t, bob, "talk.mp4", ann, "--peer", fmt.Sprintf("10.77.0.1:%s", findTCPPort(t, a)))
			os.Remove(filepath.Join(bob.Dir, "talk.mp4"))
		})
	}
}

func TestProbedDeviceIsKnownToLaterCommands(t *testing.T) {
	t.Parallel()
	lab.NeedNFT(t)
	l := lab.NewNetwork(t)
	hosts := l.LAN(2)
	for _, host := range hosts {
		l.RunIn(host, "nft", `table inet block {
			chain block { type filter hook output priority 0
				ip daddr 239.192.42.42 drop
				ip6 daddr ff02::4242 drop
			}
		}`)
	}
	ann, bob := lab.NewLANPeer(t, hosts[0]), lab.NewLANPeer(t, hosts[1])
	a := ann.Serve(t, "daemon", "--alias", "ann")
	ann.AddFile(t, "talk.mp4")
	listNeighbors(t, bob, "--probe", "10.77.0.0/28")
	bob.Must(t, "get", "ann/talk.mp4", "-o", filepath.Join(bob.Dir, "talk.mp4"))
	bob.Must(t, "trust", a.ID(), "--as", "sister")
	bob.Must(t, "get", "sister/talk.mp4", "-o", filepath.Join(bob.Dir, "again.mp4"))
	for _, to := range []string{"ann", "sister", "10.77.0.1"} {
		receiving := ann.Start(t, "receive", "--yes")
		bob.Must(t, "send", "--text", "for "+to, "--to", to)
		receiving.AwaitEvents(t)
	}
}

// findTCPPort returns the TCP port of a process that is ready, as text.
func findTCPPort(t testing.TB, p *lab.Process) string {
	t.Helper()
	addrs, _ := p.Ready["addrs"].([]any)
	for _, a := range addrs {
		if f := strings.Split(a.(string), "/"); len(f) > 4 && f[3] == "tcp" {
			return f[4]
		}
	}
	t.Fatalf("no TCP address among %v", addrs)
	return ""
}

// hasSocketOn reports whether a UDP socket in p's namespace uses this port.
func hasSocketOn(t testing.TB, p *lab.Process, port int) bool {
	t.Helper()
	local := fmt.Appendf(nil, ":%04X ", port)
	for _, file := range []string{"net/udp", "net/udp6"} {
		for line := range bytes.Lines([]byte(p.ReadProc(t, file))) {
			if i := bytes.Index(line, local); i >= 0 && i < bytes.LastIndexByte(line, ':') {
				return true
			}
		}
	}
	return false
}

func TestNoLANIsSilent(t *testing.T) {
	t.Parallel()
	lab.NeedNFT(t)
	l := lab.NewNetwork(t)
	hosts := l.LAN(3)
	for _, h := range hosts {
		l.CountTraffic(h)
	}
	ann := lab.NewLANPeer(t, hosts[0], "--no-lan")
	bob := lab.NewLANPeer(t, hosts[1])
	cat := lab.NewLANPeer(t, hosts[2])
	a := ann.Serve(t, "daemon")
	ann.AddFile(t, "talk.mp4")
	b := bob.Serve(t, "daemon")
	c := cat.Serve(t, "daemon")
	lab.SeeEachOther(t, b, c)
	if r := cat.Run(t, "get", "talk.mp4"); r.Code != 3 {
		t.Errorf("get from a peer that is not on the LAN: exit %d, want 3\n%s", r.Code, r.Stderr)
	}
	if r := ann.Run(t, "lan"); len(r.Events) > 0 && r.Code == 0 {
		t.Errorf("lan with --no-lan: %v", r.Events)
	}
	for _, p := range []*lab.Process{a, b, c} {
		if got, want := hasSocketOn(t, p, lanPort), p != a; got != want {
			t.Errorf("--no-lan is %v, and a socket on port %d is %v", !want, lanPort, got)
		}
		if strings.Contains(p.Stderr.String(), "peer="+a.ID()) || (p == a && strings.Contains(p.Stderr.String(), "neighbor")) {
			t.Errorf("--no-lan, and yet a neighbor:\n%s", p.Stderr)
		}
	}
	if sent := l.Sent(hosts[0]); sent.Multicast4.Packets+sent.Multicast6.Packets+sent.Unicast.Packets > 0 {
		t.Errorf("--no-lan, and yet datagrams were sent: %+v", sent)
	}
	if sent := l.Sent(hosts[1]); sent.Multicast4.Packets == 0 || sent.Multicast6.Packets == 0 {
		t.Errorf("the count of datagrams does not count: %+v", sent)
	}
}
