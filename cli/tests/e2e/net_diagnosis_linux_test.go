package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

func TestBusyNeighborIsHeardOrNamed(t *testing.T) {
	t.Parallel()
	hosts := lab.NewNetwork(t).LAN(3)
	ann := lab.NewLANPeer(t, hosts[0], "--alias", "ann")
	bob := lab.NewLANPeer(t, hosts[1])
	cat := lab.NewLANPeer(t, hosts[2])
	a := ann.Serve(t, "daemon")
	ann.AddFile(t, "talk.mp4")
	lab.SeeEachOther(t, a, bob.Serve(t, "daemon"))
	a.Cmd.Process.Signal(syscall.SIGSTOP)
	defer a.Cmd.Process.Signal(syscall.SIGCONT)
	if r := bob.Run(t, "get", "talk.mp4"); r.Code != 7 || !strings.Contains(r.Stderr, "the neighbor ann") {
		t.Errorf("get beside a daemon: exit %d, want 7 and the silent neighbor\n%s", r.Code, r.Stderr)
	}

	get := cat.Start(t, "get", "talk.mp4")
	get.Await(t, "the search", func(e lab.Event) bool { return e.Text("event") == "progress" })
	lab.Pause(t.Context(), 1500*time.Millisecond) // the delay that is tested
	a.Cmd.Process.Signal(syscall.SIGCONT)
	get.Await(t, "the file", lab.OfKind("done"))
}

func TestReachAndNotFoundNameWhatDoctorFinds(t *testing.T) {
	t.Parallel()
	lab.NeedNFT(t)
	for want, damage := range map[string]func(*lab.Network, string){
		"firewall": func(l *lab.Network, ns string) {
			l.RunIn(ns, "nft", "table inet wall { chain in { type filter hook input priority 0; policy drop; ct state established accept; iifname lo accept; }; }")
		},
		"has no connection": func(l *lab.Network, ns string) {
			l.RunIn(ns, "ip", "link", "del", "eth0")
			l.RunIn(ns, "ip", "link", "add", "eth0", "type", "veth", "peer", "name", "unplugged")
			l.RunIn(ns, "ip", "addr", "add", "10.77.0.1/24", "dev", "eth0")
			l.RunIn(ns, "ip", "link", "set", "eth0", "up")
		},
		"fe80::": func(l *lab.Network, ns string) {
			l.RunIn(ns, "sysctl", "-qw", "net.ipv6.conf.eth0.disable_ipv6=0")
			l.RunIn(ns, "ip", "addr", "flush", "dev", "eth0")
			l.RunIn(ns, "ip", "addr", "add", "fe80::7/64", "dev", "eth0", "nodad")
		},
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			l := lab.NewNetwork(t)
			ann := lab.NewLANPeer(t, l.LAN(1)[0])
			damage(l, ann.Netns)
			if r := ann.Run(t, "get", "talk.mp4"); r.Code != 7 || !strings.Contains(r.Stderr, want) {
				t.Errorf("get: exit %d, want 7 and %q\n%s", r.Code, want, r.Stderr)
			}
			ann.Serve(t, "daemon")
			for command, e := range map[string]lab.Event{
				"add":  ann.AddFile(t, "talk.mp4"),
				"send": ann.Start(t, "send", "talk.mp4").Await(t, "the offer", lab.OfKind("offered")),
				"sync": ann.Must(t, "sync", t.TempDir()),
			} {
				if !strings.Contains(fmt.Sprint(e["obstacles"]), want) {
					t.Errorf("%s: %v, want an obstacle with %q", command, e, want)
				}
			}
		})
	}
}

func TestPrintedFlagsFindASenderThatMulticastDoesNot(t *testing.T) {
	t.Parallel()
	for _, setting := range []string{"--no-lan", "--lan-port=43000"} {
		t.Run(setting, func(t *testing.T) {
			t.Parallel()
			hosts := lab.NewNetwork(t).LAN(2)
			ann, bob := lab.NewLANPeer(t, hosts[0]), lab.NewLANPeer(t, hosts[1])
			offer := ann.Start(t, "send", "--text", "hello", setting).Await(t, "the offer", lab.OfKind("offered"))
			flags := strings.Fields(strings.Trim(fmt.Sprint(offer["flags"]), "[]"))
			if r := bob.Run(t, append([]string{"get", offer.Text("code")}, flags...)...); r.Code != 0 {
				t.Errorf("get with %q: exit %d\n%s", flags, r.Code, r.Stderr)
			}
		})
	}
}

func TestReachNoticesABootstrapPeerWithoutPower(t *testing.T) {
	t.Parallel()
	l := lab.NewNetwork(t)
	hosts := l.LANOf(2, "44.8.0.%d/24")
	lab.NewLANPeer(t, hosts[0], "--no-lan").Serve(t, "bootstrap", "--listen", "/ip4/44.8.0.1/tcp/4001")
	ann := lab.NewLANPeer(t, hosts[1], "--no-lan", "--bootstrap", "44.8.0.1:4001")
	ann.Serve(t, "daemon")
	ann.Run(t, "doctor") // waits for the DHT
	l.RunIn(hosts[0], "ip", "link", "set", "eth0", "down")
	offer := ann.Start(t, "send", "--text", "hello").Await(t, "the offer", lab.OfKind("offered"))
	if offer.Text("reach") != "network" || !strings.Contains(fmt.Sprint(offer["obstacles"]), "44.8.0.1:4001 does not answer") {
		t.Errorf("send: %v, want the reach network, and the bootstrap peer as an obstacle", offer)
	}
}

// Linux allows 20 groups for a socket. The neighbor is behind the last of many interfaces.
func TestNeighborIsFoundAmongManyInterfaces(t *testing.T) {
	t.Parallel()
	l := lab.NewNetwork(t)
	hub := l.Hub("sw")
	many := l.Host("many")
	other := l.Host("other")
	var batch strings.Builder
	for i := range 35 {
		fmt.Fprintf(&batch, "link add br-%[1]d up type bridge\naddr add 172.20.%[1]d.1/24 dev br-%[1]d\n", i)
	}
	file := filepath.Join(t.TempDir(), "batch")
	if err := os.WriteFile(file, []byte(batch.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	l.RunIn(many, "ip", "-batch", file)
	l.AddInterface(many, "eth0", "192.168.1.10/24", l.Hub("home"))
	l.AddInterface(many, "eth1", "10.77.0.1/24", hub)
	l.AddInterface(other, "eth0", "10.77.0.2/24", hub)
	ann := lab.NewLANPeer(t, many)
	ann.Serve(t, "daemon")
	ann.AddFile(t, "talk.mp4")
	getOverLAN(t, lab.NewLANPeer(t, other), "talk.mp4", ann)
}
