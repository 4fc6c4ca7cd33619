package e2e

import (
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// deadServer is an address in the simulated internet at which nothing answers.
const deadServer = "/ip4/44.0.0.99/tcp/4001/p2p/12D3KooWGao1MmQGD67A1z3MZaVSuWeHeCZvw4gxmRHKkXhj76C5"

func TestRouterIsAskedOnlyAfterConsent(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		flags string
		asked bool
	}{
		{"", false},
		{"--open-router", true},
		{"--ipfs", true},
		{"--bootstrap " + deadServer, true},
		{"--ipfs --open-router=false", false},
	} {
		t.Run(strings.TrimSuffix(c.flags, deadServer), func(t *testing.T) {
			t.Parallel()
			l := lab.NewNetwork(t)
			lab.NeedNFT(t)
			ann := lab.NewPeer(t, append(strings.Fields(c.flags), "--ipfs-peer", deadServer)...)
			ann.Netns = l.Internet().Home("ann", lab.Router{}).Host("ann")
			l.RunIn(ann.Netns, "nft", "table inet router { counter asked {}; chain out { type filter hook output priority 0; udp dport { 1900, 5351 } counter name asked; }; }")
			isAsked := func() bool { return l.Counters(ann.Netns)["asked"] != lab.PacketCount{} }
			awaitAsked := func() {
				for deadline := time.Now().Add(lab.CommandMax); !isAsked(); time.Sleep(50 * time.Millisecond) {
					if time.Now().After(deadline) {
						t.Fatal("the router was not asked for a port")
					}
				}
			}
			lab.WriteRandom(t, filepath.Join(ann.Dir, "flyer.pdf"), 100, "flyer")
			ann.Must(t, "add", "--exit", "flyer.pdf")
			ann.Must(t, "add", "--extend", "anywhere")
			ann.Serve(t, "daemon")
			ann.AddFile(t, "holiday.jpg") // waits for the answer of a router that was asked
			if c.asked {
				awaitAsked()
				return
			}
			if isAsked() {
				t.Fatal("the router was asked for a port")
			}
			if c.flags == "" { // the key i sends the same request
				ann.Start(t, "send", "--ipfs", "holiday.jpg").Await(t, "the note about the share", lab.HasMessage("people on the internet", "flyer.pdf"))
				awaitAsked()
			}
		})
	}
}

func TestLANOnlyFileDoesNotLeaveThroughAProxy(t *testing.T) {
	t.Parallel()
	for name, publish := range map[string]func(t *testing.T, n *lab.Internet) (box, neighbor, address string){
		"container": publishByRouter, "tunnel": publishByTunnel,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := lab.NewNetwork(t)
			lab.NeedNFT(t)
			n := l.Internet()
			box, near := lab.NewPeer(t), lab.NewPeer(t)
			far := lab.NewPeer(t, "--no-lan") // the simulated internet is one link, which would carry its multicasts
			var address string
			box.Netns, near.Netns, address = publish(t, n)
			far.Netns = n.PublicHost("far", "44.0.0.2")
			box.Serve(t, "daemon", "--listen", "/ip4/0.0.0.0/tcp/4001")
			box.AddFile(t, "open")
			lab.NoError(t, os.WriteFile(box.Dir+"/private", []byte("private"), 0o644))
			id := box.Must(t, "add", "--lan-only", "private").Text("id")
			far.Must(t, "get", "open", "--peer", address)
			for _, args := range [][]string{{"get", "private"}, {"get", id, "-o", "private"}, {"find", "private"}} {
				if r := far.Run(t, append(args, "--peer", address)...); r.Code == 0 && len(r.Events) > 0 && strings.Contains(fmt.Sprint(r.Events), id) {
					t.Errorf("%v from the internet got %v", args, r.Events)
				}
			}
			if near.Netns == box.Netns { // its other address is a public one
				near.Flags = []string{"--no-lan", "--peer", "127.0.0.1:4001"}
			}
			near.Must(t, "get", "private")
		})
	}
}

// publishByRouter publishes port 4001 of a host as rootless containers do: callers get the address of the router.
func publishByRouter(_ *testing.T, n *lab.Internet) (box, neighbor, address string) {
	h := n.Home("dock", lab.Router{})
	box, neighbor = h.Host("box"), h.Router // a router can be a neighbor, such as a phone with a hotspot
	n.RunIn(h.Router, "nft", fmt.Sprintf(`add rule ip nat enter iifname "wan0" tcp dport 4001 dnat to %s; add rule ip nat leave iifname "wan0" masquerade`, h.Address(10)))
	return box, neighbor, "44.101.0.1:4001"
}

// publishByTunnel publishes port 4001 of a host as ssh -R does: callers get the loopback address.
func publishByTunnel(t *testing.T, n *lab.Internet) (box, neighbor, address string) {
	box = n.PublicHost("box", "44.0.0.1")
	lab.StartProcess(t, lab.RoleCommand(t, box, "tunnel")).AwaitReady(t)
	return box, box, "44.0.0.1:5001"
}

// tunnelRole forwards port 5001 to port 4001 of the loopback address.
func tunnelRole() error {
	l, err := net.Listen("tcp", ":5001")
	if err != nil {
		return err
	}
	fmt.Println(`{"event":"ready"}`)
	for {
		in, err := l.Accept()
		if err != nil {
			return err
		}
		out, err := net.Dial("tcp", "127.0.0.1:4001")
		if err != nil {
			return err
		}
		for _, ends := range [][2]net.Conn{{in, out}, {out, in}} {
			go func() {
				defer ends[0].Close()
				io.Copy(ends[0], ends[1])
			}()
		}
	}
}
