package human

import (
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/share"
)

func TestReachNamesANearBootstrapPeer(t *testing.T) {
	via := api.Obstacle{Key: api.KeyViaBootstrap, Message: "joined"}
	closed := api.Obstacle{Key: api.KeyClosed, Message: "for members"}
	firewall := api.Obstacle{Local: true, Message: "a firewall"}

	for want, obstacles := range map[string][]api.Obstacle{
		"on this network and through your bootstrap peer":                           {via},
		"on this network and through your bootstrap peer, for members":              {via, closed},
		"through your bootstrap peer, but probably not on this network: a firewall": {firewall, via},
		"probably only this computer: a firewall":                                   {firewall},
	} {
		if got := Reach(share.LinkNetwork, obstacles); got != want {
			t.Errorf("Reach = %q, want %q", got, want)
		}
	}
}
