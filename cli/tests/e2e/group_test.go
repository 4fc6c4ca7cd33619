package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// member is a member of a group: its data directory and its daemon.
type member struct {
	*lab.Peer
	daemon *lab.Process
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
	return &member{Peer: lab.NewPeer(t, lab.FixedLoopback(t)...)}
}

func (m *member) start(t testing.TB, flags ...string) {
	t.Helper()
	m.daemon = m.Serve(t, append([]string{"daemon"}, flags...)...)
	m.id = m.daemon.Ready.Text("peer_id")
}

// group runs a group command with the member's daemon.
func (m *member) group(t testing.TB, args ...string) lab.Event {
	t.Helper()
	r := m.RunPlain(t, append([]string{"group"}, args...)...)
	if r.Code != 0 || len(r.Events) == 0 {
		t.Fatalf("group %v: exit %d\n%s", args, r.Code, r.Stderr)
	}
	return r.Events[len(r.Events)-1]
}

// newGroup creates a group with count voters.
func newGroup(t testing.TB, count int) []*member {
	t.Helper()
	all := []*member{startMember(t)}
	all[0].group(t, "create", "office")
	for range count - 1 {
		token := all[0].group(t, "invite").Text("token")
		m := startMember(t)
		m.group(t, "join", token)
		all = append(all, m)
	}
	awaitGroup(t, all[0], "its voters", func(g lab.Event) bool { return int(g.Number("voters_up")) == count })
	return all
}

// awaitGroup requests the status from a member until ok returns true.
func awaitGroup(t testing.TB, m *member, what string, ok func(lab.Event) bool) lab.Event {
	t.Helper()
	var last lab.Event
	for deadline := time.Now().Add(lab.CommandMax); time.Now().Before(deadline); lab.Pause(t.Context(), lab.LookEvery) {
		last = m.group(t, "status")
		if ok(last) {
			return last
		}
	}
	t.Fatalf("waited in vain for %s: %v", what, last)
	return nil
}

// pin adds a new file on a member and pins it in the group. It returns the exit code.
func (m *member) pin(t *testing.T, name string) int {
	t.Helper()
	m.addNew(t, name)
	return m.RunPlain(t, "pin", "./"+name).Code
}

// mustPin is like pin, for a group that has its majority.
func (m *member) mustPin(t *testing.T, name string) {
	t.Helper()
	m.addNew(t, name)
	if r := m.runWhenLed(t, "pin", "./"+name); r.Code != 0 {
		t.Fatalf("pin %s: exit %d\n%s", name, r.Code, r.Stderr)
	}
}

// addNew creates a file that contains its own name, and shares it.
func (m *member) addNew(t *testing.T, name string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(m.Dir, name), []byte(name), 0o644); err != nil {
		t.Fatal(err)
	}
	if r := m.RunPlain(t, "add", name); r.Code != 0 {
		t.Fatalf("add %s: exit %d\n%s", name, r.Code, r.Stderr)
	}
}

// runWhenLed runs a command. A busy machine can cause an election at any time, so it repeats the command while the group has
// no quorum (exit code 5), or the result is unknown (8). The group executes a repeated change only once.
func (m *member) runWhenLed(t *testing.T, args ...string) lab.Result {
	t.Helper()
	for deadline := time.Now().Add(lab.CommandMax); ; lab.Pause(t.Context(), lab.LookEvery) {
		r := m.RunPlain(t, args...)
		if (r.Code != 5 && r.Code != 8) || time.Now().After(deadline) {
			return r
		}
	}
}

// pins returns the names that a member lists with --fresh.
func (m *member) pins(t *testing.T) map[string]bool {
	t.Helper()
	r := m.runWhenLed(t, "pins", "--fresh")
	if r.Code != 0 {
		t.Fatalf("pins --fresh: exit %d\n%s", r.Code, r.Stderr)
	}
	names := map[string]bool{}
	for _, e := range r.Events {
		names[e.Text("name")] = true
	}
	return names
}

// TestGroupLosesNoPinWithItsLeader repeatedly kills the leader of three members while the others pin files,
// and finally kills all members.
func TestGroupLosesNoPinWithItsLeader(t *testing.T) {
	lab.ParallelIfShort(t)
	testset.Long(t, "takes half a minute")
	all := newGroup(t, 3)
	acked := map[string]bool{}
	pin := func(m *member, name string) {
		t.Helper()
		m.mustPin(t, name)
		acked[name] = true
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
		leader := awaitGroup(t, all[0], "a leader", func(g lab.Event) bool { return g.Text("leader") != "" }).Text("leader")
		var killed *member
		var others []*member
		for _, m := range all {
			if m.id == leader {
				killed = m
			} else {
				others = append(others, m)
			}
		}
		killed.daemon.End(t, os.Kill)
		died := time.Now()
		pin(others[0], fmt.Sprintf("after-%d", round))
		t.Logf("pinned again %v after the leader was killed", time.Since(died).Round(time.Millisecond))
		check(others[1], "without the leader")
		killed.start(t)
		awaitConsistent(t, all, lab.CommandMax)
	}

	// With two of three members down, nothing can be committed, but the known state can be read.
	all[1].daemon.End(t, os.Kill)
	all[2].daemon.End(t, os.Kill)
	if code := all[0].pin(t, "unsure"); code != 5 && code != 8 { // 8 if it was the leader and had accepted the request
		t.Errorf("pin without quorum: exit %d, want 5 or 8", code)
	}
	if r := all[0].RunPlain(t, "pins", "--fresh"); r.Code != 5 {
		t.Errorf("pins --fresh without quorum: exit %d, want 5", r.Code)
	}
	if code := all[0].pin(t, "in-vain"); code != 5 {
		t.Errorf("pin where it is known that there is no quorum: exit %d, want 5", code)
	}
	r := all[0].RunPlain(t, "pins")
	if r.Code != 0 || len(r.Events) == 0 || r.Events[0]["stale"] != true {
		t.Errorf("pins without quorum: exit %d, %v, want stale lines\n%s", r.Code, r.Events, r.Stderr)
	}

	all[0].daemon.End(t, os.Kill)
	for _, m := range all {
		m.start(t)
	}
	awaitGroup(t, all[0], "a leader after all were killed", func(g lab.Event) bool { return g.Text("leader") != "" && g.Number("voters_up") == 3 })
	check(all[2], "after all were killed")
	if all[2].pins(t)["in-vain"] {
		t.Error("nothing was queued, and it is pinned now")
	}
}
