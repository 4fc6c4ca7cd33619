package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

func writeProject(x *trial, root string) { writeSmallFiles(x, root, x.scaled(15_000, 150)) }

func writeHundredThousand(x *trial, root string) { writeTinyFiles(x, root, x.scaled(100_000, 300)) }

// rowUpdate measures the second time: a folder that the receiver has already, and one file out of it. The sharer has a daemon, and
// everything is found by name on a local network.
func rowUpdate(write func(x *trial, root string), hasDaemon bool) func(*trial) {
	return func(x *trial) {
		x.needs("rsync", "sync")
		u := startUpdates(x, write, hasDaemon)
		u.get()
		u.mirror()
		lab.CheckSameTree(x, u.root, filepath.Join(u.bob.Dir, "tree"))
		firstPeak := u.peak
		u.peak = 0

		x.runRounds(u.runRound)

		u.compare("get, nothing has changed", "rsync -a, nothing has changed", 0.8)
		u.compare("get after one edit", "rsync -a after one edit", 1.3)
		u.compare("add after one edit", "rsync -a after one edit", 1)
		u.compare("one file out of the folder", "a file that is shared by itself", 2)
		x.note("the receiver's memory", "%d MiB for the first get, %d MiB for an update", firstPeak/lab.MiB, u.peak/lab.MiB)
		x.atMost("memory of an update by that of the first get", float64(u.peak)/float64(firstPeak), 1, "×")
	}
}

// updates is the state of rowUpdate.
type updates struct {
	*trial
	hasDaemon bool // the receivers have one

	root   string // the shared folder
	module string // the same, for rsync
	ann    *lab.Peer
	bob    *lab.Peer    // has a copy
	daemon *lab.Process // of bob; nil: none
	guests string       // the namespace of the receivers of single files

	took map[string]values
	peak int64 // of bob's memory. That of a daemon includes its earlier commands
}

func startUpdates(x *trial, write func(x *trial, root string), hasDaemon bool) *updates {
	hosts := lab.NewNetwork(x).LAN(3)
	u := &updates{trial: x, hasDaemon: hasDaemon, guests: hosts[2], took: map[string]values{}}
	u.ann = lab.NewPeer(x)
	u.ann.Netns = hosts[0]

	u.root = filepath.Join(u.ann.Dir, "tree")
	write(x, u.root)
	u.edit(0)
	u.module = lab.StartRsync(x, hosts[0], "10.77.0.1", u.root)

	u.ann.Serve(x, "daemon")
	lab.WriteRandom(x, filepath.Join(u.ann.Dir, "lone.txt"), 10, "lone")
	u.ann.Must(x, "add", "lone.txt")
	u.settle()
	x.run(u.ann, "add", u.root)

	u.bob, u.daemon = u.startReceiver(hosts[1])
	return u
}

func (u *updates) startReceiver(host string) (p *lab.Peer, daemon *lab.Process) {
	p = lab.NewPeer(u)
	p.Netns = host
	if u.hasDaemon {
		daemon = p.Serve(u, "daemon")
		u.settle()
	}
	return p, daemon
}

func (u *updates) runRound(round int) {
	u.settle()
	u.measure("get, nothing has changed", u.get)
	u.measure("rsync -a, nothing has changed", u.mirror)

	edited := u.edit(round + 1)
	u.settle()
	u.measure("add after one edit", func() time.Duration { return u.run(u.ann, "add", u.root).took })
	u.measure("get after one edit", u.get)
	u.measure("rsync -a after one edit", u.mirror)
	lab.CheckSameFile(u, edited, filepath.Join(u.bob.Dir, "tree", "edited.txt"))

	u.measure("one file out of the folder", func() time.Duration { return u.getOneFile("tree/edited.txt") })
	u.measure("a file that is shared by itself", func() time.Duration { return u.getOneFile("lone.txt") })
}

// settle waits until new files are too old to be read again, and until a new daemon knows its neighbors.
func (u *updates) settle() {
	if u.full {
		lab.Pause(u.Context(), 3*time.Second)
	}
}

func (u *updates) measure(what string, run func() time.Duration) {
	u.prepareWrite(0)
	u.took[what] = append(u.took[what], run().Seconds())
}

func (u *updates) compare(ours, other string, limit float64) {
	u.Helper()
	u.note(ours, "%s", u.took[ours].seconds(0))
	u.note(other, "%s", u.took[other].seconds(0))
	u.atMost(ours+", by that", u.took[ours].median()/u.took[other].median(), limit, "×")
}

// edit writes a version of the one file that changes, and returns its path. Its size changes too, so that rsync notices it.
func (u *updates) edit(version int) string {
	path := filepath.Join(u.root, "edited.txt")
	lab.NoError(u, os.WriteFile(path, []byte(strings.Repeat(fmt.Sprintln(version), version+1)), 0o644))
	return path
}

func (u *updates) get() time.Duration {
	r := u.run(u.bob, "get", "tree")
	u.peak = max(u.peak, r.memory)
	if u.daemon != nil {
		u.peak = max(u.peak, u.daemon.MemoryPeak(u))
	}
	return r.took
}

func (u *updates) mirror() time.Duration {
	return u.tool("ip", "netns", "exec", u.bob.Netns, "rsync", "-a", u.module, filepath.Join(u.bob.Dir, "theirs"))
}

// getOneFile downloads a file to a new receiver, which knows neither the name nor the folder.
func (u *updates) getOneFile(what string) time.Duration {
	guest, daemon := u.startReceiver(u.guests)
	took := u.run(guest, "get", what).took
	if daemon != nil {
		daemon.End(u, syscall.SIGTERM)
	}

	lab.CheckSameFile(u, filepath.Join(u.ann.Dir, what), filepath.Join(guest.Dir, filepath.Base(what)))
	return took
}
