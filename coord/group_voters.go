package coord

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/record"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
)

// mayVote reports whether a peer is a voter or will become one. Other peers must not send Raft messages,
// because Raft trusts every message about elections, the log and the term. Future voters are included,
// because this member may not know yet that they have a vote.
func (g *Group) mayVote(p pinset.Peer) bool {
	if n, err := g.raftNode(); err == nil {
		if n.HasVote(p) {
			return true // a removed member can still lead while it is in Raft's configuration
		}
		isCurrent := false
		votes := false
		var removed uint64
		n.FSM.View(func(s *pinset.State) {
			isCurrent = g.hasCaughtUpWithJoin(s)
			x, member := s.Member(p)
			votes = member && isOrWillBeVoter(x)
			if t, ok := s.Tombstone(p); ok && !member {
				removed = t.Index
			}
		})
		if g.isConfirmedVoter(p, removed) {
			return true
		}
		if isCurrent {
			return votes
		}
	}
	f := g.groupFile()
	return slices.Contains(f.Voters, p) || slices.Contains(f.MayVote, p)
}

// isConfirmedVoter is false if this member has learned of the peer's removal since. removed is its log index, or 0.
func (g *Group) isConfirmedVoter(p pinset.Peer, removed uint64) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.confirmedVoter == p && removed <= g.confirmedAt
}

func (g *Group) confirmVoter(p pinset.Peer) {
	var index uint64
	g.viewState(func(s *pinset.State) { index = s.Index() })

	g.mu.Lock()
	defer g.mu.Unlock()
	g.confirmedVoter = p
	g.confirmedAt = index
}

const inquireEvery = time.Second

// askAboutUnknownVoters asks the members about peers that opened a Raft stream, but are not voters as far as
// this member knows. One of these peers may have joined and become the leader while this member was offline. If this
// member refused the leader, it would never receive new log entries.
func (g *Group) askAboutUnknownVoters(ctx context.Context) error {
	for {
		select {
		case p := <-g.unknownVoters:
			if name := pinset.Peer(p.String()); g.showsIntroduction(ctx, name) || g.othersConfirmVoter(ctx, name) {
				g.log.Info("a voter is unknown to this member", "peer", p)
				g.confirmVoter(name)
			}
		case <-ctx.Done():
			return nil
		}
		if chans.Await(ctx, time.After(inquireEvery)) != nil {
			return nil
		}
	}
}

// showsIntroduction reports whether a voter or admin has admitted a peer after the last change that this member knows.
func (g *Group) showsIntroduction(ctx context.Context, p pinset.Peer) bool {
	ctx, cancel := context.WithTimeout(ctx, wire.StatusPollWait)
	defer cancel()
	a, err := g.askMember(ctx, p, wire.Request{Op: wire.OpStatus})
	if err != nil || a.Introduction == nil {
		return false
	}

	i, err := record.OpenIntroduction(*a.Introduction)
	f := g.groupFile()
	if err != nil || i.Group != g.id || i.Epoch != f.Epoch || i.Voter != p {
		return false
	}

	isNews := false
	g.viewState(func(s *pinset.State) { isNews = i.Index > max(s.Index(), f.Joined) })
	signer := pinset.Peer(a.Introduction.Sender.String())
	return isNews && (g.mayVote(signer) || slices.Contains(f.Admins, signer))
}

// introduce returns the introduction of a peer that has joined at this index, or nil if it may not vote.
func (g *Group) introduce(p pinset.Peer, index uint64) *node.Envelope {
	if m, _ := g.findMember(p); !isOrWillBeVoter(m) {
		return nil
	}

	e, err := record.SealIntroduction(g.c.node.Key(), record.Introduction{Group: g.id, Epoch: g.groupFile().Epoch, Voter: p, Index: index})
	if err != nil {
		return nil // the other members can still vouch for the peer
	}
	return &e
}

// othersConfirmVoter believes one voter or admin. All of those may have been replaced, so it also believes most of the other members.
func (g *Group) othersConfirmVoter(ctx context.Context, p pinset.Peer) bool {
	others := slices.DeleteFunc(g.otherMembers(), func(m peer.AddrInfo) bool { return pinset.Peer(m.ID.String()) == p })
	admins := g.groupFile().Admins

	ctx, cancel := context.WithTimeout(ctx, wire.StatusPollWait)
	defer cancel()
	var confirmed atomic.Int64
	var isBelieved atomic.Bool
	forEachConcurrently(others, wire.PollsMax, func(m peer.AddrInfo) {
		name := pinset.Peer(m.ID.String())
		a, err := g.askMember(ctx, name, wire.Request{Op: wire.OpStatus})
		if err != nil || a.Status == nil || !slices.Contains(a.Status.Voters, p) {
			return
		}

		isMajority := confirmed.Add(1) > int64(max(1, len(others)/2))
		if isMajority || g.mayVote(name) || slices.Contains(admins, name) {
			isBelieved.Store(true)
			cancel()
		}
	})
	return isBelieved.Load()
}

func isOrWillBeVoter(m pinset.Member) bool { return m.MayVote || m.Vote == pinset.Voter }
