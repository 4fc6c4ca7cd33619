package coord

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/members/answer"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftnode"
	"github.com/p2pshare/p2pshare/coord/internal/state/record"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/coord/report"
)

// server is a Group that admits other peers and answers their requests.
type server struct{ *Group }

// serveRequest executes one request. The parameter from is the authenticated peer.
func (g server) serveRequest(ctx context.Context, from pinset.Peer, streamNonce wire.Nonce, r wire.Request) wire.Answer {
	ctx, cancel := context.WithTimeout(ctx, wire.RequestWait)
	defer cancel()

	a, err := g.dispatchRequest(ctx, from, streamNonce, r)
	if err != nil {
		a = wire.ErrorAnswer(err)
		a.Undone = r.Seq > 0 && !wire.IsHandedOn(err)
	}
	a.Tag = r.Tag
	return a
}

func (g server) dispatchRequest(ctx context.Context, from pinset.Peer, streamNonce wire.Nonce, r wire.Request) (wire.Answer, error) {
	n, err := g.activeNode()
	if errors.Is(err, ErrHalted) {
		err = fmt.Errorf("%w: %w", ErrStopped, err) // the client then asks another member
	}
	if err != nil {
		return wire.Answer{}, err
	}

	origin := requestOrigin{peer: from, nonce: streamNonce}
	if r.Origin != "" {
		if err := g.checkMayForward(ctx, n, from); err != nil {
			return wire.Answer{}, err
		}
		origin = requestOrigin{peer: r.Origin, forwarded: true, via: from}
	}

	switch r.Op {
	case wire.OpStatus:
		return g.answerStatus(n, origin)
	case wire.OpHolding:
		return g.answerReplicaQuery(n, origin, r)
	case wire.OpDiscard:
		return g.discardReplicas(ctx, n, origin, r)
	}
	if r.Read == wire.ReadStale && answer.IsRead(r.Op) {
		return g.answerRead(n, origin, r)
	}

	if !n.Leads() {
		return g.forwardToLeader(ctx, n, origin, r)
	}
	if n.IsBeingReplaced() {
		return wire.Answer{}, errDiskHangs // the client asks the others, which elect a new leader
	}
	switch {
	case r.Op == wire.OpReport:
		return g.leader.HandleReport(n, origin.peer, r)
	case answer.IsRead(r.Op):
		if err := n.ReadIndex(ctx); err != nil {
			return wire.Answer{}, err
		}
		return g.answerRead(n, origin, r)
	case r.Op == wire.OpRejoin:
		if err := n.Fence(ctx); err != nil {
			return wire.Answer{}, err
		}
		if g.memberVote(n, origin.peer) == 0 {
			return wire.Answer{}, wire.Denied("only a member has a vote to give back")
		}
		index, err := g.leader.RemoveVote(ctx, n, origin.peer)
		return wire.Answer{Index: index}, err
	}
	return g.executeWrite(ctx, n, origin, r)
}

type requestOrigin struct {
	peer      pinset.Peer
	nonce     wire.Nonce  // sent by this member when the peer opened the stream
	forwarded bool        // a voter has forwarded the request, after its own checks
	via       pinset.Peer // the voter that forwarded the request
}

func (g server) memberVote(n *raftnode.Node, p pinset.Peer) pinset.Vote {
	m, _ := n.FSM.Member(p)
	return m.Vote
}

// forwardToLeader sends a request to the leader if this member is a voter and the request was not forwarded before.
// Otherwise it returns a NotLeaderError with the leader.
func (g server) forwardToLeader(ctx context.Context, n *raftnode.Node, origin requestOrigin, r wire.Request) (wire.Answer, error) {
	ctx, stop := n.UntilLeaderChanges(ctx)
	defer stop()

	leader := n.Leader()
	if leader == "" || leader == g.c.node.ID() {
		return wire.Answer{}, g.noLeaderError()
	}
	if origin.forwarded || g.memberVote(n, g.c.selfPeer()) != pinset.Voter {
		k := record.NewKnownMember(g.memberAddrInfo(leader))
		return wire.Answer{}, &wire.NotLeaderError{Leader: k.Peer, Addrs: k.Addrs}
	}

	if r.Op == wire.OpJoin {
		if err := g.verifyJoinSignature(origin, r); err != nil {
			return wire.Answer{}, err
		}
	}
	if origin.peer != g.c.selfPeer() {
		r.Origin = origin.peer
	}

	// Give up early if the leader does not answer. Then the client retries with another member or the next
	// leader. A write is still executed only once.
	ctx, cancel := context.WithTimeout(ctx, wire.ForwardWait)
	defer cancel()
	a, err := g.askMember(ctx, pinset.Peer(leader.String()), r)
	if err != nil {
		return wire.Answer{}, fmt.Errorf("%w (%w)", ErrNoLeader, err)
	}
	if a.Error == wire.WordNotLeader || a.Error == wire.WordStopped {
		return wire.Answer{}, ErrNoLeader // the leader has changed, or will change soon
	}
	if a.Error == wire.WordDenied && strings.HasSuffix(a.Message, onlyVotersForward) {
		return wire.Answer{}, ErrNoLeader // this member has just lost its vote, which is no reason to refuse the client
	}

	if a.Error == "" && r.Seq > 0 {
		n.AwaitEntry(ctx, a.Index, a.Term)
	}
	return a, nil
}

// Pins are the most frequent writes in a busy group. The leader handles them without a goroutine, a context
// and a timer for each: it checks the permission, passes the command to the log (raftnode.Node.Propose), and
// answers when it is committed. All other requests use server.serveRequest.

// serveFastPath handles a pin or unpin, and passes the answer to a callback. In two cases the caller has to
// call serveRequest instead: if taken is false, and if the callback gets again = true.
func (g server) serveFastPath(from pinset.Peer, r wire.Request, answered func(a wire.Answer, again bool)) (taken bool) {
	isPinOrUnpin := r.Op == wire.OpPin || r.Op == wire.OpUnpin
	if !isPinOrUnpin || r.Read != wire.ReadFresh {
		return false
	}
	n, err := g.activeNode()
	if err != nil || !n.Leads() || !n.Fenced() || n.Log.Hangs() {
		return false
	}

	by := cmp.Or(r.Origin, from)
	h := pinset.Header{Client: r.Client, Seq: r.Seq, By: by, At: max(1, g.c.wall().UnixMilli())}
	c, err := answer.Command(h, r)
	if err != nil {
		return false
	}

	plain := false
	n.FSM.View(func(s *pinset.State) {
		if r.Origin != "" {
			if via, member := s.Member(from); !member || via.Vote != pinset.Voter {
				return
			}
		}
		_, repeated := s.Result(r.Client, r.Seq)
		plain = !repeated && answer.CheckAllowed(s, by, r) == nil
	})
	if !plain {
		return false
	}

	frame, err := pinset.EncodeCommand(c)
	if err != nil {
		return false
	}

	tag := r.Tag
	n.Propose(frame, func(result pinset.Result, err error) {
		switch {
		case err == nil:
			a := wire.ResultAnswer(result)
			a.Tag = tag
			if by != g.c.selfPeer() {
				a.Term = n.TermOf(a.Index)
			}
			answered(a, false)
		case wire.IsHandedOn(err), errors.Is(err, raftnode.ErrNotLeader):
			a := wire.ErrorAnswer(err)
			a.Tag = tag
			a.Undone = !wire.IsHandedOn(err)
			answered(a, false)
		default:
			answered(wire.Answer{}, true)
		}
	})
	return true
}

func (g server) executeWrite(ctx context.Context, n *raftnode.Node, origin requestOrigin, r wire.Request) (wire.Answer, error) {
	if err := n.Fence(ctx); err != nil {
		return wire.Answer{}, err
	}

	commit := g.commitUnlessRepeated
	if mayChangeVoters(r.Op) {
		commit = g.commitChangeOfVoters
	}
	result, err := commit(ctx, n, origin, r)
	if errors.Is(err, ErrDiskFull) && g.diskFull.shouldTransferLeadership(time.Now()) && n.HasOtherVoters() {
		g.log.Warn("this member's disk is full: it hands over the lead")
		if n.TransferLeadershipToAny(ctx) == nil {
			return wire.Answer{}, ErrNoLeader
		}
	}
	if err != nil {
		return wire.Answer{}, err
	}

	a := wire.ResultAnswer(result)
	if origin.peer != g.c.selfPeer() {
		a.Term = n.TermOf(a.Index)
	}

	if r.Op == wire.OpJoin && result.Code == pinset.OK {
		g.saveMembers(n) // a command that follows may read group.json; after an error, watchMembership tries again
		f := g.groupFile()
		a.Record = &f.Record
		a.Epochs = f.Epochs
		a.Introduction = g.introduce(origin.peer, a.Index)
		n.FSM.View(func(s *pinset.State) {
			answer.AddJoinMembers(&a, s, origin.peer)
		})
	}
	return a, nil
}

func (g server) commitUnlessRepeated(ctx context.Context, n *raftnode.Node, origin requestOrigin, r wire.Request) (result pinset.Result, err error) {
	repeated := false
	n.FSM.View(func(s *pinset.State) { result, repeated = s.Result(r.Client, r.Seq) })
	if repeated {
		return result, nil
	}

	h := pinset.Header{Client: r.Client, Seq: r.Seq, By: origin.peer, At: max(1, g.c.wall().UnixMilli())}
	if r.Op == wire.OpJoin && r.Token != nil {
		h.At = g.leader.TimeOf(n, *r.Token, h.At)
	}
	c, err := answer.Command(h, r)
	if err != nil {
		return result, err
	}
	frame, err := pinset.EncodeCommand(c)
	if err != nil {
		return result, err
	}

	if err := g.checkMayWrite(n, origin, r, c); err != nil {
		return result, err
	}
	return n.Apply(ctx, frame)
}

func (g server) answerRead(n *raftnode.Node, origin requestOrigin, r wire.Request) (a wire.Answer, err error) {
	a.Index = n.FSM.View(func(s *pinset.State) {
		if err = g.checkMayRead(s, origin); err != nil {
			return
		}
		switch r.Op {
		case wire.OpResolve:
			b, ok := s.Resolve(r.Lookup)
			if !ok {
				err = wire.Errorf(wire.WordNotFound, "the group has no such name")
				return
			}
			a.Binding = &b
			if p, ok := s.Pin(b.ID); ok {
				a.Pin = new(answer.NewPin(s, p))
			}
		case wire.OpLog:
			answer.AddChanges(&a, s, r.After, answer.Limited(r.Limit))
		}
	})

	// Pins and members depend on the plan, which is computed without holding the state's lock.
	if err == nil && (r.Op == wire.OpPins || r.Op == wire.OpMembers) {
		state, plan := n.Plan()
		heard := g.leader.MemberReports(n, state)
		if r.Op == wire.OpPins {
			answer.AddPins(&a, state, plan, heard, r)
		} else {
			answer.AddMembers(&a, state, plan, heard.Silent, r.Peer, answer.Limited(r.Limit))
		}
	}

	if r.Read == wire.ReadStale {
		a.Stale = !n.Leads()
		a.Age = n.Age().Milliseconds()
	}
	return a, err
}

// answerStatus returns the status of this member, and the group's state as this member knows it. It needs no
// quorum.
func (g server) answerStatus(n *raftnode.Node, origin requestOrigin) (wire.Answer, error) {
	st := &Status{
		Group:    g.id,
		Voters:   n.Voters(),
		Peer:     g.c.selfPeer(),
		Term:     n.Term(),
		Commit:   n.CommitIndex(),
		DiskFull: g.c.isDiskFull(),
		DiskAway: g.c.copies != nil && g.c.copies.IsUnmounted(),

		DiskHangs: n.Log.Hangs(),

		KeepsVotersOdd: true,
		PromotesFirst:  true,
	}
	if r := g.replicator.Load(); r != nil {
		st.DiskBroken = !st.DiskAway && r.Problems.HasProblem(report.ProblemDisk)
		state := n.FSM.Clone()
		st.Displaced = r.Room.ListDisplacingNames(state)
		st.Damaged = r.Labels.ListDamagedNames(state)
	}
	if l := n.Leader(); l != "" {
		st.Leader = pinset.Peer(l.String())
	}

	var err error
	n.FSM.View(func(s *pinset.State) {
		info, _ := s.Group()
		known := origin.peer == g.c.selfPeer() // this peer may always read its own status, even if it is not in the state yet
		if !g.hasCaughtUpWithJoin(s) {         // a new member has no state yet, but must answer the leader, which asks for its progress
			known = known || slices.ContainsFunc(g.groupFile().Members, func(k record.KnownMember) bool { return k.Peer == origin.peer })
		}
		if !known {
			err = g.checkMayRead(s, origin)
		}

		counts := s.Counts()
		st.Name = info.Name
		st.Epoch = info.Epoch
		st.Pins = counts.Pins
		st.Names = counts.Names
		st.Members = counts.Members
		st.Admins = counts.Admins
		st.Open = s.ReadingOpen()
		st.Grace = s.Grace().Milliseconds()
		st.KeepsOneVoter = s.KeepsOneVoter()
	})

	st.Applied = n.AppliedIndex()
	st.CatchingUp = n.Carrier.IsCatchingUp()
	st.LastTerm, st.Last = n.LastEntry()
	if err != nil {
		return wire.Answer{}, err
	}
	return wire.Answer{Status: st, Index: st.Applied, Stale: !n.Leads(), Age: n.Age().Milliseconds(), Introduction: g.groupFile().Introduction}, nil
}
