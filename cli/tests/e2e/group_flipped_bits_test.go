package e2e

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// healMax is the maximum time until a member with a damaged file votes again and has the complete state, on an idle
// machine.
const healMax = 30 * time.Second

// groupFiles returns the files that a member stores for its groups, except the preallocated log segment.
func (m *member) groupFiles(t *testing.T) (files []string) {
	t.Helper()
	err := filepath.WalkDir(filepath.Join(m.Home, "groups"), func(path string, e os.DirEntry, err error) error {
		if err == nil && !e.IsDir() && e.Name() != "spare" {
			files = append(files, path)
		}
		return err
	})
	if err != nil || len(files) < 5 {
		t.Fatalf("files of the group: %q, %v", files, err)
	}
	return files
}

// flip flips one bit in the used part of a file, and returns a description of the change.
func flip(t *testing.T, path string, rng *rand.Rand) string {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	at := rng.IntN(len(bytes.TrimRight(data, "\x00")))
	bit := rng.IntN(8)
	data[at] ^= 1 << bit
	if err := os.WriteFile(path, data, 0o600); err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("bit %d of byte %d of %s", bit, at, filepath.Base(path))
}

// If one bit of a file flips while a member is stopped, the member must vote again within 30 s after its
// start, with the same state as the others. The short version tests the log and group.json. With TESTS=soak
// there are 30 rounds, and enough pins for a snapshot. Package coord tests a thousand flipped bits within one
// process.
func TestMemberWithAFlippedBitHeals(t *testing.T) {
	lab.ParallelIfShort(t)
	testset.Long(t, "takes some seconds")
	all := newGroup(t, 3)
	l := newLoad(t, all)
	rounds := 2
	pins := 100
	atMost := lab.CommandMax
	if testset.Soak() {
		rounds = 30
		pins = 70_000
		atMost = healMax
	}
	l.start(min(pins/10, 64), "flip")
	l.awaitMore(t, pins, lab.CommandMax)
	l.end()
	if testset.Soak() {
		awaitSnapshot(t, all[2])
	}
	seed := testset.Seed()
	t.Logf("seed %d", seed)
	rng := rand.New(rand.NewPCG(seed, 0))
	var longest time.Duration
	began := 0
	for round := range rounds {
		_, others := leaderOf(t, all)
		hurt := others[0]
		if round%4 == 3 {
			hurt, _ = leaderOf(t, all)
		}
		hurt.daemon.End(t, syscall.SIGTERM)
		files := hurt.groupFiles(t)
		if round < 2 { // the short version tests both
			part := []string{".wal", "group.json"}[round]
			files = filesWith(files, part)[:1]
		}
		what := flip(t, files[rng.IntN(len(files))], rng)
		back := time.Now()
		hurt.daemon = hurt.Serve(t, "daemon", "-v")
		awaitConsistent(t, all, atMost)
		took := time.Since(back)
		anew := strings.Contains(hurt.daemon.Stderr.String(), "this member rejoins")
		if anew {
			began++
		}
		longest = max(longest, took)
		t.Logf("%s: whole after %v; began anew: %v", what, took.Round(time.Millisecond), anew)
	}
	t.Logf("%d flips, %d members began anew, longest %v", rounds, began, longest.Round(time.Millisecond))
	l.check(t, all[2], "after all flips")
}

func filesWith(files []string, part string) (list []string) {
	for _, f := range files {
		if strings.HasSuffix(f, part) {
			list = append(list, f)
		}
	}
	return list
}

func awaitSnapshot(t *testing.T, m *member) {
	t.Helper()
	for deadline := time.Now().Add(lab.CommandMax); ; time.Sleep(time.Second) { // there is no event to wait for
		if list, _ := filepath.Glob(filepath.Join(m.Home, "groups", "*", "snapshots", "*.snapshot")); len(list) > 0 {
			return
		}
		if time.Now().After(deadline) {
			t.Fatal("no snapshot was taken")
		}
	}
}

// damageLog flips a bit in the middle of the log of a stopped member, where it can't look like an incomplete
// write after a crash.
func (m *member) damageLog(t *testing.T) {
	t.Helper()
	path := filesWith(m.groupFiles(t), ".wal")[0]
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	data[len(bytes.TrimRight(data, "\x00"))/2] ^= 1
	if err := os.WriteFile(path, data, 0o600); err != nil {
		t.Fatal(err)
	}
}

// Of three members, one is intact, one has a damaged log, and one is stopped. The damaged member must not
// vote, because its vote would elect a leader. There must be no leader until the third member is back.
func TestMemberWithADamagedLogDoesNotVote(t *testing.T) {
	lab.ParallelIfShort(t)
	testset.Long(t, "takes some seconds")
	all := newGroup(t, 3)
	all[0].mustPin(t, "before")
	awaitConsistent(t, all, lab.CommandMax)
	for _, m := range all[1:] {
		m.daemon.End(t, syscall.SIGTERM)
	}
	all[1].damageLog(t)
	all[1].start(t)
	// This is enough time for three elections.
	for deadline := time.Now().Add(5 * time.Second); time.Now().Before(deadline); lab.Pause(t.Context(), lab.LookEvery) {
		if r := all[0].RunPlain(t, "pins", "--fresh"); r.Code != 5 {
			t.Fatalf("pins --fresh beside a member with a damaged log: exit %d, want 5", r.Code)
		}
	}
	all[2].start(t)
	awaitConsistent(t, all, lab.CommandMax)
	if !all[1].pins(t)["before"] {
		t.Error("a pin is lost")
	}
}

// TestDamagedGroupStopsAlone damages the log of a group's only voter, which can't be repaired. The daemon
// must start, report the remedy, and serve its other group.
func TestDamagedGroupStopsAlone(t *testing.T) {
	lab.ParallelIfShort(t)
	testset.Long(t, "takes some seconds")
	m := startMember(t)
	m.group(t, "create", "office")
	if code := m.pin(t, "report"); code != 0 {
		t.Fatalf("pin: exit %d", code)
	}
	m.daemon.End(t, syscall.SIGTERM)
	m.damageLog(t)
	m.start(t)
	g := awaitGroup(t, m, "the group has stopped", func(g lab.Event) bool { return strings.HasPrefix(g.Text("problem"), "stopped: ") })
	if !strings.Contains(g.Text("problem"), "damaged") || !strings.Contains(g.Text("hint"), "p2pshare group restore") {
		t.Errorf("group status = %v, want the damage, and a hint of group restore", g)
	}
	if r := m.RunPlain(t, "pins"); r.Code != 6 || !strings.Contains(r.Stderr, "hint: p2pshare group restore") {
		t.Errorf("pins: exit %d, want 6 and a hint of group restore: %s", r.Code, r.Stderr)
	}
	m.group(t, "create", "home")
	if r := m.RunPlain(t, "pin", "--group", "home", "report"); r.Code != 0 {
		t.Errorf("pin in another group: exit %d: %s", r.Code, r.Stderr)
	}
}
