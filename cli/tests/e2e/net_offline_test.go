package e2e

import (
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// Without a network, the hint must be to connect, not to use a bootstrap peer.
func TestHintWithoutNetwork(t *testing.T) {
	t.Parallel()
	p := lab.NewPeer(t)
	p.Netns = lab.NewNetwork(t).Host("alone")
	r := p.RunPlain(t, "get", "talk.mp4")
	if r.Code != 3 || !strings.HasSuffix(r.Stderr, "\nhint: this device has no network: connect it, and run the same command again\n") {
		t.Errorf("exit %d, %s", r.Code, r.Stderr)
	}
}
