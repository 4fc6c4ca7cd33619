package e2e

import (
	"bufio"
	"fmt"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// diskFault simulates a disk fault of a member: strace makes system calls of the running daemon fail or take
// long.
type diskFault struct {
	cmd  *exec.Cmd
	path string // where strace writes the changed calls
}

// needPtrace skips the test if processes can't be traced.
func needPtrace(t *testing.T) {
	t.Helper()
	testset.Long(t, "faults of a disk")
	if _, err := exec.LookPath("strace"); err != nil {
		t.Skip("faults of a disk need strace")
	}
	if out, err := exec.Command("strace", "-e", "trace=none", "true").CombinedOutput(); err != nil {
		t.Skipf("processes can't be traced here: %v: %s", err, out)
	}
}

// inject makes the given system calls of a daemon fail. calls is separated by commas, and how has the format
// of strace's --inject. It returns when strace is attached to all threads.
func inject(t *testing.T, p *lab.Process, calls, how string) *diskFault {
	t.Helper()
	f := &diskFault{path: filepath.Join(t.TempDir(), "strace")}
	f.cmd = exec.Command("strace", "-f", "-ttt", "-o", f.path, "-e", "trace="+calls, "-e", "inject="+calls+":"+how,
		"-p", strconv.Itoa(p.Cmd.Process.Pid))
	out, err := f.cmd.StderrPipe()
	if err == nil {
		err = f.cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	lines := bufio.NewScanner(out)
	if !lines.Scan() || !strings.Contains(lines.Text(), "attached") {
		t.Skipf("a running process can't be traced here: %s", lines.Text())
	}
	drained := make(chan struct{})
	go func() {
		defer close(drained)
		for lines.Scan() { // strace must not block on its output
		}
	}()
	t.Cleanup(func() { f.end(); <-drained })
	return f
}

// end detaches strace, which ends the fault. It may be called twice.
func (f *diskFault) end() {
	if f.cmd.ProcessState == nil {
		f.cmd.Process.Signal(syscall.SIGINT)
		f.cmd.Wait()
	}
}

// When the disk of a leader or follower fails under load, its daemon must go on and report the reason. No acknowledged pin may be
// lost, the group must continue, and the member must catch up with a working disk, without a restart. The short version tests
// one fault of one member; with TESTS=soak all faults are tested three times each.
func TestMemberWithFailingDiskGoesOn(t *testing.T) {
	lab.ParallelIfShort(t)
	needPtrace(t)
	testset.Long(t, "takes some seconds")
	faults := []struct{ name, calls string }{
		{"fsync", "fsync,fdatasync"},
		{"write", "pwrite64"},
	}
	rounds := 1
	if testset.Soak() {
		rounds = 3
	}
	all := newGroup(t, 3)
	l := newLoad(t, all)
	for round := range rounds {
		for i, fault := range faults {
			for _, leads := range []bool{true, false} {
				if !testset.Soak() && leads == (i == 1) {
					continue // two of the four
				}
				what := fmt.Sprintf("%s of a follower", fault.name)
				hurt, others := leaderOf(t, all)
				if leads {
					what = fmt.Sprintf("%s of the leader", fault.name)
				} else {
					hurt, others[0] = others[0], hurt
				}
				l.start(8, fmt.Sprintf("%s-%d-%v", fault.name, round, leads))
				l.awaitMore(t, 50, lab.CommandMax)
				f := inject(t, hurt.daemon, fault.calls, "error=EIO")
				hurt.awaitStatus(t, "input/output error")
				l.awaitMore(t, 50, electionMax)

				f.end()
				l.awaitMore(t, 50, electionMax)
				l.end()
				awaitConsistent(t, all, time.Minute)
				l.check(t, hurt, what)
			}
		}
	}
}

// If each fsync of the leader takes 15 seconds, its heartbeats still arrive. Another member must become the
// leader within seconds, no acknowledged pin may be lost, and the member must say so, and recover.
func TestLeaderWithHangingDiskIsReplaced(t *testing.T) {
	lab.ParallelIfShort(t)
	needPtrace(t)
	testset.Long(t, "takes half a minute")
	all := newGroup(t, 3)
	l := newLoad(t, all)
	l.rest = 100 * time.Millisecond // otherwise the clients use all processors while the test waits
	hurt, others := leaderOf(t, all)
	l.start(8, "hang")
	l.awaitMore(t, 50, lab.CommandMax)
	f := inject(t, hurt.daemon, "fsync,fdatasync", "delay_enter=15000000")
	pause := l.awaitMore(t, 50, electionMax)
	if next, _ := leaderOf(t, others); next == nil {
		t.Errorf("pins go on %v after the hang, and the leader is the same", pause)
	}
	t.Logf("pins went on after %v", pause.Round(time.Millisecond))
	hurt.awaitStatus(t, "does not respond")

	f.end()
	l.awaitMore(t, 50, electionMax)
	l.end()
	awaitConsistent(t, all, time.Minute)
	l.check(t, hurt, "after the hang")
}

// awaitStatus waits until the output of the command status contains text.
func (m *member) awaitStatus(t *testing.T, text string) {
	t.Helper()
	for until := time.Now().Add(time.Minute); ; lab.Pause(t.Context(), lab.LookEvery) {
		r := m.RunPlain(t, "status", "--json")
		if strings.Contains(fmt.Sprint(r.Events), text) {
			return
		}
		if time.Now().After(until) {
			t.Fatalf("status does not say %q:\n%v%s", text, r.Events, r.Stderr)
		}
	}
}
