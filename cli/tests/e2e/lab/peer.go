package lab

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// Peer is a data directory and a working directory in which commands run, with the network flags for these
// commands.
type Peer struct {
	Home, Dir string
	Flags     []string
	Env       []string // variables that differ from those of the test
	Netns     string   // network namespace; empty for none
	Binary    string   // program to run; empty for Program
}

// Loopback contains the flags that restrict a peer to this machine.
var Loopback = []string{"--listen", "/ip4/127.0.0.1/tcp/0", "--no-lan"}

// NewPeer returns a peer with empty directories. It puts the test into the long set.
func NewPeer(t testing.TB, flags ...string) *Peer {
	t.Helper()
	testset.Long(t, "runs the built program")
	return &Peer{Home: filepath.Join(t.TempDir(), "home"), Dir: t.TempDir(), Flags: flags}
}

// NewLANPeer returns a peer in a namespace that knows no other peers and logs new neighbors.
func NewLANPeer(t testing.TB, ns string, flags ...string) *Peer {
	t.Helper()
	p := NewPeer(t, append([]string{"-v"}, flags...)...)
	p.Netns = ns
	return p
}

// Command returns a command of the program with --json, and without the peer's network flags.
func (p *Peer) Command(ctx context.Context, args ...string) *exec.Cmd {
	c := CommandIn(ctx, p.Netns, slices.Concat([]string{cmp.Or(p.Binary, Program), "--home", p.Home, "--json"}, args)...)
	c.Dir = p.Dir
	c.Env = slices.DeleteFunc(os.Environ(), func(e string) bool { return strings.HasPrefix(e, "P2PSHARE_") })
	c.Env = append(c.Env, p.Env...)
	return c
}

// Result is the output and the exit code of a finished command.
type Result struct {
	Code   int
	Events []Event
	Stderr string
}

// Run runs a command with the peer's network flags and waits until it ends.
func (p *Peer) Run(t testing.TB, args ...string) Result {
	t.Helper()
	return p.RunPlain(t, slices.Concat(args, p.Flags)...)
}

// RunPlain is like Run, without the network flags.
func (p *Peer) RunPlain(t testing.TB, args ...string) Result {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), CommandMax)
	defer cancel()
	c := p.Command(ctx, args...)
	var out, stderr bytes.Buffer
	c.Stdout, c.Stderr = &out, &stderr
	err := c.Run()
	var exit *exec.ExitError
	if (err != nil && !errors.As(err, &exit)) || ctx.Err() != nil {
		t.Fatalf("p2pshare %s: %v\n%s", strings.Join(args, " "), errors.Join(err, ctx.Err()), stderr.String())
	}
	r := Result{Code: c.ProcessState.ExitCode(), Stderr: stderr.String()}
	for line := range bytes.Lines(out.Bytes()) {
		var e Event
		if err := json.Unmarshal(line, &e); err != nil {
			t.Fatalf("p2pshare %s: stdout has a line that is not JSON: %q", strings.Join(args, " "), line)
		}
		r.Events = append(r.Events, e)
	}
	return r
}

// Must runs a command that must succeed, and returns its last event.
func (p *Peer) Must(t testing.TB, args ...string) Event {
	t.Helper()
	r := p.Run(t, args...)
	if r.Code != 0 || len(r.Events) == 0 {
		t.Fatalf("p2pshare %s: exit %d\n%s", strings.Join(args, " "), r.Code, r.Stderr)
	}
	return r.Events[len(r.Events)-1]
}

// AwaitLines repeats a command until it prints matching lines, and returns these.
func (p *Peer) AwaitLines(t *testing.T, match func(Event) bool, args ...string) []Event {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), CommandMax)
	defer cancel()
	for ; ctx.Err() == nil; Pause(ctx, LookEvery) {
		r := p.RunPlain(t, args...)
		if found := slices.DeleteFunc(r.Events, func(e Event) bool { return !match(e) }); len(found) > 0 {
			return found
		}
	}
	t.Fatalf("%v lists nothing that matches", args)
	return nil
}

// Start starts a command with the peer's network flags. It runs until the test ends. The caller should read
// its events.
func (p *Peer) Start(t testing.TB, args ...string) *Process {
	t.Helper()
	return StartProcess(t, p.Command(t.Context(), slices.Concat(args, p.Flags)...))
}

// Serve starts a daemon, a bootstrap peer or add in the foreground, and waits until it is ready.
func (p *Peer) Serve(t testing.TB, args ...string) *Process {
	t.Helper()
	proc := p.Start(t, args...)
	proc.AwaitReady(t)
	return proc
}

// AddFile adds a file whose content depends only on its name.
func (p *Peer) AddFile(t testing.TB, name string) Event {
	t.Helper()
	WriteRandom(t, filepath.Join(p.Dir, name), 300*KiB, name)
	return p.Must(t, "add", name)
}

// StartSend runs p2pshare send, and returns the process and the offer.
func (p *Peer) StartSend(t *testing.T, args ...string) (*Process, Event) {
	t.Helper()
	send := p.Start(t, append([]string{"send"}, args...)...)
	return send, send.Await(t, "an offer", OfKind("offered"))
}

// WrongWords returns a code with the same number and other words.
func WrongWords(code string) string {
	number, words, _ := strings.Cut(code, "-")
	if words == "zoo-zoo-zoo" {
		return number + "-zebra-zoo-zoo"
	}
	return number + "-zoo-zoo-zoo"
}

// LimitUploads changes the upload rate of a running daemon. A test can so observe a slow transfer for as long as it
// needs, and then let it end.
func (p *Peer) LimitUploads(t testing.TB, rate string) {
	t.Helper()
	if r := p.RunPlain(t, "limits", "--max-up", rate); r.Code != 0 {
		t.Fatalf("limits --max-up %s: exit %d\n%s", rate, r.Code, r.Stderr)
	}
}

// CreateHuge creates a file that takes minutes to hash, but no space on the disk.
func (p *Peer) CreateHuge(t *testing.T, name string) *os.File {
	t.Helper()
	f, err := os.Create(filepath.Join(p.Dir, name))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	if err := f.Truncate(1 << 39); err != nil {
		t.Skip("this disk has no sparse files: ", err)
	}
	return f
}
