package groups

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/finding"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/node/nodetest"
	"github.com/p2pshare/p2pshare/share/content"
)

func TestOnlyALastingLagIsAFinding(t *testing.T) {
	for name, c := range map[string]struct {
		changeArrives time.Duration
		leaderIsLate  bool
		isCatchingUp  bool
		isBehind      bool
	}{
		"a moment":                             {changeArrives: time.Second},
		"lasting":                              {changeArrives: time.Minute, isBehind: true},
		"the leader is silent":                 {changeArrives: time.Minute, leaderIsLate: true},
		"a backlog delays the leader's answer": {changeArrives: time.Minute, leaderIsLate: true, isCatchingUp: true, isBehind: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				nodes := nodetest.New(t, 1)
				groups, err := coord.Open(nodes[0], coord.Config{Dir: t.TempDir()})
				if err != nil {
					t.Fatal(err)
				}
				defer groups.Close()
				defer nodetest.Run(t, nodes, groups.Run)()

				g, _, err := groups.Create(t.Context(), "office", coord.MemberOptions{})
				if err != nil {
					t.Fatal(err)
				}
				cl := groups.Client(g.ID())
				own, _, err := cl.Status(t.Context())
				if err != nil {
					t.Fatal(err)
				}

				change := time.AfterFunc(c.changeArrives, func() {
					if _, err := cl.Pin(t.Context(), coord.PinOptions{ID: content.Root([]byte("x")), Kind: coord.KindFile, Size: 1}); err != nil {
						t.Error(err)
					}
				})
				defer change.Stop()

				members := []coord.Member{{Peer: own.Peer}, {Peer: "leader", Vote: coord.Voter}}
				answered := map[coord.Peer]coord.Status{own.Peer: own, "leader": {Commit: own.Applied + 1}}
				if c.leaderIsLate {
					delete(answered, "leader")
				}
				own.Leader = "leader"
				own.CatchingUp = c.isCatchingUp

				line := GroupStatus{Leader: "leader"}
				line.addMembers(members, answered, own.Peer, false)
				line.measureOwnLag(t.Context(), cl, own, answered)

				findings := judgeGroup(&line, weakPins{})
				if slices.ContainsFunc(findings, finding.DeviceBehind.Is) != c.isBehind {
					t.Errorf("findings %+v, want behind: %t", findings, c.isBehind)
				}
			})
		})
	}
}
