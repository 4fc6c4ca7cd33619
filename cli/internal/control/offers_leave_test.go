package control

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/offers"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
)

// If no peer can store an offer, the error must say why, and how to set up a device that does.
func TestLeaveWithoutAHolder(t *testing.T) {
	bob := startRunning(t)
	ann := startRunning(t, bob)
	client := connect(t, ann.home)
	path := filepath.Join(ann.dir, "talk.mp4")
	if err := os.WriteFile(path, []byte("a talk"), 0o600); err != nil {
		t.Fatal(err)
	}
	check := func(req offers.SendRequest, reason string) {
		t.Helper()
		req.Paths = []string{path}
		req.Leave = true
		_, err := client.SendDetached(t.Context(), req, func(api.Event) {})
		if e := fault.Of(err); e == nil || e.Code != fault.Refused || e.Kind != "no_holder" || !strings.Contains(e.Message, reason) ||
			!strings.Contains(e.Hint, "p2pshare trust "+ann.node.ID().String()+" --as NAME") {
			t.Errorf("send to leave at %q: %+v, want no_holder because %s", req.At, e, reason)
		}
	}
	check(offers.SendRequest{}, "you have no contact")
	check(offers.SendRequest{At: bob.node.ID().String()}, "it stores nothing for this peer")
	if _, err := ann.lib.TrustPeer(bob.node.ID(), "bob"); err != nil {
		t.Fatal(err)
	}
	check(offers.SendRequest{}, "(bob: it stores nothing for this peer)")
	for _, bad := range []offers.SendRequest{{Text: "x", At: "nas"}, {Text: "x", Leave: true, To: "bob"}, {Text: "x", Leave: true, Link: true}} {
		if _, err := client.SendDetached(t.Context(), bad, func(api.Event) {}); fault.Of(err) == nil || fault.Of(err).Code != fault.Usage {
			t.Errorf("%+v: %v, want a usage error", bad, err)
		}
	}
}
