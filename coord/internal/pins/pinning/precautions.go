package pinning

import (
	"slices"

	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share/content"
)

// Replacement has the facts about a request that gives a name to a new version.
type Replacement struct {
	Others           []report.Peer // see ListOtherPinners; without the devices that have left
	IsEditedDownload bool          // the new version is at the path to which this device has downloaded the current one
	IsEmptyDir       bool
	CurrentSize      int64

	// The base is the version that the new one continues: the last one of this device and path, or the one that it has
	// downloaded. If there is none, it is the current one.
	Difference    // from the base
	IsBaseCurrent bool

	AllowsEmpty bool
}

// Objection is why a request must not go on unless a person agrees.
type Objection string

const (
	NoObjection Objection = ""
	EmptyDir    Objection = "empty" // an empty directory would replace a full one
)

// Precautions are taken before a name moves.
type Precautions struct {
	Objection Objection
	KeepFor   []report.Peer // devices for which the current version gets a second name
}

// JudgeReplacement decides what must happen before a name moves, so that nobody's last copy goes by a routine.
func JudgeReplacement(r Replacement) Precautions {
	var p Precautions
	if !r.IsEditedDownload {
		p.KeepFor = r.Others
	}
	replacesFiles := r.removesAnything() || (!r.IsBaseCurrent && r.Size < r.CurrentSize)
	if r.IsEmptyDir && replacesFiles && !r.AllowsEmpty {
		return Precautions{Objection: EmptyDir}
	}
	return p
}

// ListOtherPinners returns the other devices that rely on the binding b. history is that of its name, and may be empty.
// isOwn is true if self has pinned it as well.
func ListOtherPinners(b report.Binding, history []report.Binding, self report.Peer) (others []report.Peer, isOwn bool) {
	pinners := ListPinners(history, b.ID)
	if !slices.Contains(pinners, b.By) {
		pinners = slices.Insert(pinners, 0, b.By)
	}
	isOwn = slices.Contains(pinners, self)
	return slices.DeleteFunc(pinners, func(p report.Peer) bool { return p == self }), isOwn
}

// HasAnyCopy reports whether a member has a replica, even if that member is offline now.
func HasAnyCopy(p report.Pin) bool { return len(listReplicaOwners(p)) > 0 }

func listReplicaOwners(p report.Pin) []report.Peer {
	return slices.Concat(p.Copies, p.Unknown, p.Absent)
}

// MayPromiseVersions reports whether the user may be told that members keep the earlier versions of a name.
func MayPromiseVersions(v report.Versions) bool {
	hasCopy := func(one report.Version) bool { return len(one.Copies) > 0 }
	return len(v.Outdated) == 0 && slices.ContainsFunc(v.List, hasCopy)
}

// FindLastComplete returns the newest version of a device of which a member has a copy.
func FindLastComplete(v report.Versions, device report.Peer) (_ report.Version, found bool) {
	for _, one := range v.List {
		if one.By == device && len(one.Copies) > 0 && !one.IsRemoved {
			return one, true
		}
	}
	return report.Version{}, false
}

// ListCopies returns the members that have a version with this content.
func ListCopies(v report.Versions, id content.ID) []report.Peer {
	for _, one := range v.List {
		if one.ID == id {
			return one.Copies
		}
	}
	return nil
}

// HasNewestComplete reports whether one of these contents is the version that readers of a pinned name get.
func HasNewestComplete(v report.Versions, ids []content.ID) bool {
	i := slices.IndexFunc(v.List, func(one report.Version) bool { return len(one.Copies) > 0 })
	return i >= 0 && !v.List[i].IsRemoved && slices.Contains(ids, v.List[i].ID)
}
