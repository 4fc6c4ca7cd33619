package e2e

import (
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// Two peers behind NATs must connect with a link alone, without any configuration. The link contains the
// address of a relay.
func TestLinkNeedsNoBootstrapPeer(t *testing.T) {
	t.Parallel()
	lab.NeedNFT(t)
	inet := lab.NewNetwork(t).Internet()
	ann := lab.NewPeer(t, "--no-lan", "--bootstrap", inet.StartBootstrap())
	bob := lab.NewPeer(t, "--no-lan")
	ann.Netns, bob.Netns = inet.Home("ann", lab.Router{}).Host("ann"), inet.Home("bob", lab.Router{}).Host("bob")

	path := filepath.Join(ann.Dir, "talk.mp4")
	lab.WriteRandom(t, path, 3*lab.MiB, "talk")
	ann.Serve(t, "daemon")
	added := ann.AwaitLines(t, hasFields(map[string]string{"event": "added", "reach": "anywhere"}), "add", "talk.mp4")[0]
	done := bob.Must(t, "get", added.Text("link"))
	lab.CheckSame(t, path, filepath.Join(bob.Dir, "talk.mp4"))
	sources, _ := done["sources"].([]any)
	if len(sources) != 1 || sources[0].(map[string]any)["via"] != "direct" {
		t.Errorf("sources = %v, want one via direct", sources)
	}
}
