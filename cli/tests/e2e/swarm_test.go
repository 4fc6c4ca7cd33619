package e2e

import (
	"fmt"
	"os"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// Four receivers that don't help each other need a little more than four copies. These limits leave room for a busy machine.
const (
	helpedCopiesMax   = 2
	unhelpedCopiesMax = 5
)

// planSmallSwarm returns four receivers whose sharer is so slow that it is the bottleneck even on a busy machine.
func planSmallSwarm(topology func(*lab.Network, int) lab.Topology, files int) swarmPlan {
	return swarmPlan{topology: topology, receivers: 4, sharerMegabits: 10, bytes: 10e6, split: equalFiles(files)}
}

func newSmallClass(t *testing.T) *swarm {
	return newSwarm(t, planSmallSwarm((*lab.Network).Classroom, 50))
}

// checkTransfer runs a transfer, and checks that all copies are whole and that the sharer has sent at most copiesMax.
func (s *swarm) checkTransfer(transfer swarmTransfer, copiesMax float64) swarmResult {
	s.t.Helper()
	r := s.measure(transfer)
	s.t.Logf("%.2f copies in %.1f s", r.copies, r.took.Seconds())
	if r.copies > copiesMax {
		s.t.Errorf("the sharer has sent %.2f copies, want at most %v", r.copies, copiesMax)
	}
	return r
}

// prepareDisturbedGet is like prepareGet, but calls disturb when the first receiver has a third of the data.
func (s *swarm) prepareDisturbedGet(disturb func()) swarmTransfer {
	transfer := s.prepareGet()
	transfer.run = func() {
		for _, d := range s.receivers {
			s.startServingGet(d)
		}
		first := s.receivers[0]
		s.await("a third of the data", func() bool { return first.isDone || first.arrived >= s.bytes/3 })
		disturb()
		s.awaitDownloads()
	}
	return transfer
}

func TestSwarmInAnOfficeSparesTheSharer(t *testing.T) {
	t.Parallel()
	for name, prepare := range map[string]swarmWay{
		"get":    (*swarm).prepareGetWithDaemons,
		"follow": (*swarm).prepareFollow,
		"pin":    (*swarm).preparePin,
		"sync":   (*swarm).prepareSync,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSwarm(t, planSmallSwarm((*lab.Network).Office, 50))
			s.checkTransfer(prepare(s), helpedCopiesMax)
		})
	}
}

// These receivers know only the sharer's address, and each one exits as soon as it has the file.
func TestSwarmOfPlainGetsSparesTheSharer(t *testing.T) {
	t.Parallel()
	s := newSwarm(t, planSmallSwarm((*lab.Network).Classroom, 1))
	s.addData()
	for _, d := range s.receivers {
		d.Flags = []string{"--no-lan", "--peer", s.sharer.daemon.Addr(t)}
	}
	s.checkTransfer(s.downloadWith(s.startGet), helpedCopiesMax+1)
}

func TestSwarmOfHomesSparesTheSharerAndTheRelay(t *testing.T) {
	t.Parallel()
	const meetingBytesMax = lab.MiB // handshakes, the DHT and hole punching
	s := newSwarm(t, planSmallSwarm((*lab.Network).SeparateHomes, 1))
	s.checkTransfer(s.prepareGet(), helpedCopiesMax+1) // the sharer is the only source until the holes are punched
	sent := s.bootstrap.machine.CountSent()
	t.Logf("the relay has sent %d bytes", sent)
	if sent > meetingBytesMax {
		t.Errorf("the relay has sent %d bytes, want at most %d", sent, meetingBytesMax)
	}
}

func TestSwarmOfHomesNeedsNoDaemons(t *testing.T) {
	t.Parallel()
	s := newSwarm(t, planSmallSwarm((*lab.Network).SeparateHomes, 1))
	s.addData()
	s.checkTransfer(s.downloadWith(s.startGet), helpedCopiesMax+1)
}

func TestSwarmSurvivesALostReceiver(t *testing.T) {
	t.Parallel()
	for name, signal := range map[string]os.Signal{"killed": os.Kill, "frozen": lab.SigHalt} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSmallClass(t)
			defer s.killProcesses() // a frozen process ignores other signals
			loseFirst := func() {
				lab.NoError(t, s.receivers[0].command.Cmd.Process.Signal(signal))
				s.receivers = s.receivers[1:]
			}
			s.checkTransfer(s.prepareDisturbedGet(loseFirst), helpedCopiesMax)
		})
	}
}

func TestSwarmSurvivesASlowReceiver(t *testing.T) {
	t.Parallel()
	s := newSmallClass(t)
	s.receivers[0].machine.LimitUplink(1)
	s.checkTransfer(s.prepareGet(), helpedCopiesMax)
}

func TestSwarmHelpsALateReceiver(t *testing.T) {
	t.Parallel()
	s := newSmallClass(t)
	late := s.receivers[0]
	s.receivers = s.receivers[1:]
	join := func() {
		s.receivers = append(s.receivers, late)
		s.startServingGet(late)
	}
	s.checkTransfer(s.prepareDisturbedGet(join), helpedCopiesMax)
}

func TestSwarmWorksWithEarlierVersions(t *testing.T) {
	t.Parallel()
	earlier := os.Getenv(lab.EarlierVariable)
	if earlier == "" {
		t.Skipf("needs the path of an earlier release in %s", lab.EarlierVariable)
	}
	t.Run("receiver", func(t *testing.T) {
		t.Parallel()
		s := newSmallClass(t)
		s.receivers[0].Binary = earlier
		s.checkTransfer(s.prepareGet(), helpedCopiesMax+1)
	})
	t.Run("sharer", func(t *testing.T) {
		t.Parallel()
		s := newSmallClass(t)
		s.sharer.Binary = earlier
		s.sharer.machine.LimitUplink(40) // it may have to send all copies
		s.checkTransfer(s.prepareGet(), unhelpedCopiesMax)
	})
}

// The sharer leaves as soon as each file is on the disk of some receiver. Until then, slow uplinks keep the receivers incomplete.
func TestSwarmFinishesWithoutTheSharer(t *testing.T) {
	t.Parallel()
	s := newSmallClass(t)
	var dirs []string
	for _, d := range s.receivers {
		d.machine.LimitUplink(3)
		dirs = append(dirs, d.Dir)
	}
	leave := func() {
		s.await("a copy of each file", func() bool {
			lab.Pause(t.Context(), 3*lab.LookEvery) // each look reads all files
			return s.countMissing(dirs...) == 0
		})
		s.sharer.daemon.End(t, os.Kill)
		for _, d := range s.receivers {
			t.Logf("%s lacks %d files", d.Netns, s.countMissing(d.Dir))
			d.machine.LimitUplink(100)
		}
	}
	s.checkTransfer(s.prepareDisturbedGet(leave), unhelpedCopiesMax) // on a busy machine, the sharer leaves late
}

func TestSwarmResumesWhenTheSharerReturns(t *testing.T) {
	t.Parallel()
	s := newSmallClass(t)
	restart := func() {
		s.sharer.daemon.End(t, os.Kill)
		s.startDaemons(s.sharer)
	}
	s.checkTransfer(s.prepareDisturbedGet(restart), helpedCopiesMax)
}

// Without its limit, the holder would send about three quarters of a copy. A busy machine only raises the allowed bytes.
func TestSwarmKeepsTheUploadLimitOfAHolder(t *testing.T) {
	t.Parallel()
	const bytesPerSecond = 100 * lab.KiB
	const otherBytesMax = 1.5 * lab.MiB // the first burst, headers, requests and acknowledgements
	s := newSmallClass(t)
	transfer := s.prepareGetWithDaemons()
	holder := s.receivers[0]
	holder.LimitUploads(t, fmt.Sprint(bytesPerSecond))
	r := s.checkTransfer(transfer, helpedCopiesMax)
	allowed := int64(bytesPerSecond*r.took.Seconds() + otherBytesMax)
	if sent := holder.machine.CountSent(); sent > allowed {
		t.Errorf("the holder has sent %d bytes in %v, want at most %d", sent, r.took, allowed)
	}
}
