package e2e

import (
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// The bootstrap peer in this test has a private address, to which the cloud provider translates a public one.
// Two other peers know only the public address, and must find each other through it.
func TestBootstrapPeerInACloud(t *testing.T) {
	t.Parallel()
	lab.NeedNFT(t)
	inet := lab.NewNetwork(t).Internet()
	cloud := inet.Home("cloud", lab.Router{})
	boot := lab.NewPeer(t, "--no-lan", "--listen", "/ip4/0.0.0.0/tcp/4001")
	boot.Netns = cloud.Host("boot")
	inet.RunIn(cloud.Router, "nft", `insert rule ip nat through ct status dnat accept
		add rule ip nat enter iifname "wan0" dnat to `+cloud.Address(10))
	id := boot.Serve(t, "bootstrap").ID()
	public := "/ip4/44.101.0.1/tcp/4001/p2p/" + id

	ann := lab.NewPeer(t, "--no-lan", "--bootstrap", public)
	ann.Netns = inet.PublicHost("ann", "44.1.0.1")
	lab.WriteRandom(t, filepath.Join(ann.Dir, "film.mkv"), lab.MiB, "film")
	ann.Serve(t, "add", "film.mkv")
	bob := lab.NewPeer(t, "--no-lan", "--bootstrap", public)
	bob.Netns = inet.PublicHost("bob", "44.2.0.1")
	bob.Must(t, "get", "film.mkv")
	lab.CheckSameFile(t, filepath.Join(ann.Dir, "film.mkv"), filepath.Join(bob.Dir, "film.mkv"))

	for deadline := time.After(lab.CommandMax); ; {
		status := boot.RunPlain(t, "status")
		if status.Code != 0 {
			t.Fatalf("status: exit %d\n%s", status.Code, status.Stderr)
		}
		addrs, _ := status.Events[0]["addrs"].([]any)
		if slices.Contains(addrs, any(public)) {
			break
		}
		select {
		case <-time.After(200 * time.Millisecond): // libp2p checks its addresses every 5 s
		case <-deadline:
			t.Fatalf("the bootstrap peer does not learn that it is %s: %v", public, addrs)
		}
	}
}
