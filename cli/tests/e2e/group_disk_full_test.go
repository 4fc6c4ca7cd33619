package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// diskMiB is large enough for a data directory whose log has started its second segment, but not for a
// preallocated third one.
const diskMiB = 64

// onSmallDisks creates a group of three voters whose data directories are on small disks.
func onSmallDisks(t *testing.T, kind string) (all []*member, disks map[*member]string) {
	t.Helper()
	disks = map[*member]string{}
	for i := range 3 {
		disk := lab.SmallDisk(t, kind, diskMiB)
		m := newMember(t)
		m.Home = filepath.Join(disk, "home")
		m.start(t)
		disks[m] = disk
		all = append(all, m)
		if i == 0 {
			m.group(t, "create", "office")
			continue
		}
		m.group(t, "join", all[0].group(t, "invite").Text("token"))
	}
	awaitGroup(t, all[0], "its voters", func(g lab.Event) bool { return int(g.Number("voters_up")) == 3 })
	return all, disks
}

// full deletes the preallocated log segment of a member and fills its disk, so that the log can't continue.
// The returned function frees the space again.
func full(t *testing.T, m *member, disk string) (empty func()) {
	t.Helper()
	m.daemon.End(t, syscall.SIGTERM)
	spares, err := filepath.Glob(filepath.Join(m.Home, "groups", "*", "log", "spare"))
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range spares {
		if err := os.Remove(s); err != nil {
			t.Fatal(err)
		}
	}
	empty = lab.FillDisk(t, disk)
	m.start(t)
	return empty
}

// reads checks that a member with a full disk still responds to reads.
func (m *member) reads(t *testing.T, what, name string, fresh bool) {
	t.Helper()
	if fresh {
		if !m.pins(t)[name] {
			t.Errorf("%s: pins --fresh lacks %s", what, name)
		}
		if r := m.RunPlain(t, "get", "@office/"+name, "-o", filepath.Join(t.TempDir(), "got")); r.Code != 0 {
			t.Errorf("%s: get: exit %d: %s", what, r.Code, r.Stderr)
		}
	}
	if g := m.group(t, "status"); g.Text("problem") != "" || g.Number("names") == 0 {
		t.Errorf("%s: group status: %v", what, g)
	}
}

// TestGroupWithFullDisks fills the disk of a follower, of the leader, and of all members. A follower's full
// disk must not affect the others. If the leader's disk is full, pin must report that and exit with 10. Reads
// must always work, and writes must work again without a restart when there is space. It uses tmpfs; with
// TESTS=soak also ext4.
func TestGroupWithFullDisks(t *testing.T) {
	lab.ParallelIfShort(t)
	testset.Long(t, "takes some seconds")
	kinds := []string{"tmpfs"}
	if testset.Soak() {
		kinds = append(kinds, "ext4")
	}
	for _, kind := range kinds {
		t.Run(kind, func(t *testing.T) { testFullDisks(t, kind) })
	}
}

func testFullDisks(t *testing.T, kind string) {
	all, disks := onSmallDisks(t, kind)
	for i, m := range all {
		m.mustPin(t, fmt.Sprintf("first-%d", i))
	}
	pinned := []string{"first-0", "first-1", "first-2"}

	_, others := leaderOf(t, all)
	empty := full(t, others[0], disks[others[0]])
	others[1].mustPin(t, "with-a-full-follower")
	pinned = append(pinned, "with-a-full-follower")
	others[0].reads(t, "a follower whose disk is full", "with-a-full-follower", true)
	empty()
	awaitConsistent(t, all, lab.CommandMax)

	// Fill the disks of the leader and of the follower that may replace it, so that every leader has a full
	// disk.
	var free []func()
	last := all[2] // it adds files, which needs free space
	if err := os.WriteFile(filepath.Join(last.Dir, "refused"), []byte("refused"), 0o644); err != nil {
		t.Fatal(err)
	}
	if r := last.RunPlain(t, "add", "refused"); r.Code != 0 {
		t.Fatalf("add: exit %d: %s", r.Code, r.Stderr)
	}
	for _, m := range all {
		free = append(free, full(t, m, disks[m]))
	}
	awaitGroup(t, all[0], "a leader of full members", func(g lab.Event) bool { return g.Text("leader") != "" && g.Number("voters_up") == 3 })
	for _, m := range all {
		r := last.runWhenLed(t, "pin", "./refused")
		if r.Code != 10 || !strings.Contains(r.Stderr, "disk") || !strings.Contains(r.Stderr, "hint: ") {
			t.Errorf("pin while all disks are full: exit %d, want 10 and a hint: %s", r.Code, r.Stderr)
		}
		m.reads(t, "a member of a group of full disks", "first-1", true)
	}
	pids := make([]int, len(all))
	for i, m := range all {
		pids[i] = m.daemon.Cmd.Process.Pid
		free[i]()
	}
	for deadline := time.Now().Add(lab.CommandMax); last.RunPlain(t, "pin", "./refused").Code != 0; lab.Pause(t.Context(), lab.LookEvery) {
		if time.Now().After(deadline) {
			t.Fatal("there is room again, and no pin is taken")
		}
	}
	pinned = append(pinned, "refused")
	awaitConsistent(t, all, lab.CommandMax)
	for _, m := range all {
		m.daemon.End(t, syscall.SIGTERM)
		m.start(t)
	}
	awaitConsistent(t, all, lab.CommandMax)
	have := all[1].pins(t)
	for _, name := range pinned {
		if !have[name] {
			t.Errorf("%s was acknowledged, and is not pinned", name)
		}
	}
}
