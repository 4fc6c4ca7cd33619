package fault

import (
	"fmt"
	"testing"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
)

func TestOutsiderIsSentToAMember(t *testing.T) {
	for _, mismatch := range []node.KeyMismatch{node.KeyMissing, node.KeyDiffers} {
		e := Of(fmt.Errorf("%w: its relay %w", share.ErrUnreachable, mismatch))
		if e.Code != Unreachable || e.Hint != outsiderRemedy || e.Key != "network.other_key" {
			t.Errorf("Of = %+v, want an unreachable device, with only the hint to ask a member", e)
		}
	}
}
