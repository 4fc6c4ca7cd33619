package replica

import (
	"errors"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/record"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// Unpinned replicas and earlier versions use the space that pinned content leaves. Replicas share their files, so the size of a
// replica says neither what its download needs, nor what its deletion frees. Therefore a download is simply tried. If it
// fails, it requests the missing bytes, and all groups delete replicas until the store has shrunk by that much.

const (
	// regretFree is the free disk space below which unpinned replicas are deleted early. Kept versions stay until less than
	// a quarter of the capacity is free as well, so that a small disk has some.
	regretFree = 1 << 30
	// roomRequestFor is how long the groups have for making room.
	roomRequestFor = 10 * time.Second
)

// roomRequest asks for the store to shrink to usedMax bytes.
type roomRequest struct {
	usedMax int64
	until   time.Time
}

// space is the state of the store's disk and quota.
type space struct {
	share.Usage
	isRequested bool // a download waits for room
}

// displaces reports whether a replica has to go for lack of space.
func (s space) displaces(x expendable, now time.Time) bool {
	reserve := int64(regretFree)
	if x.fate != ended {
		reserve = chooseDiskReserve(s.Quota)
	}
	isDiskTight := s.Free >= 0 && s.Free < reserve
	isOverQuota := s.Quota > 0 && s.Used > s.Quota && x.move != moving
	return s.isRequested || ((isDiskTight || isOverQuota) && now.Sub(x.since) >= RegretSoon)
}

// chooseDiskReserve returns the bytes of the disk that kept versions leave free.
func chooseDiskReserve(quota int64) int64 { return min(regretFree, max(DiskLeast, quota/4)) }

// measureRoom returns how many more bytes earlier versions may take. It is negative if they take too many.
func (r *Replicator) measureRoom() int64 {
	u := r.Copies.Store.Usage()
	if u.Free < 0 {
		return u.Quota - u.Used
	}
	return min(u.Quota-u.Used, u.Free-chooseDiskReserve(u.Quota))
}

// measureSpace also ends a request for room that is fulfilled.
func (cs *Inventory) measureSpace(now time.Time) space {
	usage := cs.Store.Usage()
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if usage.Used <= cs.room.usedMax {
		cs.room = roomRequest{}
	}
	return space{usage, now.Before(cs.room.until)}
}

func (cs *Inventory) isRoomRequested(now time.Time) bool {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	return now.Before(cs.room.until)
}

// requestRoom is called when the download of size bytes has failed for lack of space. It returns false, and requests nothing, if
// deleting all expendable replicas would not help.
func (cs *Inventory) requestRoom(failure error, size int64, now time.Time) (isPossible bool) {
	usage := cs.Store.Usage()
	missing := estimateMissingBytes(failure, size, usage)
	if missing > cs.Reclaimable() {
		return false
	}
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

// setExpendable records which replicas a group would delete for room.
func (cs *Inventory) setExpendable(group record.GroupID, ids []content.ID) {
	set := make(map[content.ID]bool, len(ids))
	for _, id := range ids {
		set[id] = true
	}
	cs.mu.Lock()
	defer cs.mu.Unlock()
	cs.expendable[group] = set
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

// Reclaimable returns the size of the replicas that are deleted as soon as space is needed. Their deletion frees less if they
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
