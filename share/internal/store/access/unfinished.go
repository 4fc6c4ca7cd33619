package access

import (
	"path/filepath"
	"slices"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/report"
)

// FindTransfer returns a running download of the content with this ID from which the asker may read, or nil. The function
// allow reports whether the asker may download a share. The caller must release the result.
func (ru *Rules) FindTransfer(id content.ID, from Asker, allow func(catalog.Record) bool) *fetch.Transfer {
	return ru.Transfers.FindAccepted(id, func(t *fetch.Transfer) bool {
		return ru.mayReadTransfer(t, from, allow) && !(t.OnDemand && ru.hasCompleteContent(id))
	})
}

// FindTransferWithGroup is like FindTransfer, for a download that has a certain chunk group. Downloads with different audiences
// get an equal file independently.
func (ru *Rules) FindTransferWithGroup(id content.ID, index int64, from Asker, allow func(catalog.Record) bool) *fetch.Transfer {
	return ru.Transfers.FindAccepted(id, func(t *fetch.Transfer) bool { return t.HasGroup(index) && ru.mayReadTransfer(t, from, allow) })
}

// HasTransfer reports whether a neighbor may know of a running download whose content ID begins with prefix.
func (ru *Rules) HasTransfer(prefix []byte, allow func(catalog.Record) bool) bool {
	return slices.ContainsFunc(ru.Transfers.ListByPrefix(prefix), func(t *fetch.Transfer) bool {
		return ru.mayReadTransfer(t, Asker{}, allow)
	})
}

// mayReadTransfer judges a running download by the rules of what it will become.
func (ru *Rules) mayReadTransfer(t *fetch.Transfer, from Asker, allow func(catalog.Record) bool) bool {
	r, isSeeded := recordOfTransfer(t)
	switch {
	case !isSeeded || !allow(r):
		return false
	case r.Stage == catalog.StageSynced:
		return true
	case t.Seeding != nil && t.Seeding.Purpose == fetch.ForReplica:
		return isTrue(from.isMember) || ru.isArrivingReplicaForAll(t.ID)
	case r.Path != "":
		return ru.mayReadArrivingEntry(r, t.Entry, allow)
	}
	return ru.isUnsharedOrAllowed(t.ID, allow) // downloading a share again must not give it to more peers
}

// isArrivingReplicaForAll is the rule of MayReadReplica for a file that is not stored yet.
func (ru *Rules) isArrivingReplicaForAll(id content.ID) bool {
	return !ru.Catalog.IsHeldBack(id) && !ru.isRestrictedPart(id)
}

// mayReadArrivingEntry applies what the user has said about the directory dir, and about the path of an entry in it.
func (ru *Rules) mayReadArrivingEntry(dir catalog.Record, entry string, allow func(catalog.Record) bool) bool {
	share, _, err := ru.Catalog.StrictestShareAt(dir.Path)
	if err != nil || (share.Own && !allow(share)) {
		return false
	}
	return !ru.isRestrictedEntry(dir, filepath.Join(dir.Path, filepath.FromSlash(entry)))
}

// AllowsTransfer reports whether a peer is still in the audience of a result of FindTransfer. The function allow reports
// whether that peer may download a share.
func AllowsTransfer(t *fetch.Transfer, allow func(catalog.Record) bool) bool {
	r, isSeeded := recordOfTransfer(t)
	return isSeeded && allow(r)
}

// stageDownloading marks a record that stands for a running download, and is not in the catalog.
const stageDownloading catalog.Stage = "downloading"

// recordOfTransfer returns the record that stands for t. It has a path only if t belongs to a directory.
func recordOfTransfer(t *fetch.Transfer) (r catalog.Record, isSeeded bool) {
	scope := t.Scope()
	if scope == nil {
		return r, false
	}
	r = recordOfScope(*scope)
	if t.Seeding == nil {
		return r, true
	}
	r.Path = t.Seeding.Folder
	if t.Seeding.Purpose == fetch.ForSync {
		r.Stage = catalog.StageSynced
	}
	return r, true
}

func recordOfScope(scope report.Scope) catalog.Record {
	return catalog.Record{Share: report.Share{}.InheritScope(scope), Stage: stageDownloading}
}

// hasCompleteContent reports whether this peer has the complete content, as a share or a replica. In this case, other
// peers get the content from the share or replica, and not from the cache of an on-demand download.
func (ru *Rules) hasCompleteContent(id content.ID) bool {
	files, _, err := ru.Catalog.Files(id)
	if err != nil || len(files) > 0 {
		return true
	}
	stored, err := ru.Catalog.Replicas.HasContent(id)
	return stored || err != nil
}

// isUnsharedOrAllowed returns true if allow accepts one of the shares with this content, or if there is no such share.
func (ru *Rules) isUnsharedOrAllowed(id content.ID, allow func(catalog.Record) bool) bool {
	_, shares, err := ru.Catalog.Files(id)
	return err == nil && (len(shares) == 0 || slices.ContainsFunc(shares, allow))
}
