package replica

import (
	"context"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// A new version may displace earlier versions of its own name: only if it then fits, no more than needed, and never the first.
// Nothing is deleted for a download that may still fail. So the member lends the missing bytes of its capacity, and repays them
// when the version is complete:
//
//	does not fit → loan → complete → versions to displace are chosen → they are deleted → the loan ends
//
// The last complete version goes only when the new one is safe. A disk can't lend, so a full disk displaces nothing.

const (
	loansName     = "lent-room.json"
	displacedName = "displaced-versions.json"

	// displacedReportedFor is how long a member's status has a name that has lost a version.
	displacedReportedFor = 7 * 24 * time.Hour
	displacedListedMax   = 8
)

// A loan is the room by which one replica may exceed the capacity.
type loan struct {
	ID      content.ID       `json:"id"`
	Lookups []string         `json:"lookups"` // its names
	Bytes   int64            `json:"bytes"`
	Chosen  []pinset.Binding `json:"chosen,omitempty"` // the versions that it displaces, and that are not deleted yet
}

// displacement records a version that was deleted for a newer one.
type displacement struct {
	Version  pinset.Binding `json:"version"`
	For      content.ID     `json:"for"`
	At       time.Time      `json:"at"`
	Capacity int64          `json:"capacity"` // of this member, at that time
}

func (d displacement) isOld() bool { return time.Since(d.At) >= displacedReportedFor }

func (r *Room) findLoan(id content.ID) (_ loan, found bool) {
	for _, l := range r.loans.find(func(l loan) bool { return l.ID == id }) {
		return l, true
	}
	return loan{}, false
}

func (r *Room) listLoans() []loan { return r.loans.find(func(loan) bool { return true }) }

func (r *Room) putLoan(l loan) {
	r.loans.add(l, func(old loan) bool { return old.ID == l.ID })
	r.countLoans()
}

func (r *Room) endLoan(id content.ID) {
	r.loans.remove(func(l loan) bool { return l.ID == id })
	r.countLoans()
}

// countLoans tells the other groups of this peer how much this one has lent.
func (r *Room) countLoans() {
	var bytes int64
	for _, l := range r.listLoans() {
		bytes += l.Bytes
	}

	r.copies.mu.Lock()
	defer r.copies.mu.Unlock()
	r.copies.lent[r.group] = bytes
}

func (cs *Inventory) countLent() (bytes int64) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	for _, lent := range cs.lent {
		bytes += lent
	}
	return bytes
}

// countBorrowedByOthers returns by how many bytes the loans of other replicas have raised the store above its quota.
func (r *Room) countBorrowedByOthers(own loan) int64 {
	return max(0, min(r.copies.countLent()-own.Bytes, r.copies.Store.Usage().Excess()))
}

// chooseOverdraft returns by how many bytes a download may exceed the quota.
func (r *Room) chooseOverdraft(id content.ID) int64 {
	own, found := r.findLoan(id)
	if !found {
		return 0
	}
	return own.Bytes + r.countBorrowedByOthers(own)
}

// lendRoom is called when the download of a pin lacks some bytes of the quota. It returns false if the pin would not fit even
// without the versions that it may displace.
func (r *Room) lendRoom(view View, id content.ID, missing int64) (isLent bool) {
	own, _ := r.findLoan(id)
	l := loan{ID: id, Bytes: max(1, missing-r.countBorrowedByOthers(own))}
	for lookup := range view.State.NamesOf(id) {
		l.Lookups = append(l.Lookups, lookup)
	}

	usage := r.copies.Store.Usage()
	tolerance := 2 * chooseAttrsOverdraft(usage.Quota) // also for the listing of a directory that has not fitted
	isCapacityLowered := usage.Excess()-r.copies.countLent() > tolerance
	if isCapacityLowered || r.copies.measureSpace(r.listDisplaceable(l)).countAll() < l.Bytes {
		r.endLoan(id)
		return false
	}

	r.putLoan(l)
	return true
}

// listDisplaceable returns the replicas that may repay a loan, those first that should go first.
func (r *Room) listDisplaceable(l loan) (ids []content.ID) {
	for _, x := range r.spare {
		isOwnVersion := slices.Contains(l.Lookups, x.lookup) && !x.isFirst && !x.isShared
		if x.id != l.ID && (x.isUnpinned || isOwnVersion) && r.copies.Has(x.id) {
			ids = append(ids, x.id)
		}
	}
	return ids
}

// isLoanDue reports whether the replica of a loan is complete, and has displaced nothing yet.
func (r *Room) isLoanDue(l loan) bool { return len(l.Chosen) == 0 && r.copies.Has(l.ID) }

func (r *Room) isAnyLoanDue() bool { return slices.ContainsFunc(r.listLoans(), r.isLoanDue) }

// repayLoans deletes what the complete replicas displace.
func (r *Room) repayLoans(ctx context.Context, view View, isDownloading func(content.ID) bool, now time.Time) {
	for _, l := range slices.Backward(r.listLoans()) {
		isAwaited := !r.copies.Has(l.ID) && view.isPinned(l.ID)
		if isAwaited || isDownloading(l.ID) {
			continue
		}

		before := len(l.Chosen)
		if r.isLoanDue(l) {
			l.Chosen = r.chooseDisplaced(view, l)
		}
		l.Chosen = r.deleteDisplaced(ctx, view, l, now)

		switch len(l.Chosen) {
		case 0:
			r.endLoan(l.ID)
		case before:
		default:
			r.putLoan(l)
		}
	}
}

// chooseDisplaced chooses nothing if the user has made room meanwhile.
func (r *Room) chooseDisplaced(view View, l loan) (chosen []pinset.Binding) {
	needed := min(l.Bytes, r.copies.Store.Usage().Excess())
	if needed <= 0 {
		return nil
	}

	candidates := r.listDisplaceable(l)
	for _, id := range r.copies.measureSpace(candidates).chooseToFree(needed, candidates) {
		x, _ := r.findSpare(id)
		x.binding.ID = id // a content without a name has no binding
		for _, label := range r.labels.findLabels(view.State, id) {
			if label.Lookup == x.lookup {
				x.binding.At = min(x.binding.At, label.At) // a list of versions always has the first date of a content
			}
		}
		chosen = append(chosen, x.binding)
	}
	return chosen
}

func (r *Room) findSpare(id content.ID) (_ spareReplica, found bool) {
	i := slices.IndexFunc(r.spare, func(x spareReplica) bool { return x.id == id })
	if i < 0 {
		return spareReplica{}, false
	}
	return r.spare[i], true
}

// deleteDisplaced returns those of the chosen versions that have to wait until the current one is safe.
func (r *Room) deleteDisplaced(ctx context.Context, view View, l loan, now time.Time) (waiting []pinset.Binding) {
	self, _ := view.State.Member(r.self)
	for _, v := range l.Chosen {
		x, isSpare := r.findSpare(v.ID)
		switch {
		case !isSpare: // it is gone, or pinned again
		case x.fate == lastComplete:
			waiting = append(waiting, v)
		case x.isUnpinned:
			r.remover.releaseReplica(ctx, v.ID)
		default:
			r.displaced.add(displacement{Version: v, For: l.ID, At: now, Capacity: self.Capacity}, displacement.isOld)
			r.displaceVersion(ctx, x)
		}
	}
	return waiting
}

// displaceVersion deletes a version, which is not copied again until the room has grown further.
func (r *Room) displaceVersion(ctx context.Context, x spareReplica) {
	before := r.copies.measureRoom()
	r.remover.releaseReplica(ctx, x.id)
	after := r.copies.measureRoom()
	r.declineVersion(x.id, declinedVersion{x.lookup, max(after+1, after-before)})
}

// ListDisplacedBy returns the versions that this member deletes, or has deleted, for a replica. isOpen is true if it is about to
// choose some.
func (r *Room) ListDisplacedBy(id content.ID) (list []report.Displaced, isOpen bool) {
	l, hasLoan := r.findLoan(id) // first, because a loan ends after its displacements are recorded
	versions := slices.Clone(l.Chosen)
	for _, d := range r.displaced.find(func(d displacement) bool { return d.For == id }) {
		if !slices.Contains(versions, d.Version) && !r.isCopiedAgain(d) {
			versions = append(versions, d.Version)
		}
	}

	for _, v := range versions {
		list = append(list, report.Displaced{Date: time.UnixMilli(v.At).UTC(), ID: v.ID})
	}
	return list, hasLoan && r.isLoanDue(l)
}

func (r *Room) isCopiedAgain(d displacement) bool {
	_, isBeingDeleted := r.findLoan(d.For)
	return r.copies.Has(d.Version.ID) && !isBeingDeleted
}

// ListDisplacingNames returns some pinned names that have lately lost a version on this member. A greater capacity ends that report.
func (r *Room) ListDisplacingNames(state *pinset.State) (names []string) {
	self, _ := state.Member(r.self)
	isRecent := func(d displacement) bool {
		return !d.isOld() && self.Capacity <= d.Capacity
	}
	for _, d := range r.displaced.find(isRecent) {
		current, isPinned := state.Resolve(share.Name(d.Version.Name).Lookup())
		if isPinned && !slices.Contains(names, current.Name) {
			names = append(names, current.Name)
		}
	}
	return names[:min(len(names), displacedListedMax)]
}
