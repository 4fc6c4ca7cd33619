package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/share"
)

// Three hosts with the default settings must find each other if they know only the address of one bootstrap
// peer.
func TestPrivateNetworkNeedsNoFlags(t *testing.T) {
	t.Parallel()
	hosts := lab.NewNetwork(t).LAN(3)
	boot := lab.NewPeer(t)
	boot.Netns = hosts[0]
	ready := boot.Serve(t, "bootstrap")
	addrs, _ := ready.Ready["addrs"].([]any)
	addr := ""
	for _, a := range addrs {
		if strings.Contains(a.(string), "/127.0.0.1/") {
			t.Errorf("the bootstrap peer tells its loopback address %s", a)
		}
		if strings.HasPrefix(a.(string), "/ip4/10.77.0.1/tcp/") {
			addr = a.(string)
		}
	}
	if addr == "" {
		t.Fatalf("no address of the bridge among %v", addrs)
	}
	ann := lab.NewPeer(t, "--bootstrap", addr)
	bob := lab.NewPeer(t, "--bootstrap", addr)
	ann.Netns, bob.Netns = hosts[1], hosts[2]
	path := filepath.Join(ann.Dir, "talk.mp4")
	lab.WriteRandom(t, path, 3*lab.MiB, "talk")
	add := ann.Start(t, "add", "talk.mp4")
	added := add.Await(t, "added", func(e lab.Event) bool { return e.Text("event") == "added" })
	if w, err := share.ParseWhat(added.Text("link")); err != nil || strings.Contains(fmt.Sprint(w.Peers), "/127.0.0.1/") || !strings.Contains(fmt.Sprint(w.Peers), "/10.77.0.2/") {
		t.Errorf("link = %v, %v, want the bridge's address and no loopback address", w.Peers, err)
	}
	add.Await(t, "ready", func(e lab.Event) bool { return e.Text("event") == "ready" })
	done := bob.Must(t, "get", "talk.mp4")
	lab.CheckSame(t, path, filepath.Join(bob.Dir, "talk.mp4"))
	sources, _ := done["sources"].([]any)
	if len(sources) != 1 || sources[0].(map[string]any)["via"] != "lan" {
		t.Errorf("sources = %v, want one via lan", sources)
	}
}
