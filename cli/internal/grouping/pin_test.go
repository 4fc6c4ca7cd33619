package grouping

import (
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/control/groups"
	"github.com/p2pshare/p2pshare/cli/internal/console"
	"github.com/p2pshare/p2pshare/share"
)

// Without --sealed, the members would get a copy that they can read.
func TestAdviceForAnEditedSealedFile(t *testing.T) {
	for _, sealed := range []*groups.SealedPin{nil, {Name: "taxes", Kind: share.KindDir}} {
		con, _, stderr := newTestConsole()
		printPinned(con, &groups.Pinned{Edited: "/home/ann/taxes", Sealed: sealed}, true)
		if got := strings.Contains(stderr.String(), "--sealed"); got != (sealed != nil) {
			t.Errorf("sealed: %t, and the advice is %s", sealed != nil, stderr)
		}
	}
}

func newTestConsole() (con *console.Console, out, err *strings.Builder) {
	out, err = new(strings.Builder), new(strings.Builder)
	return console.New(console.IO{Out: out, Err: err, Env: func(string) string { return "" }}), out, err
}
