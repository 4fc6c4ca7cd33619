package lab

import (
	"bufio"
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// Process is a running command.
type Process struct {
	Cmd     *exec.Cmd
	Started time.Time // just before the start
	Stderr  *Output
	Ready   Event
	Events  chan Event // events after ready; closed when stdout ends
}

// StartProcess starts a command whose context ends with the test.
func StartProcess(t testing.TB, c *exec.Cmd) *Process {
	t.Helper()
	c.Cancel = func() error { return c.Process.Signal(syscall.SIGTERM) }
	c.WaitDelay = 10 * time.Second
	proc := &Process{Cmd: c, Stderr: &Output{}, Events: make(chan Event, 1024)}
	c.Stderr = proc.Stderr
	out, err := c.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	proc.Started = time.Now()
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	var reading sync.WaitGroup
	reading.Go(func() { proc.read(out) })
	t.Cleanup(func() {
		c.Process.Signal(syscall.SIGTERM)
		reading.Wait()
		c.Wait()
	})
	return proc
}

// read forwards events. It drops them if nobody reads, so that the process never blocks on its output. Other
// lines are stored with stderr.
func (p *Process) read(out io.Reader) {
	defer close(p.Events)
	lines := bufio.NewScanner(out)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		var e Event
		if json.Unmarshal(lines.Bytes(), &e) != nil {
			p.Stderr.Write(append(lines.Bytes(), '\n'))
			continue
		}
		select {
		case p.Events <- e:
		default:
		}
	}
}

// Await returns the next event that matches.
func (p *Process) Await(t testing.TB, what string, match func(Event) bool) Event {
	t.Helper()
	deadline := time.After(CommandMax)
	var seen []Event
	for {
		select {
		case e, ok := <-p.Events:
			if !ok {
				t.Fatalf("the process ended before %s, after %v\n%s", what, seen, p.Stderr)
			}
			if match(e) {
				return e
			}
			seen = append(seen, e)
		case <-deadline:
			t.Fatalf("waited in vain for %s\n%s", what, p.Stderr)
		}
	}
}

// AwaitReady waits for the event "ready", and stores it in p.Ready.
func (p *Process) AwaitReady(t testing.TB) {
	t.Helper()
	p.Ready = p.Await(t, "ready", func(e Event) bool { return e.Text("event") == "ready" })
}

// ID returns the peer ID of a process that is ready.
func (p *Process) ID() string { return p.Ready.Text("peer_id") }

// Addr returns the first full address of a process that is ready.
func (p *Process) Addr(t testing.TB) string {
	t.Helper()
	addrs, _ := p.Ready["addrs"].([]any)
	if len(addrs) == 0 {
		t.Fatalf("ready event without addresses: %v", p.Ready)
	}
	return addrs[0].(string)
}

// AwaitLog waits until the log on stderr contains a line with all parts, starting at byte from. It returns
// the time in that line.
func (p *Process) AwaitLog(t testing.TB, from int, atMost time.Duration, parts ...string) time.Time {
	t.Helper()
	return logTime(t, p.AwaitLine(t, from, atMost, parts...))
}

// AwaitLine returns the first line on stderr that contains all parts, starting at byte from.
func (p *Process) AwaitLine(t testing.TB, from int, atMost time.Duration, parts ...string) string {
	t.Helper()
	deadline := time.After(atMost)
	for {
		log, more := p.Stderr.After(from)
		for line := range strings.Lines(log) {
			lacks := func(part string) bool { return !strings.Contains(line, part) }
			if strings.HasSuffix(line, "\n") && !slices.ContainsFunc(parts, lacks) {
				return line
			}
		}
		select {
		case <-more:
		case <-deadline:
			t.Fatalf("no line with %q in the log within %v:\n%s", parts, atMost, log)
		}
	}
}

// logTime returns the time of a log line in the format of slog's text handler.
func logTime(t testing.TB, line string) time.Time {
	t.Helper()
	stamp, _, _ := strings.Cut(strings.TrimPrefix(line, "time="), " ")
	at, err := time.Parse(time.RFC3339Nano, stamp)
	if err != nil {
		t.Fatalf("log line %q: %v", line, err)
	}
	return at
}

// DiscoveryMax is the maximum time until a neighbor is found or lost, or a new interface is used. An idle machine
// needs a second, and a busy one some seconds. Without the datagrams that report the change, others would learn of
// it from the regular announcements, every 30 s.
// BenchmarkLANStartToSeen measures the normal time.
const DiscoveryMax = 20 * time.Second

// AwaitNeighbor waits until p has found q, and returns the time.
func (p *Process) AwaitNeighbor(t testing.TB, q *Process) time.Time {
	t.Helper()
	return p.AwaitLog(t, 0, DiscoveryMax, `msg="neighbor joined"`, "peer="+q.ID())
}

// SeeEachOther waits until two processes have found each other on the local network.
func SeeEachOther(t testing.TB, p, q *Process) {
	t.Helper()
	p.AwaitNeighbor(t, q)
	q.AwaitNeighbor(t, p)
}

// AwaitEvents waits until a process ends, and returns its exit code and last events.
func (p *Process) AwaitEvents(t *testing.T) (code int, events []Event) {
	t.Helper()
	stuck := time.AfterFunc(time.Minute, func() { p.Cmd.Process.Signal(syscall.SIGQUIT) }) // prints the stack traces of a process that hangs
	defer stuck.Stop()
	for e := range p.Events {
		events = append(events, e)
	}
	p.Cmd.Wait()
	return p.Cmd.ProcessState.ExitCode(), events
}

// AwaitExit waits until a process exits without a signal, and returns its exit code and the time.
func (p *Process) AwaitExit(t *testing.T, atMost time.Duration) (code int, at time.Time) {
	t.Helper()
	kill := time.AfterFunc(atMost, func() { p.Cmd.Process.Kill() })
	for range p.Events {
	}
	p.Cmd.Wait()
	at = time.Now()
	if !kill.Stop() {
		t.Fatalf("the process had not ended after %v\n%s", atMost, p.Stderr)
	}
	return p.Cmd.ProcessState.ExitCode(), at
}

// End sends a signal to the process, waits until it has exited, and returns its exit code.
func (p *Process) End(t testing.TB, sig os.Signal) int { t.Helper(); return EndAll(t, sig, p) }

// EndAll sends a signal to processes and waits until they have exited. It returns the exit code of the last one.
func EndAll(t testing.TB, sig os.Signal, ps ...*Process) int {
	t.Helper()
	for _, p := range ps {
		if err := p.Cmd.Process.Signal(sig); err != nil {
			t.Fatal(err)
		}
	}
	code := 0
	for _, p := range ps {
		for range p.Events { // until stdout closes
		}
		p.Cmd.Wait()
		code = p.Cmd.ProcessState.ExitCode()
	}
	return code
}
