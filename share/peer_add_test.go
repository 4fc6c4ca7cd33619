package share

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/node/nodetest"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// Programs add many files in a loop. They must not wait for a DHT that does not answer.
func TestPeerAddDoesNotWaitForTheAnnouncement(t *testing.T) {
	home := t.TempDir()
	path := sharetest.WriteFile(t, t.TempDir(), "talk.txt", "hello")
	synctest.Test(t, func(t *testing.T) {
		nodes := nodetest.New(t, 3)
		lib, err := Open(nodes[1], Config{Dir: home})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { lib.Close() })
		ann := &Peer{Library: lib, Node: nodes[1]}
		begin := time.Now() // no node runs yet, so the DHT does not answer
		if _, err := ann.Add(t.Context(), path, AddOptions{}); err != nil || time.Since(begin) > 0 {
			t.Errorf("Add = %v after %s, want it at once", err, time.Since(begin))
		}
		defer nodetest.Run(t, nodes, lib.Run)()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		for found := false; !found && ctx.Err() == nil; time.Sleep(time.Second) {
			for p := range nodes[2].FindProviders(ctx, names.Name("talk.txt").Key()) {
				found = found || p.ID == ann.Node.ID()
			}
		}
		if ctx.Err() != nil {
			t.Error("the share is not announced")
		}
	})
}
