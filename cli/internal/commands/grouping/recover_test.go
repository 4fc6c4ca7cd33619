package grouping

import (
	"bytes"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/control/groups"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/coord"
)

// A group with a leader must not be recovered, except if no admin is left.
func TestConfirmRecovery(t *testing.T) {
	members := []coord.Standing{{Peer: "me", Self: true, Answers: true}, {Peer: "other", Answers: true}, {Peer: "gone"}}
	for _, tt := range []struct {
		what    string
		leader  coord.Peer
		noAdmin bool
		key     string
		refused string // part of the error; "" if the recovery is allowed
		hint    string
	}{
		{"a leader, an admin", "me", false, "key", "there is nothing to recover", "group remove"},
		{"a leader, no admin, no key", "other", true, "", "no admin answers", "on the leader, other, with the recovery key"},
		{"no admin, the leader elsewhere", "other", true, "key", "other leads office", "run this command on that device"},
		{"no admin, the leader here", "me", true, "key", "", ""},
		{"no leader", "", true, "key", "", ""},
		{"no leader, no key", "", true, "", "not an admin of office", "--key FILE"},
	} {
		var said bytes.Buffer
		con := &console.Console{IO: console.IO{Out: &said, Err: &said}}
		err := confirmRecovery(con, nil, groups.GroupSurvey{Group: "office", Epoch: 1, Leader: tt.leader, NoAdmin: tt.noAdmin, Members: members}, groups.GroupRequest{Key: tt.key}, true)
		if tt.refused == "" && err == nil {
			continue
		}
		if e := fault.Of(err); err == nil || tt.refused == "" || !strings.Contains(e.Message, tt.refused) || !strings.Contains(e.Hint, tt.hint) {
			t.Errorf("%s: %v, want %q and %q", tt.what, err, tt.refused, tt.hint)
		}
	}
}
