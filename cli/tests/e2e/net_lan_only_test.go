package e2e

import (
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// In a home network without a bootstrap peer, two peers share files and search for missing ones. The router
// counts the packets to the internet, of which there must be none, because the user has not enabled that.
func TestNothingLeavesTheLocalNetwork(t *testing.T) {
	t.Parallel()
	lab.NeedNFT(t)
	inet := lab.NewNetwork(t).Internet()
	type pair struct {
		home     *lab.Home
		ann, bob *lab.Peer
	}
	pairs := map[string]pair{}
	for name, flags := range map[string][]string{"defaults": nil, "no-dht": {"--no-dht"}} {
		p := pair{inet.Home(name, lab.Router{}), lab.NewPeer(t, flags...), lab.NewPeer(t, flags...)}
		p.ann.Netns, p.bob.Netns = p.home.Host("ann-"+name), p.home.Host("bob-"+name)
		p.home.DualStack(p.ann.Netns, p.bob.Netns)
		pairs[name] = p
	}
	t.Run("pairs", func(t *testing.T) {
		for name, p := range pairs {
			t.Run(name, func(t *testing.T) {
				t.Parallel() // they wait for files that don't exist
				p.ann.Serve(t, "daemon")
				p.ann.AddFile(t, "talk.mp4")
				getOverLAN(t, p.bob, "talk.mp4", p.ann) // without a daemon
				p.bob.Serve(t, "daemon")
				p.ann.AddFile(t, "film.mkv")
				getOverLAN(t, p.bob, "film.mkv", p.ann)
				if r := p.bob.Run(t, "get", "nobody-has-this.mp4"); r.Code != 3 {
					t.Errorf("get of what nobody has: exit %d, want 3\n%s", r.Code, r.Stderr)
				}
			})
		}
	})
	for name, p := range pairs {
		if sent, to := p.home.SentPackets(); sent.Packets != 0 {
			t.Errorf("%s: %d packets left the home\n%s", name, sent.Packets, to)
		}
		// Check that the router counts outgoing packets of both IP versions.
		inet.RunIn(p.ann.Netns, "bash", "-c", "echo >/dev/udp/44.0.0.10/9; echo >/dev/udp/2a0e:b4::10/9")
		if sent, _ := p.home.SentPackets(); sent.Packets != 2 {
			t.Errorf("%s: %d packets were counted, want the 2 that left", name, sent.Packets)
		}
	}
}
