package replica

import (
	"context"
	"iter"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share/content"
)

// offerVersions informs the holders that lack one of the given versions, which this member has. It returns false if there are none.
func (r *Reviewer) offerVersions(ctx context.Context, s *survey, versions []report.Version) bool {
	var takers []pinset.Peer
	for _, v := range versions {
		if !s.isCurrent(v) && s.hasCopy(r.self, v.ID) {
			takers = append(takers, s.listTakers(v, r.self)...)
		}
	}
	slices.Sort(takers)
	askMembers(ctx, r.member, slices.Compact(takers), wire.Request{Op: wire.OpHolding, Lookup: s.lookup, Offers: true})
	return len(takers) > 0
}

// handOverVersions returns the versions that this member may delete, because the holders have just proved theirs. As with a
// pin, that is none while the plan has too few holders.
func (r *Reviewer) handOverVersions(ctx context.Context, s *survey, wanted []report.Version) (proved map[content.ID]time.Time, isDone bool) {
	proved = map[content.ID]time.Time{}
	isDone = true
	for _, v := range s.listEarlierAt(r.self) {
		isWanted := slices.ContainsFunc(wanted, func(w report.Version) bool { return w.ID == v.ID })
		lacksCopy := func(holder pinset.Peer) bool { return !s.hasLastingCopy(holder, v) }
		failsProof := func(holder pinset.Peer) bool {
			return !hasAllAbilities(ctx, r.member, holder) || !r.requestVersionProof(ctx, holder, v)
		}
		switch {
		case s.isAnyHolderOffline(), isWanted && len(s.listTakers(v, r.self)) > 0:
			isDone = false
		case s.place.Lack != pinset.LackNone, slices.ContainsFunc(s.place.Holders, lacksCopy):
		case slices.ContainsFunc(s.place.Holders, failsProof):
			isDone = false
		default:
			proved[v.ID] = time.Now()
		}
	}
	return proved, isDone
}

func (r *Reviewer) requestVersionProof(ctx context.Context, member pinset.Peer, v report.Version) (proved bool) {
	id, err := peer.Decode(string(member))
	return err == nil && r.copies.CheckProofs(ctx, id, report.Pin{ID: v.ID, Kind: v.Kind, Size: v.Size}, r.member.AddrsOf(id)) == nil
}

// move is how far an earlier version has come on its way to the holders of its name. A greater value keeps it here longer.
type move int

const (
	moved     move = iota - 1 // the holders have proved their copies
	notMoving                 // this member is a holder, or the holders don't have the version
	entrusted                 // this member is to store nothing, but keeps the version until the holders have it
)

// judgeMove needs the current version of the name.
func (j *versionJudge) judgeMove(view View, lookup string, current pinset.Binding, id content.ID, now time.Time) move {
	place, pinned := view.Plan.Place(current.ID)
	if !pinned || slices.Contains(place.Holders, j.self) {
		return notMoving
	}

	slices.Sort(place.Holders)
	x, _ := j.reviews.get(lookup)
	isReviewed := x.index == current.Index && slices.Equal(x.holders, place.Holders)
	_, hasOwnPin := view.State.Pin(id)
	isFinished := isReviewed && x.due.IsZero()

	switch {
	case isReviewed && now.Sub(x.handedOver[id]) < proofValidFor, isFinished && hasOwnPin:
		return moved
	case j.storesNothing(view.State):
		return entrusted
	}
	return notMoving
}

func (j *versionJudge) storesNothing(state *pinset.State) bool {
	self, _ := state.Member(j.self)
	return self.NoStore
}

// EarlierCopy is a member's replica of an earlier version. One that is pinned under another name counts as that pin instead.
type EarlierCopy struct {
	report.Version
	IsLast    bool // no other member keeps it
	IsAwaited bool // a holder of its name is going to copy it
}

// IsNeeded reports whether the member should not leave yet.
func (c EarlierCopy) IsNeeded() bool { return c.IsLast || c.IsAwaited }

// ListEarlierCopies returns the earlier versions that a member has, and none if it is offline. The copies of others count only
// with a proof.
func (r *Reviewer) ListEarlierCopies(ctx context.Context, member pinset.Peer) (list []EarlierCopy, _ error) {
	for s := range r.surveyNamesAt(ctx, member) {
		list = append(list, s.listLastRemains(member)...)
		for _, v := range slices.DeleteFunc(s.listEarlierAt(member), s.isPinned) {
			proves := func(other pinset.Peer) bool { return other != member && r.requestVersionProof(ctx, other, v) }
			list = append(list, EarlierCopy{Version: v, IsLast: !slices.ContainsFunc(s.listLastingCopies(v), proves)})
		}
	}
	return list, ctx.Err()
}

// OfferEarlierCopies asks the holders to copy the earlier versions of this member, which is leaving. It returns these versions.
func (r *Reviewer) OfferEarlierCopies(ctx context.Context) (list []EarlierCopy, _ error) {
	for s := range r.surveyNamesAt(ctx, r.self) {
		list = append(list, s.listLastRemains(r.self)...)
		own := s.listEarlierAt(r.self)
		r.offerVersions(ctx, s, own)
		for _, v := range slices.DeleteFunc(own, s.isPinned) {
			isLast := len(slices.DeleteFunc(s.listLastingCopies(v), s.isLeaving)) == 0
			isAwaited := len(s.listTakers(v, r.self)) > 0 || (isLast && s.isAnyHolderOffline())
			list = append(list, EarlierCopy{v, isLast, isAwaited})
		}
	}
	return list, ctx.Err()
}

// listLastRemains returns a member's damaged versions of which no member has a whole copy. They can't be copied, and their intact
// files may exist nowhere else.
func (s *survey) listLastRemains(member pinset.Peer) (list []EarlierCopy) {
	for _, v := range s.answers[member].DamagedVersions {
		if s.isEarlier(v) && !s.isPinned(v) && len(s.listCopies(v.ID)) == 0 {
			list = append(list, EarlierCopy{Version: v, IsLast: true})
		}
	}
	return list
}

// surveyNamesAt yields the names of which a member may have earlier versions.
func (r *Reviewer) surveyNamesAt(ctx context.Context, member pinset.Peer) iter.Seq[*survey] {
	return func(yield func(*survey) bool) {
		state, plan := r.raft.Plan()
		surveyor := r.newSurveyor(plan)
		labeled := r.copies.listLabeledNames(r.group)
		for lookup := range state.ReplacedNames() {
			if r.isSecondName(lookup) || (member == r.self && !labeled[lookup]) {
				continue
			}
			canAnswer := ctx.Err() == nil && slices.Contains(surveyor.online, member)
			if !canAnswer || !yield(surveyor.surveyName(ctx, lookup)) {
				return
			}
		}
	}
}
