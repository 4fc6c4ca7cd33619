package e2e

import (
	"flag"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

var noLibtorrent = flag.Bool("no-libtorrent", false, "of the rows swarm-…: measure only p2pshare")

// swarmSettling is the time in which new daemons learn their outside addresses, and members find each other.
const swarmSettling = 5 * time.Second

// swarmRow measures how long many devices need for the same data, and how many copies the sharer sends.
type swarmRow struct {
	plan             swarmPlan
	way              swarmWay
	copiesMax        float64 // 0: no goal
	besideLibtorrent bool
}

// planClass returns twelve receivers on a local network, whose uplinks equal the sharer's.
func planClass(split fileSplit) swarmPlan {
	return swarmPlan{topology: (*lab.Network).Classroom, receivers: 12, sharerMegabits: 40, receiverMegabits: 40, bytes: 100e6, split: split}
}

func rowSwarm(split fileSplit, copiesMax float64) func(*trial) {
	return swarmRow{plan: planClass(split), way: (*swarm).prepareGet, copiesMax: copiesMax, besideLibtorrent: true}.run
}

// rowSwarmFar has half the rate and size of rowSwarm, because this process must delay each packet.
func rowSwarmFar(x *trial) {
	plan := swarmPlan{topology: (*lab.Network).DistantMachines, receivers: 12, sharerMegabits: 20, receiverMegabits: 20, bytes: 50e6, split: mixedFiles}
	swarmRow{plan: plan, way: (*swarm).prepareGet, copiesMax: 1.5, besideLibtorrent: true}.run(x)
}

// rowSwarmHomes gives forwarded ports only to libtorrent.
func rowSwarmHomes(x *trial) {
	plan := planClass(equalFiles(1))
	plan.topology = (*lab.Network).SeparateHomes
	plan.receivers = 8
	swarmRow{plan: plan, way: (*swarm).prepareGet, copiesMax: 1.5, besideLibtorrent: true}.run(x)
}

func rowSwarmOffice(way swarmWay) func(*trial) {
	plan := swarmPlan{topology: (*lab.Network).Office, receivers: 4, sharerMegabits: 20, bytes: 30e6, split: equalFiles(200)}
	return swarmRow{plan: plan, way: way, copiesMax: 1.25}.run
}

// rowSwarmWiFi compares a class on one Wi-Fi with the same class whose devices do not help each other.
func rowSwarmWiFi(split fileSplit, isSharerOnAir bool) func(*trial) {
	return func(x *trial) {
		x.needs("tc")
		plan := swarmPlan{topology: lab.WiFi(80, isSharerOnAir), receivers: 6, bytes: x.scaled(25e6, 1e6), split: split}
		if isSharerOnAir {
			plan.bytes /= 2
		}

		var helped, alone swarmRounds
		took := x.contest(0,
			contender{"get", func(int) time.Duration { return helped.addRound(x, plan, (*swarm).preparePlainGet) }},
			contender{"get --no-serve", func(int) time.Duration { return alone.addRound(x, plan, (*swarm).prepareGetWithoutServing) }})
		x.compareTimes(took, "get", "get --no-serve", 1.1)
		x.note("the sharer sends", "%.4g copies", helped.copies.median())
	}
}

// In the next three rows, receivers are of little or no help. Compare their times with those of an earlier release (-program).

func rowSwarmAlone(split fileSplit) func(*trial) {
	plan := swarmPlan{topology: (*lab.Network).Classroom, receivers: 1, bytes: 100e6, split: split}
	return swarmRow{plan: plan, way: (*swarm).prepareGet}.run
}

func rowSwarmFast(split fileSplit) func(*trial) {
	plan := swarmPlan{topology: (*lab.Network).Classroom, receivers: 6, sharerMegabits: 400, receiverMegabits: 10, bytes: 100e6, split: split}
	return swarmRow{plan: plan, way: (*swarm).prepareGet}.run
}

func rowSwarmApart(split fileSplit) func(*trial) {
	plan := swarmPlan{topology: (*lab.Network).GuestNetwork, receivers: 4, sharerMegabits: 40, receiverMegabits: 40, bytes: 25e6, split: split}
	return swarmRow{plan: plan, way: (*swarm).prepareGet}.run
}

func (row swarmRow) run(x *trial) {
	x.needs("tc")
	if !x.full {
		row.plan.receivers = min(row.plan.receivers, 2)
		row.plan.bytes = 4e6
	}
	var ours, theirs swarmRounds
	contenders := []contender{{"p2pshare", func(int) time.Duration { return ours.addRound(x, row.plan, row.way) }}}
	isCompared := row.besideLibtorrent && !*noLibtorrent && lab.HasLibtorrent()
	if isCompared {
		run := func(int) time.Duration { return theirs.addRound(x, row.plan, (*swarm).prepareLibtorrent) }
		contenders = append(contenders, contender{"libtorrent", run})
	}
	took := x.contest(0, contenders...)
	if isCompared {
		x.compareTimes(took, "p2pshare", "libtorrent", 0.9)
		x.note("libtorrent's sharer sends", "%.4g copies", theirs.copies.median())
	}
	if row.copiesMax > 0 {
		x.atMost("the sharer sends", ours.copies.median(), row.copiesMax, "copies")
	} else {
		x.note("the sharer sends", "%.4g copies", ours.copies.median())
	}
	x.note("peak memory of a receiver; of the sharer", "%.0f; %.0f MiB", ours.receiverMiB.median(), ours.sharerMiB.median())
}

// swarmRounds are the results of one program.
type swarmRounds struct{ copies, receiverMiB, sharerMiB values }

// addRound measures a new swarm, and returns the time until the last receiver has finished.
func (rounds *swarmRounds) addRound(x *trial, plan swarmPlan, prepare swarmWay) time.Duration {
	s := newSwarm(x, plan)
	transfer := prepare(s)
	settled := time.Now().Add(swarmSettling)
	x.prepareWrite(int64(plan.receivers) * plan.bytes)
	mustSettle := x.full && s.bootstrap != nil && s.sharer.daemon != nil
	if mustSettle {
		time.Sleep(time.Until(settled))
	}
	r := s.measure(transfer)
	rounds.copies = append(rounds.copies, r.copies)
	rounds.receiverMiB = append(rounds.receiverMiB, float64(r.receiverMemory)/lab.MiB)
	rounds.sharerMiB = append(rounds.sharerMiB, float64(r.sharerMemory)/lab.MiB)
	return r.took
}
