package replica

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftnode"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// Members check each other's replicas. They ask a member for a proof about a random part of some content,
// which only a peer with the data can give. If the proof fails, they report it to the leader. The leader
// repeats the check, and asks for more of that member's replicas. Only the leader's result counts, so that no
// other member can discredit a replica.
const (
	// ChallengesPerScrub is how many checks a member makes in one scrub period. With a period of a week, that
	// is one in five minutes, each for 256 KiB.
	ChallengesPerScrub = 2000
	challengeEveryMax  = 5 * time.Minute
	challengeEveryMin  = time.Second
	challengeWait      = 15 * time.Second
)

// prover asks other members to prove their replicas. It owns the last proofs, and the queue of those that are needed.
type prover struct {
	self     pinset.Peer
	raft     *raftnode.Node
	copies   *Inventory
	member   Member
	scrub    time.Duration // see Config.Scrub
	log      *slog.Logger
	accuse   func(wire.Accusation)
	wakeLoop signal

	mu      sync.Mutex
	proofs  map[content.ID]proofState // guarded by mu: the last proof by the planned holders of each content
	toProve chan content.ID           // capacity proofsPending; hold mu when sending to it
}

func newProver(c Config, accuse func(wire.Accusation), wakeLoop signal) *prover {
	return &prover{
		self:     c.Self,
		raft:     c.Raft,
		copies:   c.Copies,
		member:   c.Member,
		scrub:    c.Scrub,
		log:      c.Log,
		accuse:   accuse,
		wakeLoop: wakeLoop,
		proofs:   map[content.ID]proofState{},
		toProve:  make(chan content.ID, proofsPending),
	}
}

// keepRequestingProofs regularly asks random members to prove a replica.
func (pv *prover) keepRequestingProofs(ctx context.Context) error {
	tick := time.Tick(min(max(pv.scrub/ChallengesPerScrub, challengeEveryMin), challengeEveryMax))
	for chans.Await(ctx, tick) == nil {
		state := pv.raft.FSM.Clone()
		p, ok := randomHolder(state, pv.self)
		if !ok {
			continue
		}
		for _, id := range SampleReplicas(state, p, 1) {
			if err := pv.requestReplicaProof(ctx, state, p, id); errors.Is(err, share.ErrUnproven) {
				pv.log.Info("a member failed to prove a replica", "peer", p, "id", id, "err", err)
				pv.accuse(wire.Accusation{Peer: p, ID: id})
			}
		}
	}
	return nil
}

func (pv *prover) requestReplicaProof(ctx context.Context, state *pinset.State, p pinset.Peer, id content.ID) error {
	return pv.copies.Challenge(ctx, state, p, id, pv.member.AddrsOf)
}

// Challenge asks a member, which may be this one, to prove its replica. It returns nil if the content is no longer
// pinned.
func (cs *Inventory) Challenge(ctx context.Context, state *pinset.State, p pinset.Peer, id content.ID, addrsOf func(peer.ID) peer.AddrInfo) error {
	pin, pinned := state.Pin(id)
	if !pinned {
		return nil
	}
	to, err := peer.Decode(string(p))
	if err != nil {
		return err
	}
	return cs.requestHolderProof(ctx, to, id, share.Kind(pin.Kind.String()), addrsOf(to))
}

// pinsSearchedMax limits how many pins are searched for a replica of one member.
const pinsSearchedMax = 2000

// selfProver is a Store that can check whether a replica is still on the disk.
type selfProver interface {
	ProveHeld(context.Context, content.ID) error
}

func randomHolder(state *pinset.State, self pinset.Peer) (pinset.Peer, bool) {
	list := slices.DeleteFunc(state.Members(), func(m pinset.Member) bool { return m.Peer == self || m.Away || m.Unproven })
	if len(list) == 0 {
		return "", false
	}
	return list[rand.IntN(len(list))].Peer, true
}

// SampleReplicas returns up to n random IDs of replicas that a member has according to the state. The choice is
// not uniform: IDs after a large gap in the sorted list are more likely.
func SampleReplicas(state *pinset.State, p pinset.Peer, n int) (ids []content.ID) {
	for range n {
		var from content.ID
		for i := range from {
			from[i] = byte(rand.Uint32())
		}
		if id, ok := findNextMemberReplica(state, p, from); ok && !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	return ids
}

// findNextMemberReplica returns the ID of a replica that the member p has. It searches the pins from the given ID to
// the end of the list, and then from the beginning. It gives up after pinsSearchedMax pins.
func findNextMemberReplica(state *pinset.State, p pinset.Peer, from content.ID) (content.ID, bool) {
	looked := 0
	for _, after := range []content.ID{from, {}} {
		for pin := range state.Pins(after) {
			if slices.Contains(pin.Copies, p) {
				return pin.ID, true
			}
			looked++
			if looked > pinsSearchedMax {
				return content.ID{}, false
			}
		}
	}
	return content.ID{}, false
}

// CheckProofs asks a peer to prove that it has several random parts of its replica.
func (cs *Inventory) CheckProofs(ctx context.Context, who peer.ID, p report.Pin, at peer.AddrInfo) error {
	times := proofsPerReplica
	if p.Kind == pinset.KindFile && content.GroupCount(p.Size) == 1 {
		times = 1
	}
	for range times {
		if err := cs.requestHolderProof(ctx, who, p.ID, share.Kind(p.Kind.String()), at); err != nil {
			return err
		}
	}
	return nil
}

func (cs *Inventory) requestHolderProof(ctx context.Context, who peer.ID, id content.ID, kind share.Kind, at peer.AddrInfo) error {
	ctx, cancel := context.WithTimeout(ctx, challengeWait)
	defer cancel()
	if who != cs.self {
		return cs.Store.Challenge(ctx, id, kind, at)
	}
	cs.Refresh(id)
	if x, here := cs.Replica(id); !here || x.Damaged {
		return share.ErrUnproven
	}
	if s, can := cs.Store.(selfProver); can {
		return s.ProveHeld(ctx, id)
	}
	return nil
}

// proofsPerReplica is how many random parts of a replica are checked. One is enough to detect a missing replica.
// More are likelier to detect partial damage.
const proofsPerReplica = 3
