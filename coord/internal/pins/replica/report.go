package replica

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftnode"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

const (
	reportRetry = 3 * wire.CommitEvery // time after which the same difference from the group's state is reported again
	reportWait  = 3 * time.Second      // timeout for sending a report
	// If the time between two reports is below ownTimerBelow, sendHeartbeats needs a timer, because the
	// regular checks of a group run only twice a second.
	ownTimerBelow = time.Second
)

// Reporter sends this member's reports and heartbeats to the leader. It owns the record of what was sent, and the
// accusations that wait for the next report.
type Reporter struct {
	self     pinset.Peer
	raft     *raftnode.Node
	copies   *Inventory
	member   Member
	log      *slog.Logger
	wakeLoop signal

	// Only used by the Replicator's loop:
	reported map[content.ID]time.Time // when a difference between the store and the group's state was last reported
	leader   peer.ID                  // the group's leader at the last step

	mu         sync.Mutex
	lastReport time.Time         // guarded by mu: time of the last successful report
	accused    []wire.Accusation // guarded by mu: failed proofs that were not reported yet
}

func newReporter(c Config, wakeLoop signal) *Reporter {
	return &Reporter{
		self:     c.Self,
		raft:     c.Raft,
		copies:   c.Copies,
		member:   c.Member,
		log:      c.Log,
		wakeLoop: wakeLoop,
		reported: map[content.ID]time.Time{},
	}
}

func (r *Reporter) reportChangesToLeader(ctx context.Context, leader peer.ID, d storeDiff, now time.Time) {
	if leader == "" {
		return
	}
	if leader != r.leader {
		clear(r.reported) // a new leader does not know earlier reports
	}

	p := wire.Report{}
	room := wire.ReportMax
	pick := func(ids []content.ID) (list []content.ID) {
		for _, id := range ids {
			if len(list) == room {
				break
			}
			if now.Sub(r.reported[id]) >= reportRetry {
				list = append(list, id)
			}
		}
		room -= len(list)
		return list
	}

	p.Gone = pick(d.gone)
	p.Held = pick(d.stored)
	p.Spare = pick(d.spare)

	r.mu.Lock()
	p.Accused, r.accused = r.accused, nil
	r.mu.Unlock()

	if (room == wire.ReportMax && len(p.Accused) == 0) || !r.sendReport(ctx, leader, p) {
		return
	}

	for _, id := range slices.Concat(p.Gone, p.Held, p.Spare) {
		r.reported[id] = now
	}
	if room == 0 {
		r.wakeLoop.send() // some differences did not fit into this report
	}
	maps.DeleteFunc(r.reported, func(_ content.ID, at time.Time) bool { return now.Sub(at) > 2*reportRetry })
}

// noteLeader records the group's leader at the end of a step.
func (r *Reporter) noteLeader(leader peer.ID) { r.leader = leader }

// sendHeartbeats sends an empty report when no other report was sent for a while. Changes of the membership,
// the leader or the grace time are noticed at the next regular check of the group.
//
// It sends nothing while the disk with the replicas is not mounted. After the grace time, other members make
// the replicas, as for a member that is offline.
func (r *Reporter) sendHeartbeats(ctx context.Context) error {
	var reportedTerm uint64 // term of the last leader that accepted a report
	for {
		var grace time.Duration
		member := false
		r.raft.FSM.View(func(s *pinset.State) {
			grace = s.Grace()
			_, member = s.Member(r.self)
		})

		every := heartbeatInterval(grace)
		leader := r.raft.Leader()
		term := r.raft.Term()
		isDue := member && leader != "" && (term != reportedTerm || r.timeSinceReport() >= every)
		if isDue && !r.copies.IsUnmounted() && r.sendReport(ctx, leader, wire.Report{}) {
			reportedTerm = term
		}

		var soon <-chan time.Time // needed if reports are more frequent than the regular checks of the group
		if every < ownTimerBelow {
			soon = time.After(every / 2)
		}
		select {
		case <-r.member.NextPulse():
		case <-soon:
		case <-ctx.Done():
			return nil
		}
	}
}

func (r *Reporter) timeSinceReport() time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	return time.Since(r.lastReport)
}

// sendReport sends a report to the leader, which may be this member. It returns true if the leader has
// accepted the report.
func (r *Reporter) sendReport(ctx context.Context, leader peer.ID, p wire.Report) (accepted bool) {
	ctx, cancel := context.WithTimeout(ctx, reportWait)
	defer cancel()
	if err := r.member.Report(ctx, leader, p); err != nil {
		r.log.Debug("the leader does not take a report", "leader", leader, "err", err)
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lastReport = time.Now()
	return true
}

// Accuse reports a failed proof to the leader.
func (r *Reporter) Accuse(a wire.Accusation) {
	r.mu.Lock()
	if len(r.accused) < wire.AccusationMax && !slices.Contains(r.accused, a) {
		r.accused = append(r.accused, a)
	}
	r.mu.Unlock()
	r.wakeLoop.send()
}

// heartbeatInterval returns the longest time between two reports. A member is suspected to be offline after about
// three missing reports.
func heartbeatInterval(grace time.Duration) time.Duration {
	return min(max(grace/9, 200*time.Millisecond), 10*time.Second)
}

// storeDiff lists how a member's store differs from the state and the plan.
type storeDiff struct {
	planned map[content.ID]bool // assigned to this member
	useful  []pinRef            // stored here, and either needed or listed in the group's state
	missing []content.ID        // planned here but not stored; content with the fewest replicas first
	stored  []content.ID        // stored and needed here, but not listed in the group's state
	gone    []content.ID        // listed in the group's state, but not stored here
	spare   []content.ID        // listed in the group's state and stored here, but enough other members have it
	drop    []content.ID        // stored here, but neither needed nor listed in the group's state
	repair  []content.ID        // stored here, but damaged or failed a proof
}

// pinRef is a pin with the log index of its last change.
type pinRef struct {
	id    content.ID
	index uint64
}

// listWanted returns the pins that are useful or missing.
func (d *storeDiff) listWanted(state *pinset.State) []pinRef {
	wanted := slices.Clip(d.useful)
	for _, id := range d.missing {
		pin, _ := state.Pin(id)
		wanted = append(wanted, pinRef{id, pin.Index})
	}
	return wanted
}

// A replica that the plan assigns to other members is kept until MayDrop returns true. So new replicas are
// made before old ones are deleted, and a member that was offline can provide replicas that others have lost
// meanwhile.
func compareWithStore(state *pinset.State, plan *pinset.Plan, self pinset.Peer, have map[content.ID]share.Held) storeDiff {
	d := storeDiff{planned: make(map[content.ID]bool, len(have)), useful: make([]pinRef, 0, len(have))}
	for id := range plan.AssignedTo(self) {
		d.planned[id] = true
	}
	for _, f := range plan.Fetches(state, self, func(id content.ID) bool { _, here := have[id]; return here }) {
		d.missing = append(d.missing, f.ID)
	}
	pinned := 0
	for p := range state.PinsAt(self) {
		x, here := have[p.ID]
		if here {
			pinned++
		}
		if here || p.HasCopy {
			d.classifyPin(state, plan, self, p, x, here)
		}
	}
	if pinned < len(have) {
		for id := range have {
			if _, ok := state.Pin(id); !ok {
				d.drop = append(d.drop, id)
			}
		}
	}
	return d
}

// classifyPin adds pinned content to the lists of d. The content must be stored here, or listed as stored here
// in the group's state.
func (d *storeDiff) classifyPin(state *pinset.State, plan *pinset.Plan, self pinset.Peer, p pinset.PinAt, x share.Held, here bool) {
	inState := p.HasCopy
	intact := here && !x.Damaged
	if here && (x.Damaged || p.IsUnproven) {
		d.repair = append(d.repair, p.ID)
	}
	unneeded := !d.planned[p.ID] && MayDrop(state, plan, self, p.ID)
	if here && (inState || !unneeded) {
		d.useful = append(d.useful, pinRef{p.ID, p.Index})
	}
	switch {
	case inState && !intact:
		d.gone = append(d.gone, p.ID)
	case inState && unneeded:
		d.spare = append(d.spare, p.ID)
	case !inState && here && unneeded:
		d.drop = append(d.drop, p.ID)
	case !inState && intact:
		d.stored = append(d.stored, p.ID)
	}
}

// MayDrop reports whether this member does not need its replica, because the plan assigns the content to
// enough other members, and all of them have verified replicas. If the plan has too few holders, because
// members or space are missing, existing replicas stay.
func MayDrop(state *pinset.State, plan *pinset.Plan, self pinset.Peer, id content.ID) bool {
	if !plan.MayDrop(state, self, id) {
		return false
	}
	place, pinned := plan.Place(id)
	return !pinned || place.Lack == pinset.LackNone
}

// ReliableMembers returns the members whose replicas count: those that are online and passed their proofs.
func ReliableMembers(state *pinset.State) map[pinset.Peer]bool {
	sound := map[pinset.Peer]bool{}
	for _, m := range state.Members() {
		sound[m.Peer] = !m.Away && !m.Unproven
	}
	return sound
}
