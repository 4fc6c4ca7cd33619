package e2e

import (
	"os"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

func TestPageShowsWhoHasAShare(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser")
	ns := lab.NewNetwork(t).LAN(1)[0]
	b := lab.StartChromiumIn(t, ns)
	ann := newOwner(t, b, habit{"en", appearances[0]}, lab.NewLANPeer(t, ns), "ann-laptop")
	ann.peer.Must(t, "add", ann.write(t, 8e6, "talk.mp4"))
	ann.press("Sharing")

	slow := lab.NewLANPeer(t, ns).Start(t, "get", "talk.mp4", "--max-down", "20KB")
	ann.seesMatch(`^0 of 1 have it · 1 downloading$`)

	seeder := lab.NewLANPeer(t, ns)
	seeder.Serve(t, "daemon")
	seeder.Must(t, "get", "talk.mp4", "--max-down", "2MB")
	ann.seesMatch(`^1 of 2 has it · Together they have everything, so you can leave$`)
	ann.check("crowd")

	slow.End(t, os.Interrupt)
	ann.misses("Together they have everything, so you can leave")
	ann.seesMatch(`1 of 2 has it`)
	b.CheckNoProblems()
}
