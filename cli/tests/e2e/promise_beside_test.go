package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// runningCommand is a command that runs a peer if no daemon does.
type runningCommand struct {
	name   string
	shares bool // the command serves the recorded shares
	// start starts the command for Ann, about a file or directory of the given name, and waits until it is at work. The
	// result check fails the test unless the work is done, or goes on.
	start func(d *desk, name string) (proc *lab.Process, check func())
}

var runningCommands = []runningCommand{
	{"get", false, startGet}, // the first, because only its peer is replaced by that of the others
	{"add", true, startAdd},
	{"ui", true, startUI},
	{"send", false, startSend},
	{"receive", false, startReceive},
	{"serve-link", false, startServeLink},
	{"follow", false, startFollow},
	{"sync", false, startSync},
}

// needsRealMachine reports whether a command needs real sockets, or the events of a real disk.
func (c runningCommand) needsRealMachine() bool {
	return c.name == "ui" || c.name == "serve-link" || c.name == "sync"
}

// TestCommandsBesideEachOther tests promise 8 for each pair of commands: each does beside the other what it does alone,
// whichever ends first. It also tests promise 3: only add and ui serve what was added earlier. Pairs that can run on simulated
// machines are in cli/tests/household.
func TestCommandsBesideEachOther(t *testing.T) {
	t.Parallel()
	for i, first := range runningCommands {
		for j, second := range runningCommands {
			isSimulated := !first.needsRealMachine() && !second.needsRealMachine()
			if isSimulated || (!testset.Soak() && !isUsualOrder(i, j)) {
				continue
			}
			for _, ends := range []string{"first", "second"} {
				t.Run(fmt.Sprintf("%s, %s, the %s ends", first.name, second.name, ends), func(t *testing.T) {
					t.Parallel()
					d := newDesk(t)
					ended, check1 := first.start(d, "one")
					other, check := second.start(d, "two")
					remains := second
					if ends == "second" {
						ended, other = other, ended
						check = check1
						remains = first
					}
					d.interrupt(ended)
					d.awaitPayslip(remains.shares)
					check()
					if t.Failed() {
						t.Logf("the command that remains has logged:\n%s", other.Stderr)
					}
				})
			}
		}
	}
}

// isUsualOrder selects one order in which each pair of runningCommands starts, so that each command is sometimes the first
// and sometimes the second. TESTS=soak also runs the other order.
func isUsualOrder(first, second int) bool {
	return first == 0 || first == second || (second != 0 && (first < second) == ((first+second)%2 == 1))
}

// TestDaemonContinuesCommands tests promise 8 for a daemon that starts during a command.
func TestDaemonContinuesCommands(t *testing.T) {
	t.Parallel()
	for _, c := range runningCommands {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			d := newDesk(t)
			proc, check := c.start(d, "one")
			daemon := d.ann.Start(t, "daemon")
			if c.name == "serve-link" { // a link can't move to another process
				daemon.Await(t, "the note that it waits", lab.HasMessage("starts when process"))
				check()
				d.interrupt(proc)
				check = func() {}
			}
			daemon.Await(t, "the name of the earlier share", lab.HasMessage("also shares what was added earlier: ", "payslip"))
			d.awaitPayslip(true)
			check()
		})
	}
}

// desk is one machine without a network. Ann runs commands there without a daemon, and has added a payslip earlier. Bob has
// a daemon.
type desk struct {
	*lab.Network
	t        *testing.T
	ann, bob *lab.Peer
	bobID    string
}

func newDesk(t *testing.T) *desk {
	d := &desk{Network: lab.NewNetwork(t), t: t}
	ns := d.Host("desk")
	d.ann, d.bob = lab.NewPeer(t), lab.NewPeer(t)
	d.ann.Netns = ns
	d.bob.Netns = ns
	daemon := d.bob.Start(t, "daemon")
	d.ann.Must(t, "add", "--exit", d.write(d.ann, "payslip"))
	daemon.AwaitReady(t)
	d.bobID = daemon.ID()
	return d
}

// write writes a small file into a peer's working directory, and returns its name.
func (d *desk) write(p *lab.Peer, name string) string {
	path := filepath.Join(p.Dir, name)
	lab.NoError(d.t, os.MkdirAll(filepath.Dir(path), 0o755))
	lab.NoError(d.t, os.WriteFile(path, []byte(name), 0o644))
	return name
}

// interrupt presses Ctrl-C once, and waits until the command has ended, or only runs the peer for the other one.
func (d *desk) interrupt(p *lab.Process) {
	lab.NoError(d.t, p.Cmd.Process.Signal(os.Interrupt))
	for deadline := time.After(lab.CommandMax); ; {
		select {
		case e, open := <-p.Events:
			if !open || lab.HasMessage("for another command")(e) {
				return
			}
		case <-deadline:
			d.t.Fatalf("%v does not end after Ctrl-C", p.Cmd.Args)
		}
	}
}

// awaitPayslip waits until Ann's peer runs, and Bob sees the payslip in its list, or does not.
func (d *desk) awaitPayslip(listed bool) {
	d.await(fmt.Sprintf("Ann's peer to run with payslip listed = %v", listed), func() bool {
		if running, _ := d.ann.Must(d.t, "status")["running"].(bool); !running {
			return false
		}
		r := d.bob.Run(d.t, "find", "payslip")
		return listed == strings.Contains(fmt.Sprint(r.Events), "name:payslip")
	})
}

func (d *desk) await(what string, done func() bool) {
	d.t.Helper()
	for deadline := time.Now().Add(lab.CommandMax); !done(); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(deadline) {
			d.t.Fatalf("waited in vain for %s", what)
		}
	}
}

func (d *desk) awaitFile(p *lab.Peer, name string) {
	d.t.Helper()
	d.await(name, func() bool { return lab.Exists(filepath.Join(p.Dir, name)) })
}

func startAdd(d *desk, name string) (*lab.Process, func()) {
	return d.ann.Serve(d.t, "add", d.write(d.ann, name)), func() { d.bob.Must(d.t, "get", name) }
}

func startUI(d *desk, _ string) (*lab.Process, func()) {
	proc := d.ann.Serve(d.t, "ui", "--no-browser")
	return proc, func() { d.checkPage(proc.Ready.Text("api")) }
}

// checkPage fails the test unless a web server answers with a page.
func (d *desk) checkPage(url string) {
	page, _ := lab.CommandIn(d.t.Context(), d.ann.Netns, "curl", "-s", "-H", "Accept: text/html", "--noproxy", "*", url).Output() // an error leaves the page empty
	if !strings.Contains(string(page), "<html") {
		d.t.Errorf("%s answers %q, want a page", url, page)
	}
}

func startSend(d *desk, name string) (*lab.Process, func()) {
	proc, offered := d.ann.StartSend(d.t, d.write(d.ann, name))
	return proc, func() {
		d.bob.Must(d.t, "get", offered.Text("code"))
		proc.Await(d.t, "sent", lab.OfKind("sent"))
	}
}

func startReceive(d *desk, name string) (*lab.Process, func()) {
	proc := d.ann.Start(d.t, "receive", "--yes")
	proc.Await(d.t, "the note that it waits", lab.HasMessage("waiting for what is sent"))
	return proc, func() {
		d.bob.Must(d.t, "send", "--to", d.ann.Must(d.t, "id").Text("peer_id"), d.write(d.bob, name))
		d.awaitFile(d.ann, name)
	}
}

func startServeLink(d *desk, name string) (*lab.Process, func()) {
	proc := d.ann.Start(d.t, "serve-link", "--address", "127.0.0.1", "./"+d.write(d.ann, name))
	url := proc.Await(d.t, "the link", lab.OfKind("serving")).Text("url")
	return proc, func() { d.checkPage(url) }
}

// startGet starts a download that takes minutes, until the check removes the limit.
func startGet(d *desk, name string) (*lab.Process, func()) {
	lab.WriteRandom(d.t, filepath.Join(d.bob.Dir, name), 8<<20, name)
	d.bob.Must(d.t, "add", name)
	d.bob.Must(d.t, "limits", "--max-up", "64K")
	proc := d.ann.Start(d.t, "get", name)
	proc.Await(d.t, "the download", func(e lab.Event) bool { return e.Text("phase") == "fetching" })
	return proc, func() {
		d.bob.Must(d.t, "limits", "--max-up", "0")
		proc.Await(d.t, "done", lab.OfKind("done"))
		lab.CheckSame(d.t, filepath.Join(d.bob.Dir, name), filepath.Join(d.ann.Dir, name))
	}
}

func startFollow(d *desk, name string) (*lab.Process, func()) {
	d.write(d.bob, name+"/old")
	d.bob.Must(d.t, "add", name)
	proc := d.ann.Start(d.t, "follow", d.bobID+"/"+name, name)
	proc.Await(d.t, "the note that it stays", lab.HasMessage("until Ctrl-C"))
	return proc, func() {
		d.write(d.bob, name+"/new")
		d.bob.Must(d.t, "add", name)
		d.awaitFile(d.ann, name+"/new")
	}
}

func startSync(d *desk, name string) (*lab.Process, func()) {
	d.write(d.ann, name+"/file")
	proc := d.ann.Start(d.t, "sync", name)
	code := proc.Await(d.t, "the code", func(e lab.Event) bool { return e.Text("code") != "" }).Text("code")
	proc.Await(d.t, "the note that it stays", lab.HasMessage("until Ctrl-C"))
	return proc, func() {
		d.bob.Must(d.t, "sync", code, name)
		d.awaitFile(d.bob, name+"/file")
	}
}
