package e2e

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/e2e/lab"
	"github.com/p2pshare/p2pshare/node/testset"
)

// diskFault simulates a disk fault of a member: strace makes system calls of the running daemon fail or take
// long.
type diskFault struct {
	cmd     *exec.Cmd
	started time.Time
	path    string // where strace writes the changed calls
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
	f.started = time.Now()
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

// first returns the time of the first changed call.
func (f *diskFault) first(t *testing.T) time.Time {
	t.Helper()
	log, err := os.ReadFile(f.path)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(log)) {
		fields := strings.Fields(line)
		if len(fields) < 2 || (!strings.Contains(line, "INJECTED") && !strings.Contains(line, "DELAYED")) {
			continue
		}
		seconds, err := strconv.ParseFloat(fields[1], 64)
		if err != nil {
			t.Fatalf("strace's line %q: %v", line, err)
		}
		return time.UnixMicro(int64(seconds * 1e6))
	}
	t.Fatalf("nothing went wrong:\n%s", log)
	return time.Time{}
}

// exitMax is the maximum time until a daemon exits after a disk fault. exitMaxBusy allows for other tests on the same
// machine.
const exitMax, exitMaxBusy = time.Second, 10 * time.Second

// When the disk of a leader or follower fails under load, the daemon must exit within a second and report the
// reason. No acknowledged pin may be lost, the group must continue, and the member must catch up with a
// working disk. The short version tests one fault of one member; with TESTS=soak all faults are tested three
// times each.
func TestMemberWithFailingDiskExits(t *testing.T) {
	lab.ParallelIfShort(t)
	needPtrace(t)
	testset.Long(t, "takes some seconds")
	faults := []struct{ name, calls string }{
		{"fsync", "fsync,fdatasync"},
		{"write", "pwrite64"},
	}
	rounds := 1
	atMost := exitMaxBusy
	if testset.Soak() {
		rounds = 3
		atMost = exitMax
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
				code, at := hurt.daemon.AwaitExit(t, time.Minute)
				f.end()
				took := at.Sub(f.first(t))
				t.Logf("%s: exit %d after %v: %s", what, code, took.Round(time.Millisecond), strings.TrimSpace(hurt.daemon.Stderr.String()))
				if took > atMost {
					t.Errorf("%s: the daemon went on for %v, want at most %v", what, took, atMost)
				}
				message := hurt.daemon.Stderr.String()
				if code == 0 || !strings.Contains(message, "input/output error") || strings.Count(message, "p2pshare: ") != 1 {
					t.Errorf("%s: exit %d, want another, and one line with the reason: %q", what, code, message)
				}
				l.awaitMore(t, 50, electionMax)
				hurt.start(t)
				l.awaitMore(t, 50, electionMax)
				l.end()
				awaitConsistent(t, all, time.Minute)
				l.check(t, hurt, what)
			}
		}
	}
}

// If each fsync of the leader takes 15 seconds, its heartbeats still arrive. Another member must become the
// leader within seconds, no acknowledged pin may be lost, and the member must exit or recover.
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
	told := awaitStderr(t, hurt.daemon, "still pending", electionMax).Sub(f.started)
	code, _ := hurt.daemon.AwaitExit(t, time.Minute) // strace lets the process exit only after the delayed call
	f.end()
	t.Logf("pins went on after %v; the daemon gave up after %v, exit %d: %s", pause.Round(time.Millisecond),
		told.Round(time.Millisecond), code, strings.TrimSpace(hurt.daemon.Stderr.String()))
	if code == 0 || !strings.Contains(hurt.daemon.Stderr.String(), "pending") {
		t.Errorf("exit %d, want another, and the reason: %s", code, hurt.daemon.Stderr)
	}
	hurt.start(t)
	l.awaitMore(t, 50, electionMax)
	l.end()
	awaitConsistent(t, all, time.Minute)
	l.check(t, hurt, "after the hang")
}

// awaitStderr waits until stderr contains text, and returns the time.
func awaitStderr(t *testing.T, p *lab.Process, text string, atMost time.Duration) time.Time {
	t.Helper()
	deadline := time.After(atMost)
	for {
		got, more := p.Stderr.After(0)
		if strings.Contains(got, text) {
			return time.Now()
		}
		select {
		case <-more:
		case <-deadline:
			t.Fatalf("no %q on stderr within %v: %s", text, atMost, got)
		}
	}
}
