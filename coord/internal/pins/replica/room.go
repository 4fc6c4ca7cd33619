package replica

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/record"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// Lack of room deletes nothing by itself, so a full disk or a mistyped capacity costs no version. Only a pin that does not fit
// takes space, and only if it then fits: first that of unpinned content, and then that of its own name's versions (loans.go).
//
// Replicas share their files, so the size of a replica says neither what its download needs, nor what its deletion frees.
// Therefore a download is simply tried, and the store says how many bytes it lacks.

const (
	// diskReserveMax is the free disk space below which no earlier version is copied. On a small disk, it is a quarter of the capacity.
	diskReserveMax = 1 << 30
	// roomRequestFor is how long the groups have for making room.
	roomRequestFor = 10 * time.Second
)

// Room finds space for pins that do not fit. It owns the list of spare replicas, the loans, and the record of displaced versions.
// Outside of the Replicator's loop, call only its exported methods.
type Room struct {
	group          record.GroupID
	self           pinset.Peer
	copies         *Inventory
	labels         *Labels
	remover        *remover
	declineVersion func(content.ID, declinedVersion) // keeps a displaced version from being copied back

	spare     []spareReplica // as of the last check for replicas to delete, sorted by sortSpare
	loans     storedList[loan]
	displaced storedList[displacement]
}

func openRoom(c Config, labels *Labels, remover *remover, declineVersion func(content.ID, declinedVersion)) *Room {
	r := &Room{
		group:          c.Group,
		self:           c.Self,
		copies:         c.Copies,
		labels:         labels,
		remover:        remover,
		declineVersion: declineVersion,
	}

	r.loans.open(c, loansName)
	r.displaced.open(c, displacedName)
	r.countLoans()
	return r
}

// roomRequest asks for the store to shrink to usedMax bytes.
type roomRequest struct {
	usedMax int64
	until   time.Time
}

// chooseDiskReserve returns the bytes of the disk that copies of earlier versions leave free.
func chooseDiskReserve(quota int64) int64 { return min(diskReserveMax, max(DiskLeast, quota/4)) }

// measureRoom returns how many more bytes earlier versions may take. It is negative if they take too many.
func (cs *Inventory) measureRoom() int64 {
	u := cs.Store.Usage()
	if u.Free < 0 {
		return u.Quota - u.Used
	}
	return min(u.Quota-u.Used, u.Free-chooseDiskReserve(u.Quota))
}

// isRoomRequested ends a request that is met. Otherwise the download that fills the room would cause further deletions.
func (cs *Inventory) isRoomRequested(now time.Time) bool {
	cs.mu.Lock()
	room := cs.room
	cs.mu.Unlock()
	if !now.Before(room.until) {
		return false
	}
	if cs.Store.Usage().Used > room.usedMax {
		return true
	}

	cs.mu.Lock()
	defer cs.mu.Unlock()
	if cs.room == room {
		cs.room = roomRequest{}
	}
	return false
}

// makeRoom deletes the spare replicas whose space is owed to pins.
func (r *Room) makeRoom(ctx context.Context, view View, isDownloading func(content.ID) bool, now time.Time) {
	sortSpare(r.spare)
	r.repayLoans(ctx, view, isDownloading, now)
	r.makeRequestedRoom(ctx, now)
}

// makeRequestedRoom deletes unpinned replicas while a download waits for room.
func (r *Room) makeRequestedRoom(ctx context.Context, now time.Time) {
	var left []content.ID
	for _, x := range r.spare {
		switch {
		case !x.isUnpinned:
		case ctx.Err() == nil && r.copies.isRoomRequested(now):
			r.remover.releaseReplica(ctx, x.id)
		case r.copies.Has(x.id):
			left = append(left, x.id)
		}
	}
	r.copies.setExpendable(r.group, left)
}

// requestRoom is called when a download lacks some bytes. It returns false, and requests nothing, if deleting all unpinned
// replicas would not help.
func (cs *Inventory) requestRoom(missing int64, now time.Time) (isPossible bool) {
	if missing > cs.Reclaimable() || missing > cs.measureSpace(cs.listExpendable()).countAll() {
		return false
	}

	usage := cs.Store.Usage()
	cs.mu.Lock()
	defer cs.mu.Unlock()
	usedMax := usage.Used - missing
	if now.Before(cs.room.until) {
		usedMax = min(usedMax, cs.room.usedMax)
	}
	cs.room = roomRequest{usedMax, now.Add(roomRequestFor)}
	return true
}

// shortage is an error of a Store that knows how much space it lacks.
type shortage interface {
	error
	MissingBytes() int64
}

func estimateMissingBytes(failure error, size int64, u share.Usage) int64 {
	if known, ok := errors.AsType[shortage](failure); ok {
		return known.MissingBytes()
	}
	if errors.Is(failure, share.ErrOverQuota) {
		return max(1, u.Used+u.Reserved+size-u.Quota)
	}
	return max(1, size-u.Free)
}

// setExpendable records which unpinned replicas a group would delete for room.
func (cs *Inventory) setExpendable(group record.GroupID, ids []content.ID) {
	set := make(map[content.ID]bool, len(ids))
	for _, id := range ids {
		set[id] = true
	}
	cs.mu.Lock()
	defer cs.mu.Unlock()
	cs.expendable[group] = set
}

func (cs *Inventory) listExpendable() (ids []content.ID) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	for _, set := range cs.expendable {
		ids = slices.AppendSeq(ids, maps.Keys(set))
	}
	return ids
}

// isExpendable reports whether no group needs a replica, although one keeps it. The caller holds cs.mu.
func (cs *Inventory) isExpendable(id content.ID) bool {
	for _, set := range cs.expendable {
		if set[id] {
			return true
		}
	}
	return false
}

// Reclaimable returns the size of the replicas that are deleted as soon as a pin needs the space. Their deletion frees less if they
// share files with other replicas.
func (cs *Inventory) Reclaimable() (bytes int64) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	for _, set := range cs.expendable {
		for id := range set {
			bytes += cs.have[id].Bytes
		}
	}
	return bytes
}
