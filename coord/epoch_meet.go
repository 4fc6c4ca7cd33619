package coord

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/record"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/node/kit/chans"
)

// A member refuses the streams of members in other epochs. If its own epoch is later, the refusal contains
// the records of the epochs in between. To receive these records, a member opens a stream to a peer that may
// be in a later epoch. This is called greeting. Members also greet the peers that a recovery left out.
// Otherwise, if both halves of a group continued, they might never notice each other.
const (
	greetEvery = 30 * time.Second
	greetAgain = time.Second // shortest time between two attempts to get the epoch records of the same peer
	// greetStranger is the shortest time between two attempts to get epoch records from unknown peers. Such a
	// peer may have restored a backup, or may only try to keep this member busy.
	greetStranger = 30 * time.Second
	greetQueueMax = 8    // length of the queue of peers to greet; if the queue is full, a peer is queued when it connects again
	greetedMax    = 1000 // maximum number of peers for which the time of the last greeting is stored
)

// checkEpoch refuses a peer that is in another epoch, or whose epoch began with a different record. Unless the
// peer's epoch is older, the peer is also queued for a greeting.
func (g *Group) checkEpoch(p peer.ID, o wire.Opening) (a wire.Admission, refused bool) {
	f := g.groupFile()
	a = wire.Admission{Epoch: f.Epoch}
	switch {
	case o.Epoch < f.Epoch && o.Join:
		a.Error = RefusedEpoch
		a.Message = fmt.Sprintf("the invitation is of epoch %d of the group, which is over: it is in epoch %d, after a recovery", o.Epoch, f.Epoch)
	case o.Epoch < f.Epoch:
		a.Error = RefusedEpoch
		a.Message = fmt.Sprintf("the group is in epoch %d, after a recovery; epoch %d is over", f.Epoch, o.Epoch)
	case o.Epoch > f.Epoch:
		a.Error = RefusedBehind
		a.Message = fmt.Sprintf("this member is in epoch %d of the group, and has not heard of epoch %d", f.Epoch, o.Epoch)
	case o.Record != f.EpochDigest() && o.Record != (pinset.Digest{}):
		a.Error = RefusedSplit
		a.Message = fmt.Sprintf("epoch %d of the group began with another recovery here", f.Epoch)
	default:
		return a, false
	}
	if a.Error != RefusedEpoch {
		// Also greet unknown peers, because they may have restored a backup. If the queue is full, the peer will
		// connect again.
		chans.TrySend(g.greetQueue, p)
	}
	if !g.isOrWasInGroup(f, p) || (f.Asks && !g.mayRevealNewEpoch(p)) {
		return a, true
	}
	a.Records = f.EpochRecords()
	if r := f.Removed; r != nil && r.Epoch > 0 {
		a.By, a.Index = r.By, r.Index // the other peer does not know the new epoch, so the recovery has removed both this member and the other peer
	}
	if t, removed := g.findTombstone(p); removed {
		a.By = t.By
		a.Index = t.Index
	}
	return a, true
}

// isOrWasInGroup reports whether a peer is or was in the group, as far as this member knows. Other peers must
// not see the epoch records.
func (g *Group) isOrWasInGroup(f record.File, p peer.ID) bool {
	name := pinset.Peer(p.String())
	is := func(k record.KnownMember) bool { return k.Peer == name }
	if slices.ContainsFunc(f.Members, is) || slices.ContainsFunc(f.Former, is) || slices.Contains(f.Admins, name) {
		return true
	}
	known := false
	g.viewState(func(s *pinset.State) {
		_, removed := s.Tombstone(name)
		known = removed || s.Roles(name) != 0
	})
	return known
}

func (g *Group) keepExchangingEpochRecords(ctx context.Context) error {
	tick := time.Tick(greetEvery)
	greeted := map[peer.ID]time.Time{}
	var stranger time.Time // time of the last attempt to get epoch records from an unknown peer
	for {
		var who []peer.ID
		select {
		case p := <-g.greetQueue:
			who = append(who, p)
		case <-tick:
			f := g.groupFile()
			ask := f.Former
			if errors.Is(g.stopError(), ErrDamaged) { // this member opens no other streams, and the group may continue without it
				ask = slices.Concat(ask, f.Members)
			}
			for _, k := range ask {
				if p, err := peer.Decode(string(k.Peer)); err == nil && p != g.c.node.ID() {
					who = append(who, p)
				}
			}
		case <-ctx.Done():
			return nil
		}
		for _, p := range who {
			if !g.isOrWasInGroup(g.groupFile(), p) {
				if time.Since(stranger) < greetStranger {
					continue
				}
				stranger = time.Now()
			}
			if time.Since(greeted[p]) >= greetAgain {
				if len(greeted) >= greetedMax {
					clear(greeted)
				}
				greeted[p] = time.Now()
				g.requestEpochRecords(ctx, p)
			}
		}
	}
}

// requestEpochRecords opens a stream to a peer in another epoch. The peer refuses the stream, and its refusal contains
// the epoch records that this member needs.
func (g *Group) requestEpochRecords(ctx context.Context, p peer.ID) {
	if g.groupFile().Asks && g.stopIfOldEpochLeads(ctx, p) {
		return
	}
	if s, err := g.dialMember(ctx, g.memberAddrInfo(p), wire.GroupProtocol); err == nil {
		s.Reset()
	}
}

// processMemberRefusal handles a refusal by another member. If the refusal says that this member was removed,
// processMemberRefusal believes it only if it comes from a voter.
func (g *Group) processMemberRefusal(e *RefusedError) {
	if g.shouldLogRefusal(e, time.Now()) {
		g.log.Info("a member refuses this member", "peer", e.Peer, "why", string(e.Why), "message", e.Message)
	}
	if e.Why == RefusedRemoved && e.Index > g.groupFile().Joined && g.mayVote(pinset.Peer(e.Peer.String())) {
		g.mu.Lock()
		if g.removalClaim == nil || e.Index > g.removalClaim.Index {
			g.removalClaim = &record.Removal{By: e.By, Index: e.Index}
		}
		g.mu.Unlock()
	}
	if len(e.Records) > 0 {
		g.acceptEpochRecords(e)
	}
}

// acceptEpochRecords stores the epoch records of a refusal in group.json. After a new epoch or a split, it restarts the
// member. If group.json can't be written, nothing changes. The next refusal contains the records again.
func (g *Group) acceptEpochRecords(e *RefusedError) {
	var taken error
	was := g.groupFile()
	err := g.updateGroupFile(func(f *record.File) {
		if f.WhyInactive() == nil {
			*f, taken = f.Merge(e.Records, g.c.selfPeer())
			if f.Removed != nil && f.Removed.Epoch == e.Epoch {
				f.Removed.Index = e.Index
				if e.By != "" && record.ValidPeer(e.By) { // name the peer that made the recovery, because the record may name only the recovery key
					f.Removed.By = e.By
				}
			}
		}
	})
	is := g.groupFile()
	switch {
	case err != nil:
		g.log.Warn("storing the group's epoch failed", "err", err)
	case is.Split != nil && was.Split == nil:
		g.log.Error("the group is split: this member stops", "epoch", is.Split.Epoch, "other", is.Split.Record.Sender)
		g.requestRestart()
	case is.Epoch > was.Epoch:
		g.log.Warn("the group began a new epoch", "epoch", is.Epoch, "by", is.Epochs[len(is.Epochs)-1].Record.Sender)
		g.requestRestart()
	case taken != nil:
		g.log.Warn("a member reports epochs of the group that are not valid", "peer", e.Peer, "err", taken)
	}
}

// requestRestart restarts the member after a change of group.json.
func (g *Group) requestRestart() {
	g.c.links.Drop(g.id)
	chans.TrySend(g.restarts, struct{}{})
}
