package e2e

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// startAdd lets the sharer run add without a daemon, so that its events are the sharer's screen.
func (s *swarm) startAdd() {
	s.sharer.daemon = s.start(s.sharer, "add", swarmData)
	s.sharer.daemon.AwaitReady(s.t)
}

func (s *swarm) awaitCrowd(what string, matches func(lab.Event) bool) lab.Event {
	s.t.Helper()
	return s.sharer.daemon.Await(s.t, what, func(e lab.Event) bool { return e.Text("event") == "crowd" && matches(e) })
}

// awaitLeave returns when the sharer's screen shows that she is not needed: it advises her to leave, or all downloads have ended.
func (s *swarm) awaitLeave() (isAdvised bool) {
	s.t.Helper()
	crowd := s.awaitCrowd("the advice to leave", func(e lab.Event) bool {
		isDecided := e["can_leave"] == true || e.Number("downloading") == 0
		return isDecided && e.Number("devices") == int64(len(s.receivers))
	})
	return crowd["can_leave"] == true
}

func (s *swarm) checkExits(t *testing.T, devices ...*swarmDevice) {
	t.Helper()
	for _, d := range devices {
		if code, _ := d.command.AwaitExit(t, lab.CommandMax); code != 0 {
			t.Errorf("the get in %s has exit code %d:\n%s", d.Netns, code, d.command.Stderr)
		}
		s.compareAt(swarmData)(d)
	}
}

const stayingNote = "staying for up to"

// On the real clock, the downloads may end before the advice. The household checks in virtual time that the advice comes first.
func TestSwarmFinishesIfTheSharerLeavesWhenHerScreenAllowsIt(t *testing.T) {
	t.Parallel()
	for seed := range uint64(testset.Count(1, 3, 30)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			random := rand.New(rand.NewPCG(seed, 0))
			plan := swarmPlan{topology: (*lab.Network).Classroom, sharerMegabits: 6, bytes: 3e6}
			plan.receivers = []int{3, 12, 4, 6, 2}[seed%5]
			plan.split = equalFiles([]int{100, 1, 5, 300}[random.IntN(4)])
			s := newSwarm(t, plan)
			defer s.killProcesses() // a frozen process ignores other signals

			s.startAdd()
			for _, d := range s.receivers {
				d.machine.LimitUplink(1 + random.IntN(3))
			}
			for _, d := range s.receivers {
				s.startGet(d)
			}

			s.awaitLeave()
			leave := []os.Signal{os.Kill, os.Interrupt, lab.SigHalt}[seed%3] // the last one is a closed lid
			lab.NoError(t, s.sharer.daemon.Cmd.Process.Signal(leave))

			s.awaitDownloads()
			s.checkExits(t, s.receivers...)
		})
	}
}

// startFastAndSlow returns a swarm of two. The slow device has begun a download that takes minutes.
func startFastAndSlow(t *testing.T) (s *swarm, fast, slow *swarmDevice) {
	s = newSwarm(t, swarmPlan{topology: (*lab.Network).Classroom, receivers: 2, sharerMegabits: 8, bytes: 4e6, split: equalFiles(100)})
	fast = s.receivers[0]
	slow = s.receivers[1]
	s.startAdd()

	slow.command = s.start(slow, "get", swarmData, "--max-down", "20KB")
	s.awaitCrowd("the slow device", func(lab.Event) bool { return true })
	return s, fast, slow
}

func TestSwarmDoesNotHoldAFinishedGetWhileTheSharerIsThere(t *testing.T) {
	t.Parallel()
	s, fast, _ := startFastAndSlow(t)
	s.startGet(fast)

	s.checkExits(t, fast)
	if strings.Contains(fast.command.Stderr.String(), stayingNote) {
		t.Errorf("the get has stayed:\n%s", fast.command.Stderr)
	}

	crowd := s.awaitCrowd("one whole copy", func(e lab.Event) bool { return e.Number("have") == 1 })
	if crowd["can_leave"] != false || crowd.Number("downloading") != 1 {
		t.Errorf("after the only whole copy has gone, the crowd is %v", crowd)
	}
}

// The fast device will stay for a minute, in which its uplink carries less than 2 MB.
func TestSwarmNeedsTheSharerIfTheOnlyHolderIsTooSlow(t *testing.T) {
	t.Parallel()
	const size = 6e6
	s := newSwarm(t, swarmPlan{topology: (*lab.Network).Classroom, receivers: 2, sharerMegabits: 8, bytes: size, split: equalFiles(1)})
	fast := s.receivers[0]
	slow := s.receivers[1]
	s.startAdd()
	fast.command = s.start(fast, "get", swarmData, "--max-up", "30KB", "--max-down", "700KB")
	slow.command = s.start(slow, "get", swarmData, "--max-down", "300KB", "--max-up", "100KB")

	s.awaitCrowd("one whole copy", func(e lab.Event) bool {
		if e["can_leave"] == true && size-e.Number("slowest") > 2e6 {
			t.Errorf("the sharer is told that she can leave: %v", e)
		}
		return e.Number("have") >= 1
	})
}

func TestSwarmWithAWholeCopyAtADaemonNeedsNobodyElse(t *testing.T) {
	t.Parallel()
	s := newSwarm(t, swarmPlan{topology: (*lab.Network).Classroom, receivers: 3, bytes: 4e6, split: equalFiles(1)})
	slow := s.receivers[0]
	seeder := s.receivers[1]
	late := s.receivers[2]
	s.startAdd()
	s.startDaemons(seeder)

	slow.command = s.start(slow, "get", swarmData, "--max-down", "20KB")
	s.awaitCrowd("the slow device", func(lab.Event) bool { return true })
	seeder.Must(t, "get", swarmData, "--max-down", "2MB")
	late.command = s.start(late, "get", swarmData, "--max-down", "1MB")
	if !s.awaitLeave() {
		t.Fatal("the sharer was not told that she can leave")
	}
	s.sharer.daemon.End(t, os.Kill)

	s.checkExits(t, late)
	if strings.Contains(late.command.Stderr.String(), stayingNote) {
		t.Errorf("the get has stayed:\n%s", late.command.Stderr)
	}
}

func TestSwarmReportsAreTheOutcomesOfUploads(t *testing.T) {
	t.Parallel()
	s, fast, slow := startFastAndSlow(t)
	fast.command = s.start(fast, "get", swarmData, "--no-serve")
	s.checkExits(t, fast)
	slow.command.End(t, os.Interrupt)
	s.awaitCrowd("the end", func(e lab.Event) bool { return e.Number("devices") == 2 && e.Number("downloading") == 0 })

	s.checkOutcomes("done", "partial")

	transfers := s.sharer.Command(t.Context(), "transfers")
	transfers.Args = slices.DeleteFunc(transfers.Args, func(arg string) bool { return arg == "--json" })
	if out, err := transfers.Output(); err != nil || !strings.Contains(string(out), swarmData+": 1 of 2 has it\n") {
		t.Errorf("transfers prints, with error %v:\n%s", err, out)
	}
}

// checkOutcomes compares the rows of the sharer's activity list with these sorted outcomes.
func (s *swarm) checkOutcomes(want ...string) {
	s.t.Helper()
	var outcomes []string
	for _, row := range s.sharer.Run(s.t, "transfers", "--history").Events {
		outcomes = append(outcomes, row.Text("outcome"))
	}
	if slices.Sort(outcomes); !slices.Equal(outcomes, want) {
		s.t.Errorf("the outcomes are %q, want %q", outcomes, want)
	}
}

func TestSwarmCountsAPatternThatMatchesAllFiles(t *testing.T) {
	t.Parallel()
	s := newSwarm(t, swarmPlan{topology: (*lab.Network).Classroom, receivers: 2, bytes: 1e5, split: equalFiles(20)})
	s.startAdd()
	s.receivers[0].Must(t, "get", swarmData, "--include", "0*")
	s.receivers[1].Must(t, "get", swarmData, "--include", "000*")

	s.awaitCrowd("the end", func(e lab.Event) bool { return e.Number("devices") == 2 && e.Number("downloading") == 0 })
	s.checkOutcomes("done", "partial")
}

func TestSwarmWhoseDevicesAreApartNeedsTheSharer(t *testing.T) {
	t.Parallel()
	s := newSwarm(t, swarmPlan{topology: (*lab.Network).GuestNetwork, receivers: 3, sharerMegabits: 10, bytes: 3e6, split: equalFiles(50)})
	s.startAdd()
	for _, d := range s.receivers {
		s.startGet(d)
	}

	s.awaitCrowd("three whole copies", func(e lab.Event) bool {
		if e["can_leave"] == true {
			t.Errorf("the sharer is told that she can leave: %v", e)
		}
		return e.Number("have") == 3
	})
}

// Half of each chunk group is new. Six devices that each got their ranges from the sharer would cost three copies.
func TestSwarmOfUpdatesSparesTheSharer(t *testing.T) {
	t.Parallel()
	const groupSize = 256 * lab.KiB
	s := newSwarm(t, swarmPlan{topology: (*lab.Network).Classroom, receivers: 6, sharerMegabits: 10, bytes: 40 * groupSize, split: equalFiles(1)})
	old, err := os.ReadFile(filepath.Join(s.sharer.Dir, swarmData))
	lab.NoError(t, err)
	for at := 0; at < len(old); at += groupSize {
		slices.Reverse(old[at : at+groupSize/2])
	}
	for _, d := range s.receivers {
		lab.NoError(t, os.WriteFile(filepath.Join(d.Dir, swarmData), old, 0o644))
	}

	s.addData()
	update := func(d *swarmDevice) { d.command = s.start(d, "get", swarmData, "--force") }
	s.checkTransfer(s.downloadWith(update), helpedCopiesMax)
}
