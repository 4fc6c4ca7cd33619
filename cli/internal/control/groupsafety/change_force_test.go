package groupsafety

import (
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/coord"
)

func TestNoForceIsOfferedThatWouldFail(t *testing.T) {
	for remedy, c := range map[string]Change{
		"grant DEVICE admin": {Op: "leave", Plan: coord.Plan{Unsafe: "no admin", LeavesNoAdmin: true}},
		"grant DEVICE voter": {Op: "revoke", Plan: coord.Plan{Unsafe: "no voter", Before: coord.Quorum{Voters: 1, Up: 1}}},
	} {
		if hint := fault.Of(c.CheckPlan()).Hint; strings.Contains(hint, "--force") || !strings.Contains(hint, remedy) {
			t.Errorf("the hint is %q, want %q without --force", hint, remedy)
		}
	}
}
