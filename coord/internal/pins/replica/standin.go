package replica

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/content"
)

// The grace time protects replicas that exist. One that is missing does not wait for a holder that can't, or whose disk is
// full or broken: the next member in the pin's order that is online and has room stands in. The plan stays as it is, so the
// stand-in deletes its replica like any member that is not a holder, when all holders have proved theirs.
//
// The log says nothing about this, because a member of an earlier release stops at a command that it does not know. Each member
// asks the others, and decides for itself. If two of them disagree, there is one replica too many for a while.

const (
	// standInAfter is how long the holders have for a new pin before the others ask them about it.
	standInAfter = 2 * time.Second
	// standInAgainMax is the longest time between two such questions while a replica is missing.
	standInAgainMax = 15 * time.Second
	// reserveAskedMax is how many members of a pin's reserve take part.
	reserveAskedMax = wire.PollsMax
)

// keepStandingIn chooses the pins for which this member stands in. It asks nobody while all pins have their replicas.
func (vo *Volunteer) keepStandingIn(ctx context.Context) error {
	var seen uint64 // index of the state at the last round
	var last []pinset.Shortage
	var askAt time.Time
	again := standInAfter

	for chans.Await(ctx, vo.member.NextPulse()) == nil {
		hasNews := vo.raft.FSM.View(nil) != seen
		isDue := len(last) > 0 && !time.Now().Before(askAt)
		if !(hasNews || isDue) || !isUpToDate(vo.raft) {
			continue
		}

		began := time.Now()
		seen = vo.raft.FSM.View(nil)
		_, plan := vo.raft.Plan()
		now := slices.Collect(plan.Shortages(vo.self))
		pause := min(busyPauseFactor*time.Since(began), standInAgainMax)

		if isDue {
			vo.addStandIns(vo.chooseStandIns(ctx, plan, now))
			again = min(2*again, standInAgainMax)
			askAt = time.Now().Add(again)
		}
		if soon := began.Add(standInAfter); hasNews && (len(last) == 0 || askAt.After(soon)) {
			again = standInAfter
			askAt = soon
		}
		last = now

		chans.Await(ctx, time.After(pause)) // the loop's condition notices the end of ctx
	}
	return nil
}

// A vacancy is a pin with replicas that no holder is going to make.
type vacancy struct {
	open    int           // number of such replicas
	reserve []pinset.Peer // in the order in which they stand in
}

func (vo *Volunteer) chooseStandIns(ctx context.Context, plan *pinset.Plan, shortages []pinset.Shortage) (chosen []content.ID) {
	shortages = slices.DeleteFunc(slices.Clone(shortages), func(s pinset.Shortage) bool {
		return vo.copies.Has(s.ID) || vo.StandsIn(plan, s.ID) || !vo.CanStandIn(plan, s.ID)
	})

	poll := holdingPoll{self: vo.self, member: vo.member, index: plan.State().Index(), offline: map[pinset.Peer]bool{}}
	for page := range slices.Chunk(shortages, wire.PageMax) {
		holders := map[content.ID][]pinset.Peer{}
		for _, s := range page {
			holders[s.ID] = s.Awaited
		}
		ofHolders := poll.ask(ctx, holders)

		reserves := map[content.ID][]pinset.Peer{}
		for _, s := range page {
			if countOpenReplicas(s, ofHolders[s.ID]) > 0 {
				reserves[s.ID] = listReserveWithoutReplica(plan, s.ID)
			}
		}
		ofReserves := poll.ask(ctx, reserves)

		for _, s := range page {
			v := vacancy{countOpenReplicas(s, ofHolders[s.ID]), reserves[s.ID]}
			if v.fallsTo(vo.self, ofReserves[s.ID]) {
				chosen = append(chosen, s.ID)
			}
		}
	}
	return chosen
}

// CannotStore reports whether a member has no room for a replica, or no working disk.
func CannotStore(x report.Holding) bool {
	return x.Problem == report.ProblemRoom || x.Problem == report.ProblemDisk
}

// countOpenReplicas returns how many missing replicas no holder is going to make.
func countOpenReplicas(s pinset.Shortage, answers map[pinset.Peer]report.Holding) int {
	open := s.Missing
	for _, holder := range s.Awaited {
		x, hasAnswered := answers[holder]
		isUnaware := x.Volunteers // a holder says that only if it has not learned of the pin, for example without a leader
		if hasAnswered && !CannotStore(x) && !isUnaware {
			open--
		}
	}
	return open
}

func listReserveWithoutReplica(plan *pinset.Plan, id content.ID) []pinset.Peer {
	pin, _ := plan.State().Pin(id)
	place, _ := plan.Place(id)
	reserve := slices.DeleteFunc(place.Reserve, func(member pinset.Peer) bool { return slices.Contains(pin.Copies, member) })
	return reserve[:min(len(reserve), reserveAskedMax)]
}

// holdingPoll asks other members about their replicas. A member that does not answer is not asked again.
type holdingPoll struct {
	self    pinset.Peer
	member  Member
	index   uint64 // of the state that has the pins
	offline map[pinset.Peer]bool
}

// ask returns the answers about each pin, which include those of its listed members.
func (p holdingPoll) ask(ctx context.Context, members map[content.ID][]pinset.Peer) map[content.ID]map[pinset.Peer]report.Holding {
	request := wire.Request{Op: wire.OpHolding, After: p.index}
	asked := map[pinset.Peer]bool{}
	byPin := map[content.ID]map[pinset.Peer]report.Holding{}
	for id, list := range members {
		request.IDs = append(request.IDs, id)
		byPin[id] = map[pinset.Peer]report.Holding{}
		for _, member := range list {
			if member != p.self && !p.offline[member] {
				asked[member] = true
			}
		}
	}

	answers := askMembers(ctx, p.member, slices.Collect(maps.Keys(asked)), request)
	for member := range asked {
		a, hasAnswered := answers[member]
		p.offline[member] = !hasAnswered
		for i, x := range a.Holding[:min(len(a.Holding), len(request.IDs))] {
			byPin[request.IDs[i]][member] = x
		}
	}
	return byPin
}

// fallsTo reports whether a replica is left for self, after those that stand in or have just finished, and those that come first and can.
func (v vacancy) fallsTo(self pinset.Peer, answers map[pinset.Peer]report.Holding) bool {
	rank := slices.Index(v.reserve, self)
	taken := 0
	for i, member := range v.reserve {
		if x := answers[member]; x.StandsIn || x.Verified != 0 || (x.CanStandIn && i < rank) {
			taken++
		}
	}
	return rank >= 0 && taken < v.open
}

// standIns has the pins for which this member stands in.
type standIns struct {
	mu     sync.Mutex
	chosen map[content.ID]bool // guarded by mu
}

func (vo *Volunteer) addStandIns(ids []content.ID) {
	if len(ids) == 0 {
		return
	}

	vo.standIns.mu.Lock()
	for _, id := range ids {
		vo.standIns.chosen[id] = true
	}
	vo.standIns.mu.Unlock()
	vo.wakeLoop.send()
}

// listStandIns returns the pins for which this member still stands in, and forgets the others. A download that has begun goes on
// until the pin has its replicas, also after a restart, because the holder may be online only for a moment.
func (vo *Volunteer) listStandIns(plan *pinset.Plan) []content.ID {
	begun := vo.copies.Partials()

	vo.standIns.mu.Lock()
	defer vo.standIns.mu.Unlock()
	for _, id := range begun {
		vo.standIns.chosen[id] = true
	}
	maps.DeleteFunc(vo.standIns.chosen, func(id content.ID, _ bool) bool { return !vo.CanStandIn(plan, id) })
	return slices.Collect(maps.Keys(vo.standIns.chosen))
}

// CanStandIn reports whether a pin lacks a replica, and this member would make it for a holder that can't.
func (vo *Volunteer) CanStandIn(plan *pinset.Plan, id content.ID) bool {
	if _, isShort := plan.ShortageOf(id, vo.self); !isShort || vo.copies.IsUnmounted() {
		return false
	}
	pin, _ := plan.State().Pin(id)
	return vo.copies.Has(id) || vo.mayFit(plan.State(), pin)
}

// StandsIn reports whether this member makes a replica for a holder that can't, and the group does not count it yet.
func (vo *Volunteer) StandsIn(plan *pinset.Plan, id content.ID) bool {
	vo.standIns.mu.Lock()
	isChosen := vo.standIns.chosen[id]
	vo.standIns.mu.Unlock()
	return isChosen && vo.CanStandIn(plan, id)
}
