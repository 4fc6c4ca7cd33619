package e2e

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

func TestMainlineContinuesATransferAtANewAddress(t *testing.T) {
	testset.SoakOnly(t, "depends on real times")
	m := startMainline(t)
	for name, c := range map[string]struct{ isRequest, doesSenderMove bool }{
		"get, the receiver moves":     {},
		"get, the sender moves":       {doesSenderMove: true},
		"receive, the receiver moves": {isRequest: true},
		"receive, the sender moves":   {isRequest: true, doesSenderMove: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := m.Within(t)
			ann, annHome := m.Settle(lab.Router{Refuses: true}, "--internet", "--max-up", "200k")
			bob, moving := m.Settle(lab.Router{Refuses: true}, "--internet")
			if c.doesSenderMove {
				moving = annHome
			}
			lab.WriteRandom(t, filepath.Join(ann.Dir, "film"), 3*lab.MiB, "film")
			var download *lab.Process
			if c.isRequest {
				download = bob.Start(t, "receive", "--link")
				ann.Start(t, "send", "film", "--to", download.Await(t, "a code", lab.OfKind("offered")).Text("code"))
			} else {
				_, offered := ann.StartSend(t, "film")
				download = bob.Start(t, "get", offered.Text("code"))
			}
			download.Await(t, "the first data", func(e lab.Event) bool {
				done, _ := e["done"].(float64)
				return e.Text("phase") == "fetching" && done > 0
			})
			m.Renumber(moving)
			began := time.Now()
			download.Await(t, "the loss", lab.HasMessage("does not respond"))
			download.Await(t, "the film", lab.OfKind("done"))
			t.Log("the film has arrived after", time.Since(began))
			lab.CheckSameFile(t, filepath.Join(ann.Dir, "film"), filepath.Join(bob.Dir, "film"))
		})
	}
}
