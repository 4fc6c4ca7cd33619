package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/testset"
)

// member is a member of a group: its data directory and its daemon.
type member struct {
	*peer
	daemon *process
	id     string
}

func startMember(t testing.TB) *member {
	t.Helper()
	m := newMember(t)
	m.start(t)
	return m
}

func newMember(t testing.TB) *member {
	t.Helper()
	return &member{peer: newPeer(t, fixedLoopback(t)...)}
}

func (m *member) start(t testing.TB, flags ...string) {
	t.Helper()
	m.daemon = m.serve(t, append([]string{"daemon"}, flags...)...)
	m.id = m.daemon.ready.text("peer_id")
}

// group runs a group command with the member's daemon.
func (m *member) group(t testing.TB, args ...string) event {
	t.Helper()
	r := m.runPlain(t, append([]string{"group"}, args...)...)
	if r.code != 0 || len(r.events) == 0 {
		t.Fatalf("group %v: exit %d\n%s", args, r.code, r.stderr)
	}
	return r.events[len(r.events)-1]
}

// newGroup creates a group with count voters.
func newGroup(t testing.TB, count int) []*member {
	t.Helper()
	all := []*member{startMember(t)}
	all[0].group(t, "create", "office")
	for range count - 1 {
		token := all[0].group(t, "invite").text("token")
		m := startMember(t)
		m.group(t, "join", token)
		all = append(all, m)
	}
	awaitGroup(t, all[0], "its voters", func(g event) bool { return int(g.number("voters_up")) == count })
	return all
}

// awaitGroup requests the status from a member until ok returns true.
func awaitGroup(t testing.TB, m *member, what string, ok func(event) bool) event {
	t.Helper()
	var last event
	for deadline := time.Now().Add(commandMax); time.Now().Before(deadline); pause(t.Context(), lookEvery) {
		if last = m.group(t, "status"); ok(last) {
			return last
		}
	}
	t.Fatalf("waited in vain for %s: %v", what, last)
	return nil
}

// pin adds a new file on a member and pins it in the group. It returns the exit code.
func (m *member) pin(t *testing.T, name string) int {
	t.Helper()
	if err := os.WriteFile(filepath.Join(m.dir, name), []byte(name), 0o644); err != nil {
		t.Fatal(err)
	}
	if r := m.runPlain(t, "add", name); r.code != 0 {
		t.Fatalf("add %s: exit %d\n%s", name, r.code, r.stderr)
	}
	return m.runPlain(t, "pin", "./"+name).code
}

// pins returns the names that a member lists with --fresh. A busy machine can cause an election at any time, so it asks
// again while the group has no quorum.
func (m *member) pins(t *testing.T) map[string]bool {
	t.Helper()
	r := m.runPlain(t, "pins", "--fresh")
	for deadline := time.Now().Add(electionMax); r.code == 5 && time.Now().Before(deadline); r = m.runPlain(t, "pins", "--fresh") {
		pause(t.Context(), lookEvery)
	}
	if r.code != 0 {
		t.Fatalf("pins --fresh: exit %d\n%s", r.code, r.stderr)
	}
	names := map[string]bool{}
	for _, e := range r.events {
		names[e.text("name")] = true
	}
	return names
}

// TestGroupLosesNoPinWithItsLeader repeatedly kills the leader of three members while the others pin files,
// and finally kills all members.
func TestGroupLosesNoPinWithItsLeader(t *testing.T) {
	parallelIfShort(t)
	testset.Long(t, "takes half a minute")
	all := newGroup(t, 3)
	acked := map[string]bool{}
	pin := func(m *member, name string) {
		t.Helper()
		for deadline := time.Now().Add(commandMax); ; pause(t.Context(), lookEvery) {
			code := m.pin(t, name)
			if code == 0 {
				acked[name] = true
				return
			}
			// Code 8 means that the result is unknown. The next attempt repeats the same request.
			if code != 5 && code != 8 || time.Now().After(deadline) {
				t.Fatalf("pin %s: exit %d", name, code)
			}
		}
	}
	check := func(m *member, when string) {
		t.Helper()
		have := m.pins(t)
		for name := range acked {
			if !have[name] {
				t.Errorf("%s: %s was acknowledged, and is not pinned", when, name)
			}
		}
	}
	for round := range 3 {
		for i, m := range all {
			pin(m, fmt.Sprintf("before-%d-%d", round, i))
		}
		leader := awaitGroup(t, all[0], "a leader", func(g event) bool { return g.text("leader") != "" }).text("leader")
		var killed *member
		var others []*member
		for _, m := range all {
			if m.id == leader {
				killed = m
			} else {
				others = append(others, m)
			}
		}
		killed.daemon.end(t, os.Kill)
		died := time.Now()
		pin(others[0], fmt.Sprintf("after-%d", round))
		t.Logf("pinned again %v after the leader was killed", time.Since(died).Round(time.Millisecond))
		check(others[1], "without the leader")
		killed.start(t)
		awaitConsistent(t, all, commandMax)
	}

	// With two of three members down, nothing can be committed, but the known state can be read.
	all[1].daemon.end(t, os.Kill)
	all[2].daemon.end(t, os.Kill)
	if code := all[0].pin(t, "unsure"); code != 5 && code != 8 { // 8 if it was the leader and had accepted the request
		t.Errorf("pin without quorum: exit %d, want 5 or 8", code)
	}
	if r := all[0].runPlain(t, "pins", "--fresh"); r.code != 5 {
		t.Errorf("pins --fresh without quorum: exit %d, want 5", r.code)
	}
	if code := all[0].pin(t, "in-vain"); code != 5 {
		t.Errorf("pin where it is known that there is no quorum: exit %d, want 5", code)
	}
	r := all[0].runPlain(t, "pins")
	if r.code != 0 || len(r.events) == 0 || r.events[0]["stale"] != true {
		t.Errorf("pins without quorum: exit %d, %v, want stale lines\n%s", r.code, r.events, r.stderr)
	}

	all[0].daemon.end(t, os.Kill)
	for _, m := range all {
		m.start(t)
	}
	awaitGroup(t, all[0], "a leader after all were killed", func(g event) bool { return g.text("leader") != "" && g.number("voters_up") == 3 })
	check(all[2], "after all were killed")
	if all[2].pins(t)["in-vain"] {
		t.Error("nothing was queued, and it is pinned now")
	}
}
