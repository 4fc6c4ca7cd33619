package pinning

import (
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/coord/report"
)

// ListEvicted returns the dates of the versions that have gone for lack of room between two polls. A member does not decline a
// version that it has only thinned.
func ListEvicted(before, after report.Versions) (dates []time.Time) {
	for _, v := range before.List {
		isListed := slices.ContainsFunc(after.List, func(other report.Version) bool { return other.ID == v.ID })
		isSilent := func(member report.Peer) bool { return slices.Contains(after.Silent, member) }
		hasDeclined := func(member report.Peer) bool { return slices.Contains(after.Declined[member], v.ID) }
		holders := slices.Concat(v.Copies, v.Damaged)
		isGone := !isListed && !slices.ContainsFunc(holders, isSilent)
		if isGone && slices.ContainsFunc(holders, hasDeclined) {
			dates = append(dates, time.UnixMilli(v.At).UTC())
		}
	}
	return dates
}
