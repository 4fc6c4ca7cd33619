package control

import (
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
)

func TestTemporaryPeerServesOnlyWhileACommandShares(t *testing.T) {
	cfg := openOffline(t)
	cfg.Service = api.ServiceServing
	cfg.Temporary = true
	stays := newStays(cfg, newTasks(cfg))

	for _, step := range []struct {
		name                 string
		open                 []*StayRequest
		serves, hasSuccessor bool
	}{
		{"a command that only syncs", []*StayRequest{{}}, false, false},
		{"the peer's own command", []*StayRequest{{Shares: true, isOwn: true}}, true, false},
		{"another command", []*StayRequest{{Shares: true}}, true, true},
		{"no command", nil, false, false},
	} {
		stays.changeStays(func([]*StayRequest) []*StayRequest { return step.open })
		if got := stays.servesShares(); got != step.serves {
			t.Errorf("%s: servesShares = %t, want %t", step.name, got, step.serves)
		}
		if got := stays.HasSuccessor(); got != step.hasSuccessor {
			t.Errorf("%s: HasSuccessor = %t, want %t", step.name, got, step.hasSuccessor)
		}
	}
}
