package control

import (
	"context"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share"
)

// TestBlockedNeighborsAreMarked checks that a blocked neighbor is marked in the list, and that clients that
// watch for changes learn it immediately.
func TestBlockedNeighborsAreMarked(t *testing.T) {
	t.Parallel()
	port := lanPort(t)
	ann := startWhole(t, port)
	bob := startWhole(t, port, ann)
	meet(t, ann)
	bob.add(t, "of bob.txt", []byte("b"))
	client := connect(t, ann.home)
	change := func(op string) {
		t.Helper()
		if _, err := client.ChangeNames(t.Context(), op, NamesRequest{What: bob.node.ID().String()}); err != nil {
			t.Fatal(err)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	steps := []bool{false, true, false}
	for n, err := range client.Neighbors(ctx, ProbeRequest{Watch: true}) {
		if err != nil {
			t.Fatal(err)
		}
		if n.Blocked != steps[0] || (n.Blocked && n.Shares > 0) {
			continue // an event for an earlier change
		}
		steps = steps[1:]
		if len(steps) == 0 {
			break
		}
		change(map[bool]string{true: "block", false: "unblock"}[steps[0]])
	}
	change("block")
	if all := listed(t, "neighbors", client.Neighbors(ctx, ProbeRequest{})); !all[0].Blocked {
		t.Errorf("a blocked neighbor is listed as %+v", all[0])
	}
}

func TestOwnLineHasTheSharesThatNeighborsSee(t *testing.T) {
	cfg := openOffline(t)
	must(cfg.Library.Add(t.Context(), writeTestFile(t, "open.txt"), share.AddOptions{}))(t)
	must(cfg.Library.Add(t.Context(), writeTestFile(t, "unlisted.txt"), share.AddOptions{Scope: share.Scope{Unlisted: true}}))(t)

	line := newNeighborServer(cfg, time.Now(), new(chans.Bell).Next).describeSelf()
	if line.Peer != cfg.Node.ID() || len(line.First) != 1 || line.First[0].Name != "open.txt" {
		t.Errorf("the line is %+v, want this peer with only open.txt", line)
	}
}
