package e2e

import (
	"path/filepath"
	"testing"
	"time"
)

// Two peers behind NATs must connect with a link alone, without any configuration. The link contains the
// address of a relay.
func TestLinkNeedsNoBootstrapPeer(t *testing.T) {
	t.Parallel()
	needNFT(t)
	inet := newLab(t).internet()
	ann, bob := newPeer(t, "--no-lan", "--bootstrap", inet.bootstrap()), newPeer(t, "--no-lan")
	ann.netns, bob.netns = inet.home("ann", router{}).host("ann"), inet.home("bob", router{}).host("bob")

	path := filepath.Join(ann.dir, "talk.mp4")
	writeRandom(t, path, 3*mib, "talk")
	add := ann.start(t, "add", "talk.mp4")
	added := add.await(t, "added", func(e event) bool { return e.text("event") == "added" })
	for deadline := time.Now().Add(commandMax); added.text("reach") != "anywhere"; added = ann.must(t, "add", "talk.mp4") {
		if time.Now().After(deadline) {
			t.Fatalf("add says that its link %s reaches %q", added.text("link"), added.text("reach"))
		}
	}
	done := bob.must(t, "get", added.text("link"))
	same(t, path, filepath.Join(bob.dir, "talk.mp4"))
	sources, _ := done["sources"].([]any)
	if len(sources) != 1 || sources[0].(map[string]any)["via"] != "direct" {
		t.Errorf("sources = %v, want one via direct", sources)
	}
}
