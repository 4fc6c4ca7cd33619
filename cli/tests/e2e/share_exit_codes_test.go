package e2e

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// TestFailuresHaveDifferentExitCodes makes downloads fail in six ways. Each must end soon with a different
// exit code, so that scripts can distinguish them.
func TestFailuresHaveDifferentExitCodes(t *testing.T) {
	t.Parallel()
	testset.Long(t, "it waits for what never answers")
	lab.NeedNFT(t)
	l := lab.NewNetwork(t)
	hosts := l.LAN(7)
	boot := lab.NewPeer(t, "--no-lan")
	boot.Netns = hosts[0]
	ready := boot.Serve(t, "bootstrap", "--relay-block", "10.77.0.3") // the host of wall.bin
	flags := []string{"--no-lan", "--bootstrap", bridgeAddr(t, ready)}
	sharer := func(host int, name, data string, size int64, more ...string) *lab.Process {
		t.Helper()
		p := lab.NewPeer(t, append(append([]string{}, flags...), more...)...)
		p.Netns = hosts[host]
		lab.WriteRandom(t, filepath.Join(p.Dir, name), size, data)
		add := p.Start(t, append([]string{"add", name}, p.Flags...)...)
		added := add.Await(t, "added", func(e lab.Event) bool { return e.Text("event") == "added" })
		add.Await(t, "ready", func(e lab.Event) bool { return e.Text("event") == "ready" })
		awaitAnnounced(t, p, added, name)
		return add
	}
	dead := sharer(1, "dead.bin", "dead", lab.MiB)
	sharer(2, "wall.bin", "wall", lab.MiB)
	sharer(6, "relayed.bin", "relayed", lab.MiB) // a DHT server that only the relay reaches must delay nothing
	dropPacketsFrom(l, hosts[6], "10.77.0.6")
	sharer(3, "two.bin", "one", lab.MiB)
	sharer(4, "two.bin", "another", lab.MiB)
	sharer(4, "slow.bin", "slow", 16*lab.MiB, "--max-up", "512K")

	getter := lab.NewPeer(t, flags...)
	getter.Netns = hosts[5]
	for _, name := range []string{"dead.bin", "wall.bin"} { // proves that the provider record exists
		getter.Must(t, "get", name, "-o", "first."+name)
	}
	dead.End(t, os.Kill)
	dropPacketsFrom(l, hosts[2], "10.77.0.6")
	lied := filepath.Join(t.TempDir(), "lied.bin")
	lab.WriteRandom(t, lied, lab.MiB, "lied")
	task, err := json.Marshal(hostileTask{Path: lied})
	if err != nil {
		t.Fatal(err)
	}
	c := lab.RoleCommand(t, hosts[5], "hostile-provider")
	c.Env = append(c.Env, taskVariable+"="+string(task))
	liar := lab.StartProcess(t, c)
	liar.AwaitReady(t)

	for _, fault := range []struct {
		name   string
		args   []string
		code   int // different for each
		reason string
	}{
		{"nobody has it", []string{"nothing.bin"}, 3, "not_found"},
		{"its provider is dead", []string{"dead.bin"}, 7, "unreachable"},
		{"its provider is behind a firewall that drops", []string{"wall.bin"}, 11, "no_answer"},
		{"two contents", []string{"two.bin"}, 4, "ambiguous"},
		{"its provider is corrupt", []string{liar.Ready.Text("link")}, 6, "integrity"},
		{"time is up in the middle", []string{"slow.bin", "--timeout", "12s"}, 8, "timeout"},
	} {
		t.Run(fault.name, func(t *testing.T) {
			t.Parallel() // they wait for hosts that don't respond
			var getter *lab.Peer
			var r lab.Result
			atMost := 10 * time.Second
			if fault.code == 8 {
				atMost *= 2
			}
			testset.Within(t, atMost, "get", func() {
				getter = lab.NewPeer(t, flags...) // has nothing from an earlier run
				getter.Netns = hosts[5]
				r = getter.Run(t, append([]string{"get", "--explain"}, fault.args...)...)
			})
			last := r.Events[len(r.Events)-1]
			if r.Code != fault.code || last.Text("reason") != fault.reason {
				t.Errorf("exit %d, reason %q, want %d, %q\n%s", r.Code, last.Text("reason"), fault.code, fault.reason, r.Stderr)
			}
			sources := 0
			why := ""
			for _, e := range r.Events {
				if e.Text("event") == "source" {
					sources++
					why += e.Text("error")
				}
			}
			if sources == 0 {
				t.Error("--explain tells no source")
			}
			if (fault.code == 7 || fault.code == 11 || fault.code == 6) && why == "" {
				t.Error("--explain tells no error")
			}
			if fault.code == 8 {
				if _, err := os.Stat(filepath.Join(getter.Dir, ".slow.bin.p2p-part")); err != nil {
					t.Errorf("what was fetched before time was up: %v", err)
				}
			}
			t.Logf("exit %2d  %-12s  %d sources", r.Code, last.Text("reason"), sources)
		})
	}
}

// bridgeAddr returns a full TCP address on the bridge, for a peer that is ready.
func bridgeAddr(t testing.TB, p *lab.Process) string {
	t.Helper()
	addrs, _ := p.Ready["addrs"].([]any)
	for _, a := range addrs {
		if text := a.(string); strings.HasPrefix(text, "/ip4/10.77.0.") && strings.Contains(text, "/tcp/") {
			return text
		}
	}
	t.Fatalf("no address of the bridge among %v", addrs)
	return ""
}

// dropPacketsFrom makes a host silently drop packets from an address, like a firewall.
func dropPacketsFrom(l *lab.Network, ns, from string) {
	l.T.Helper()
	l.RunIn(ns, "nft", "table inet wall { chain in { type filter hook input priority 0; ip saddr "+from+" drop; }; }")
}

// awaitAnnounced repeats add with these arguments until its share is in the DHT. On a busy machine, the first event
// may say that this is still pending.
func awaitAnnounced(t *testing.T, p *lab.Peer, added lab.Event, args ...string) {
	t.Helper()
	for until := time.Now().Add(lab.CommandMax); added.Text("announced") != "dht"; lab.Pause(t.Context(), lab.LookEvery) {
		if added.Text("announced") != "pending" || time.Now().After(until) {
			t.Fatalf("add %q is announced to %q, want dht", args, added.Text("announced"))
		}
		r := p.Run(t, append([]string{"add", "--exit"}, args...)...) // it would otherwise stay beside a first add
		i := slices.IndexFunc(r.Events, lab.OfKind("added"))         // a note follows it
		if i < 0 {
			t.Fatalf("add %q: exit %d: %v\n%s", args, r.Code, r.Events, r.Stderr)
		}
		added = r.Events[i]
	}
}
