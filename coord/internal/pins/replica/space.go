package replica

import (
	"cmp"
	"maps"
	"slices"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// spareReplica is a replica that is not pinned, and stays for now.
type spareReplica struct {
	id content.ID
	replicaFate
	isUnpinned bool // a person has unpinned it, so any pin may take its space
}

// sortSpare puts those first that would go soon anyway, and of each kind the oldest. But the oldest version of an unpinned name comes
// after the other unpinned ones: if the unpin is undone, it is the first version again.
func sortSpare(spare []spareReplica) {
	oldest := map[string]uint64{}
	for _, x := range spare {
		if index, known := oldest[x.lookup]; !known || x.binding.Index < index {
			oldest[x.lookup] = x.binding.Index
		}
	}
	mayBeFirst := func(x spareReplica) bool { return x.removal > 0 && x.isEarlier && x.binding.Index == oldest[x.lookup] }

	slices.SortFunc(spare, func(a, b spareReplica) int {
		return cmp.Or(
			compareFacts(b.isUnpinned, a.isUnpinned),
			compareFacts(mayBeFirst(a), mayBeFirst(b)),
			cmp.Compare(a.fate, b.fate),
			cmp.Compare(a.binding.Index, b.binding.Index),
		)
	})
}

func (r *Room) clearSpare() { r.spare = nil }

// addSpare offers the space of a replica to pins. Call makeRoom after the last one.
func (r *Room) addSpare(x spareReplica) { r.spare = append(r.spare, x) }

func (r *Room) countSpare() int { return len(r.spare) }

func (r *Room) countSpareFirsts() (n int) {
	for _, x := range r.spare {
		if x.isFirst {
			n++
		}
	}
	return n
}

// sharingFilesStore is a Store whose replicas share their files.
type sharingFilesStore interface {
	SpaceOfHeld([]content.ID) ([]share.SharedSpace, error)
}

// space says what the deletion of some replicas frees.
type space []share.SharedSpace

// measureSpace reads the lists of files of the replicas. After an error, their deletion is taken to free nothing.
func (cs *Inventory) measureSpace(ids []content.ID) (s space) {
	if store, can := cs.Store.(sharingFilesStore); can {
		s, _ = store.SpaceOfHeld(ids)
		return s
	}

	for _, id := range ids {
		x, _ := cs.Replica(id)
		s = append(s, share.SharedSpace{Replicas: []content.ID{id}, Bytes: x.Bytes})
	}
	return s
}

func (s space) countAll() int64 {
	return s.countFreed(func(content.ID) bool { return true })
}

// countFreed returns the bytes that are free when some of the replicas are deleted.
func (s space) countFreed(goes func(content.ID) bool) (bytes int64) {
	stays := func(id content.ID) bool { return !goes(id) }
	for _, part := range s {
		if !slices.ContainsFunc(part.Replicas, stays) {
			bytes += part.Bytes
		}
	}
	return bytes
}

// chooseToFree returns replicas whose deletion frees some bytes, or none if even all are too few. It prefers those that come
// first, and chooses none that is not needed.
func (s space) chooseToFree(bytes int64, candidates []content.ID) []content.ID {
	if s.countAll() < bytes {
		return nil
	}

	stays := map[content.ID]bool{}
	goes := func(id content.ID) bool { return !stays[id] }
	for _, id := range slices.Backward(candidates) {
		stays[id] = true
		stays[id] = s.countFreed(goes) >= bytes
	}
	return slices.DeleteFunc(slices.Clone(candidates), func(id content.ID) bool { return stays[id] })
}

// roomTakersMax is for how many names a member measures the space of their versions.
const roomTakersMax = 8

// findRoomTaker returns the name whose earlier versions take the most space. It returns the zero value if even the largest
// histories have fewer bytes than a download lacks.
func (r *Room) findRoomTaker(missing int64) (taker report.RoomTaker) {
	byName := map[string][]content.ID{}
	newest := map[string]pinset.Binding{}
	sizes := map[string]int64{} // too large, if the versions share files
	for _, x := range r.spare {
		if x.isUnpinned {
			continue
		}
		held, _ := r.copies.Replica(x.id)
		sizes[x.lookup] += held.Bytes
		byName[x.lookup] = append(byName[x.lookup], x.id)
		if x.binding.Index >= newest[x.lookup].Index {
			newest[x.lookup] = x.binding
		}
	}
	lookups := slices.SortedFunc(maps.Keys(sizes), func(a, b string) int { return cmp.Or(cmp.Compare(sizes[b], sizes[a]), cmp.Compare(a, b)) })

	var most, all int64
	for _, lookup := range lookups[:min(len(lookups), roomTakersMax)] {
		bytes := r.copies.measureSpace(byName[lookup]).countAll()
		all += bytes
		if bytes > most {
			most = bytes
			taker = report.RoomTaker{Name: newest[lookup].Name, By: newest[lookup].By}
		}
	}

	if all < missing && len(lookups) <= roomTakersMax {
		return report.RoomTaker{}
	}
	return taker
}
