package lead

import (
	"context"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/pins/replica"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftnode"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/share/content"
	"golang.org/x/sync/errgroup"
)

// HandleReport handles a member's report. The reported changes are committed later.
func (l *Leader) HandleReport(n *raftnode.Node, from pinset.Peer, r wire.Request) (wire.Answer, error) {
	p := r.Report
	if p == nil || len(p.Held)+len(p.Gone)+len(p.Spare) > wire.ReportMax || len(p.Accused) > wire.AccusationMax {
		return wire.Answer{}, wire.Errorf(wire.WordInvalid, "a report tells of at most %d contents", wire.ReportMax)
	}

	var changes reportChanges
	var err error
	n.FSM.View(func(s *pinset.State) {
		if _, member := s.Member(from); !member {
			err = wire.Denied("this device is not a member of the group")
			return
		}
		changes = findReplicaChanges(s, from, p)
		changes.gone = append(changes.gone, l.findSurplusReplicas(s, from, p.Spare)...)
	})
	if err != nil {
		return wire.Answer{}, err
	}

	l.reports.storeReport(from, changes)
	for _, id := range changes.claims {
		l.queueSuspectReplica(suspicion{from, id, true})
	}
	for _, a := range p.Accused {
		l.queueSuspectReplica(suspicion{a.Peer, a.ID, false})
	}

	if l.reports.isCommitDue(time.Now()) {
		l.Wake()
	}
	return wire.Answer{}, nil
}

// reportChanges has the entries of a member's report that differ from the group's state.
type reportChanges struct {
	stored, gone []content.ID
	claims       []content.ID // replicas that failed a proof, and that the member claims to have again
}

func findReplicaChanges(s *pinset.State, from pinset.Peer, p *wire.Report) (changes reportChanges) {
	for _, id := range p.Held {
		pin, pinned := s.Pin(id)
		switch {
		case !pinned || slices.Contains(pin.Copies, from):
		case slices.Contains(pin.Unproven, from):
			changes.claims = append(changes.claims, id)
		default:
			changes.stored = append(changes.stored, id)
		}
	}

	for _, id := range p.Gone {
		if pin, pinned := s.Pin(id); pinned && slices.Contains(pin.Copies, from) {
			changes.gone = append(changes.gone, id)
		}
	}
	return changes
}

// findSurplusReplicas returns the replicas among ids that the member may delete, because enough other members have
// verified replicas and have reported recently.
func (l *Leader) findSurplusReplicas(s *pinset.State, member pinset.Peer, ids []content.ID) (gone []content.ID) {
	if len(ids) == 0 {
		return nil
	}

	sound := replica.ReliableMembers(s)
	holders := 0
	for _, m := range s.Holders() {
		if sound[m.Peer] && m.Capacity > 0 {
			holders++
		}
	}

	for p := range sound {
		sound[p] = sound[p] && l.reports.reportedRecently(p, s.Grace())
	}

	for _, id := range ids {
		pin, pinned := s.Pin(id)
		if !pinned || !slices.Contains(pin.Copies, member) {
			continue
		}

		others := 0
		for _, p := range pin.Copies {
			if p != member && sound[p] {
				others++
			}
		}

		want := pin.Replicas
		if want == pinset.ReplicasAll {
			want = max(1, holders)
		}
		if others >= want {
			gone = append(gone, id)
		}
	}
	return gone
}

func (l *Leader) commitReports(ctx context.Context, n *raftnode.Node) error {
	list := l.reports.takeDueChanges(time.Now())
	var tasks errgroup.Group
	tasks.SetLimit(proposalsMax)
	for p, changes := range list {
		for _, c := range l.makeReplicaCommands(p, changes) {
			tasks.Go(func() error { return l.proposeCommand(ctx, n, c) })
		}
	}
	return tasks.Wait()
}

// makeReplicaCommands returns the commands that commit changes of a member's replicas, each with at most CopiesMax IDs.
func (l *Leader) makeReplicaCommands(of pinset.Peer, changes copyChanges) (list []*pinset.Copies) {
	ids := map[copyChange][]content.ID{}
	for id, c := range changes {
		ids[c] = append(ids[c], id)
	}

	for change, all := range ids {
		for part := range slices.Chunk(all, pinset.CopiesMax) {
			c := &pinset.Copies{Header: pinset.Header{By: of}, Peer: of}
			switch change {
			case gone:
				c.Gone = part
			case stored:
				c.Held = part
			case proven:
				c.By = l.Self
				c.Held = part
			case unproven:
				c.By = l.Self
				c.Unproven = part
			}
			list = append(list, c)
		}
	}
	return list
}

func (l *Leader) commitAbsencesAndReturns(ctx context.Context, n *raftnode.Node) error {
	c := &pinset.Away{}
	defer l.reports.markMembersSeen()

	n.FSM.View(func(s *pinset.State) {
		grace := s.Grace()
		for _, x := range s.Members() {
			if !x.Away && !s.Roles(x.Peer).Has(pinset.RoleStorage) {
				continue // this member stores no replicas, so its absence does not matter
			}
			switch silent, suspect := l.reports.timeSinceLastReport(x.Peer, grace); {
			case !x.Away && silent >= grace:
				c.Away = append(c.Away, x.Peer)
			case x.Away && !suspect && l.reports.hasReported(x.Peer):
				c.Back = append(c.Back, x.Peer)
			}
		}
	})
	if len(c.Away)+len(c.Back) == 0 {
		return nil
	}

	for _, p := range c.Away {
		l.Log.Warn("a member has been offline for longer than the grace time: other members replace its replicas", "peer", p)
	}
	for _, p := range c.Back {
		l.Log.Info("a member is online again", "peer", p)
	}
	return l.proposeCommand(ctx, n, c)
}
