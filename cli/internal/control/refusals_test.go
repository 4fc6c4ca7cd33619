package control

import (
	"encoding/json"
	"math"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/share/content"
)

// The web interface shows the English text of an error that has no key.
func TestRefusalsOfOrdinarySlipsHaveKeys(t *testing.T) {
	t.Parallel()
	ann, dan := startRunning(t), startRunning(t)
	bob := startRunning(t, ann, dan)
	client := connectFake(t, bob.home)
	change := func(op string, req NamesRequest) error {
		return second(api.Call[*NamesChanged](t.Context(), client.Client, "POST", pathNames+"/"+op, req))
	}
	listShares := func(p *running) error {
		return client.Fetch(t.Context(), pathDevice+"/shares?peer="+p.node.ID().String(), new(json.RawMessage))
	}
	self := bob.node.ID().String()
	if err := change("block", NamesRequest{What: ann.node.ID().String()}); err != nil {
		t.Fatal(err)
	}
	must(bob.lib.SharesOf(t.Context(), dan.node.AddrInfo(), 1))(t)
	if err := dan.lib.Block(bob.node.ID(), content.ID{}); err != nil {
		t.Fatal(err)
	}

	for _, tt := range []struct {
		slip string
		err  error
		key  string
	}{
		{"the own ID as a contact", change("trust", NamesRequest{Who: self, Petname: "me"}), "error.own_id"},
		{"a block of the own ID", change("block", NamesRequest{What: self}), "error.own_id"},
		{"the shares of a blocked device", listShares(ann), "error.blocked"},
		{"the shares of a device that blocks this one", listShares(dan), "device.refuses"},
		{"a huge limit", second(client.ChangeSettings(t.Context(), SettingsRequest{MaxUp: new(int64(math.MaxInt64))})), "error.high_limit"},
	} {
		if tt.err == nil || fault.Of(tt.err).Key != tt.key {
			t.Errorf("%s: %#v, want the key %s", tt.slip, fault.Of(tt.err), tt.key)
		}
	}
}
