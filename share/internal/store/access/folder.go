package access

import (
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/report"
)

// Folder describes a directory that is about to be shared, sent or pinned.
type Folder struct {
	Audience report.Scope // unlisted for an offer or a link
	Bounds   report.Bounds
	// IsTransfer is true for an offer, a link or a pin. The user chooses its receivers, wherever they are.
	IsTransfer bool
	// IsRefresh is true if an existing share gets a new version, and IsAutomatic if that is because it is watched.
	IsRefresh, IsAutomatic bool
}

// LeavesOut reports whether the folder must lack an entry with a restriction. isPrivate says that the restriction allows only
// this device.
//
// A folder that a person names goes whole, except for what this device's user has restricted, and for private downloads if it
// is for everybody. A download that arrives in a watched folder keeps the limits of its original.
func (f Folder) LeavesOut(r catalog.Restriction, isPrivate bool) bool {
	switch {
	case r.Cause == catalog.CauseLeftOut:
		return f.IsRefresh
	case r.Cause == catalog.CauseUser || f.IsAutomatic:
		return f.Widens(r.Scope)
	}
	isForEverybody := !f.IsTransfer && f.Audience.To == "" // anybody may guess the name of an unlisted folder
	return isPrivate && isForEverybody
}

// Widens reports whether the folder is for more people than a restriction, or lasts longer. Most shares have an area that no
// person has asked for, so it counts only with LANOnly.
func (f Folder) Widens(restriction report.Scope) bool {
	if f.IsTransfer || !restriction.LANOnly {
		restriction.Bounds.Area = report.Area{}
	}
	return f.Audience.Wider(restriction) || Exceeds(f.Bounds, restriction.Bounds)
}

// RestrictionOfShare returns the restriction that a share puts on its path.
func (ru *Rules) RestrictionOfShare(r catalog.Record) catalog.Restriction {
	cause := catalog.CauseDownload
	if ru.isAddedForOthers(r) {
		cause = catalog.CauseUser
	}
	r.Scope = ru.PresentScope(r.Share)
	return catalog.Restriction{Scope: *r.ScopeOfCopies(), Cause: cause}
}
