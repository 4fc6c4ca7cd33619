package e2e

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// formFamilyGroup makes three running peers the voters of the group "fam".
func formFamilyGroup(t *testing.T, peers ...*lab.Peer) {
	t.Helper()
	runPlainly(t, peers[0], "group", "create", "fam")
	for _, p := range peers[1:] {
		runPlainly(t, p, "group", "join", runPlainly(t, peers[0], "group", "invite").Text("token"))
	}
	peers[0].AwaitLines(t, func(e lab.Event) bool { return e["voters_up"] == 3.0 }, "group", "status")
}

// runPlainly is Peer.Must for commands that take no network flags.
func runPlainly(t *testing.T, p *lab.Peer, args ...string) lab.Event {
	t.Helper()
	plain := *p
	plain.Flags = nil
	return plain.Must(t, args...)
}

// The full version runs for ten minutes, and allows no election:
//
//	TESTS=soak go test ./cli/tests/e2e -run '^TestGroupWorksBetweenContinents$' -v -timeout 20m
func TestGroupWorksBetweenContinents(t *testing.T) {
	t.Parallel()
	for rtt, loss := range map[time.Duration]float64{300 * time.Millisecond: 0.01, 600 * time.Millisecond: 0} {
		t.Run(rtt.String(), func(t *testing.T) {
			t.Parallel()
			var peers []*lab.Peer
			for _, host := range lab.NewNetwork(t).FarApart(3, rtt, loss) {
				p := lab.NewLANPeer(t, host)
				p.Serve(t, "daemon")
				peers = append(peers, p)
			}
			formFamilyGroup(t, peers...)
			readTerm := func() any { return runPlainly(t, peers[0], "group", "status")["term"] }
			first := readTerm()
			begun := time.Now()
			pins := 0
			for ; pins < len(peers) || (testset.Soak() && time.Since(begun) < 10*time.Minute); pins++ {
				p := peers[pins%len(peers)]
				name := fmt.Sprint("letter", pins)
				lab.WriteRandom(t, filepath.Join(p.Dir, name), lab.KiB, name)
				runPlainly(t, p, "pin", name, "--wait")
			}
			last := readTerm()
			t.Logf("%d pins with three copies in %v; terms %v to %v", pins, time.Since(begun), first, last)
			if testset.Soak() && last != first {
				t.Error("the group has not kept its leader")
			}
		})
	}
}
