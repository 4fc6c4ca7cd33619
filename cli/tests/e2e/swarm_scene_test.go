package e2e

import (
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// swarmData is the name of the file or directory that all receivers want.
const swarmData = "data"

// swarmPlan describes the network and the data of a swarm.
type swarmPlan struct {
	topology                         func(nw *lab.Network, receivers int) lab.Topology
	receivers                        int
	sharerMegabits, receiverMegabits int // uplinks; 0: no limit
	bytes                            int64
	split                            fileSplit
}

// fileSplit divides bytes into the sizes of files. A single file is shared without a directory.
type fileSplit func(bytes int64) []int64

func equalFiles(count int) fileSplit {
	return func(bytes int64) []int64 { return slices.Repeat([]int64{bytes / int64(count)}, count) }
}

// mixedFiles puts a quarter of the bytes each into 1, 10, 100 and 1,000 files, in a fixed random order.
func mixedFiles(bytes int64) (sizes []int64) {
	for _, count := range []int{1, 10, 100, 1000} {
		sizes = append(sizes, equalFiles(count)(bytes/4)...)
	}
	rand.New(rand.NewPCG(1, 1)).Shuffle(len(sizes), func(i, j int) { sizes[i], sizes[j] = sizes[j], sizes[i] })
	return sizes
}

// swarm is one sharer, and the devices that download its data at the same time.
type swarm struct {
	t         testing.TB
	bytes     int64
	files     lab.Sums // the data, by paths that begin with swarmData
	sharer    *swarmDevice
	receivers []*swarmDevice
	bootstrap *swarmDevice // nil on a local network
	processes []*lab.Process
}

// swarmDevice is a peer on a machine of its own.
type swarmDevice struct {
	*lab.Peer
	machine lab.Machine
	daemon  *lab.Process // nil if it has none
	command *lab.Process // its download, or libtorrent; nil if it has none
	arrived int64        // bytes that the command has reported
	isDone  bool         // the command has reported its success
}

// newSwarm creates the network and the sharer's data. It starts only the bootstrap peer.
func newSwarm(t testing.TB, plan swarmPlan) *swarm {
	t.Helper()
	s := &swarm{t: t, bytes: plan.bytes}
	topology := plan.topology(lab.NewNetwork(t), plan.receivers)
	if topology.Bootstrap != nil {
		s.bootstrap = s.newDevice(*topology.Bootstrap, 0)
		s.bootstrap.daemon = s.start(s.bootstrap, "bootstrap", "--no-lan")
		s.bootstrap.daemon.AwaitReady(t)
	}
	s.sharer = s.newDevice(topology.Sharer, plan.sharerMegabits)
	for _, machine := range topology.Receivers {
		s.receivers = append(s.receivers, s.newDevice(machine, plan.receiverMegabits))
	}
	s.writeData(plan.split(plan.bytes))
	return s
}

func (s *swarm) newDevice(machine lab.Machine, megabits int) *swarmDevice {
	d := &swarmDevice{Peer: lab.NewPeer(s.t), machine: machine}
	d.Netns = machine.Netns
	if s.bootstrap != nil {
		d.Env = []string{"P2PSHARE_BOOTSTRAP=" + s.bootstrap.daemon.Addr(s.t)}
	}
	if megabits > 0 {
		machine.LimitUplink(megabits)
	}
	return d
}

func (s *swarm) writeData(sizes []int64) {
	for i, size := range sizes {
		name := swarmData
		if len(sizes) > 1 {
			name = fmt.Sprintf("%s/%04d", swarmData, i)
		}
		lab.WriteRandom(s.t, filepath.Join(s.sharer.Dir, name), size, name)
	}
	s.files = lab.ReadSums(s.t, s.sharer.Dir)
}

func (s *swarm) listDevices() []*swarmDevice { return append([]*swarmDevice{s.sharer}, s.receivers...) }

func (s *swarm) start(d *swarmDevice, args ...string) *lab.Process {
	p := d.Start(s.t, args...)
	s.processes = append(s.processes, p)
	return p
}

func (s *swarm) startDaemons(devices ...*swarmDevice) {
	for _, d := range devices {
		d.daemon = s.start(d, "daemon", "--capacity", "1G")
	}
	for _, d := range devices {
		d.daemon.AwaitReady(s.t)
	}
}

func (s *swarm) killProcesses() {
	for _, p := range s.processes {
		p.Cmd.Process.Kill() // it may have ended already
	}
}

// swarmResult describes a transfer up to the moment at which the last receiver has finished.
type swarmResult struct {
	took                         time.Duration
	copies                       float64 // bytes of the sharer's packets, divided by the size of the data
	sharerMemory, receiverMemory int64   // the largest peaks in bytes
}

// measure runs a transfer, ends all processes, and checks the copies.
func (s *swarm) measure(transfer swarmTransfer) (r swarmResult) {
	s.t.Helper()
	before := s.sharer.machine.CountSent()
	began := time.Now()
	transfer.run()
	r.took = time.Since(began)
	r.copies = float64(s.sharer.machine.CountSent()-before) / float64(s.bytes)
	r.sharerMemory = s.sharer.readMemoryPeak()
	for _, d := range s.receivers {
		r.receiverMemory = max(r.receiverMemory, d.readMemoryPeak())
	}
	s.killProcesses()
	for _, d := range s.receivers {
		transfer.checkCopy(d)
	}
	return r
}

func (d *swarmDevice) readMemoryPeak() int64 {
	if d.daemon != nil {
		return peakOf(d.daemon.Cmd.Process.Pid)
	}
	return peakOf(d.command.Cmd.Process.Pid)
}

// await waits for a condition. Meanwhile it reads the events of all receivers, because unread ones would be dropped.
func (s *swarm) await(what string, isReached func() bool) {
	s.t.Helper()
	const bytesPerSecondMin = 4e6 // of a sharer that sends all copies of a benchmark itself
	allBytes := s.bytes * int64(len(s.receivers))
	deadline := time.Now().Add(lab.CommandMax + time.Duration(allBytes/bytesPerSecondMin)*time.Second)
	for !isReached() {
		if time.Now().After(deadline) {
			s.t.Fatalf("waited in vain for %s", what)
		}
		lab.Pause(s.t.Context(), 10*time.Millisecond)
		for _, d := range s.receivers {
			d.readEvents(s.t)
		}
	}
}

// readEvents reads what the device's command has reported so far, and ends the test if the command has failed.
func (d *swarmDevice) readEvents(t testing.TB) {
	for d.command != nil && !d.isDone {
		select {
		case e, isRunning := <-d.command.Events:
			if !isRunning || e.Text("event") == "error" {
				t.Fatalf("the download in %s has failed after %d bytes: %v\n%s", d.Netns, d.arrived, e, d.command.Stderr)
			}
			if e.Text("phase") == "fetching" {
				d.arrived = e.Number("done")
			}
			d.isDone = e.Text("event") == "done"
		default:
			return
		}
	}
}

func (s *swarm) awaitDownloads() {
	for _, d := range s.receivers {
		s.await("the download in "+d.Netns, func() bool { return d.isDone })
	}
}

// countMissing returns how many files of the data are in none of the directories, under any name.
func (s *swarm) countMissing(dirs ...string) (missing int) {
	found := map[[sha256.Size]byte]bool{}
	for _, dir := range dirs {
		for _, sum := range lab.ReadSums(s.t, dir) {
			found[sum] = true
		}
	}
	for _, sum := range s.files {
		if !found[sum] {
			missing++
		}
	}
	return missing
}
