package access

import (
	"fmt"
	"slices"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/report"
)

// The peers of a swarm learn of each other. So a swarm belongs to one share, one group's pin or one synced folder, and never to
// a content, which shares with different audiences can have in common.

// FindSwarm reports whether the asker may meet the other peers that download a share from this one, and returns the key of
// their swarm. The key must stay on this machine. If a later call returns another key, the asker has left the first swarm.
func (ru *Rules) FindSwarm(share wire.ShareRef, from Asker) (key string, ok bool) {
	if from.IsOutsider {
		return "", false
	}
	if share.Folder != "" {
		return ru.findFolderSwarm(share.Folder, from)
	}
	if r, ok := ru.FindNamedShare(share, from); ok {
		return ru.findShareSwarm(r, from)
	}
	for _, id := range ru.listPossibleIDs(share) {
		if share.Proves(from.ID, id, "") && ru.servesPin(id, from) {
			return ru.findPinSwarm(id, from)
		}
	}
	return "", false
}

// FindAudience is FindSwarm for an asker that names only a content. It refuses if the asker may have come for shares with
// different audiences, or for a file inside an unlisted share, which it may know from elsewhere.
func (ru *Rules) FindAudience(id content.ID, from Asker) (key string, ok bool) {
	scope, err := ru.ScopeFor(id, from)
	if err != nil || scope == nil || scope.To != "" || from.IsOutsider {
		return "", false
	}
	keys, err := ru.listAudiences(id, from)
	if len(keys) == 0 && !scope.Unlisted { // this peer is still downloading it
		keys = []string{nameListedAudience(*scope)}
	}
	if err != nil || len(slices.Compact(keys)) != 1 {
		return "", false
	}
	return keys[0], keys[0] != ""
}

// listAudiences returns a key for each record or replica from which the asker may get a content. The key is empty if its peers
// must not meet.
func (ru *Rules) listAudiences(id content.ID, from Asker) (keys []string, _ error) {
	found, err := ru.Catalog.FilesOf([]content.ID{id})
	if err != nil {
		return nil, err
	}
	for _, r := range slices.DeleteFunc(found[id].Shares, not(ru.MayDownload(from))) {
		keys = append(keys, ru.nameAudience(id, r, from))
	}
	isStored, err := ru.Catalog.Replicas.HasContent(id)
	if isStored {
		key, _ := ru.findPinSwarm(id, from)
		keys = append(keys, key)
	}
	return keys, err
}

func (ru *Rules) nameAudience(id content.ID, r catalog.Record, from Asker) (key string) {
	switch {
	case r.Scope.ByID:
		key, _ = ru.findPinSwarm(r.ID, from)
	case r.Stage != catalog.StageLive || r.Scope.To != "":
	case !r.Scope.Unlisted:
		key = nameListedAudience(r.Scope)
	case r.ID == id:
		key, _ = ru.findShareSwarm(r, from)
	}
	return key
}

// nameListedAudience returns the key of the listed shares with this scope, which are all for the same people.
func nameListedAudience(scope report.Scope) string {
	if scope.LANOnly {
		return "local network"
	}
	return "everybody"
}

func (ru *Rules) findFolderSwarm(folder string, from Asker) (key string, ok bool) {
	dir, ok := ru.FindSyncedDir(folder)
	if !ok || !ru.Synced(dir, from.ID) {
		return "", false
	}
	return "folder " + folder, true
}

// findShareSwarm returns the swarm of a share that the asker may download.
func (ru *Rules) findShareSwarm(r catalog.Record, from Asker) (key string, ok bool) {
	isOutsideArea := !r.Area.IsZero() && !from.isLocalFor(r.Share)
	maySeed := r.Scope.To == "" && !isOutsideArea
	if !maySeed || ru.IsBlocked(r.ID) || ru.WithholdsListing(r, from) {
		return "", false
	}
	return fmt.Sprintf("share %s %q %q", r.ID, r.Name, r.Path), true
}

func (ru *Rules) findPinSwarm(id content.ID, from Asker) (key string, ok bool) {
	if ru.FindPinGroup == nil || ru.IsBlocked(id) {
		return "", false
	}
	group, ok := ru.FindPinGroup(from.ID, id)
	if !ok {
		return "", false
	}
	return fmt.Sprintf("pin %s %s", id, group), true
}

// servesPin reports whether the asker can copy all of a pinned content from this peer.
func (ru *Rules) servesPin(id content.ID, from Asker) bool {
	replica, ok, _ := ru.Catalog.Replicas.Get(id) // after an error, a share may still have the content
	if ok && replica.Stage == catalog.ReplicaComplete && !replica.Adopted {
		return ru.MayReadReplica(id, from)
	}
	return slices.ContainsFunc(ru.listRecords(id), func(r catalog.Record) bool { return IsPublic(r) && from.ByID().Allows(r) })
}

// FindNamedShare returns the share that a reference means, if the asker may download it. A share that was replaced while the
// asker downloaded it has the ID and the size of the asker's version.
func (ru *Rules) FindNamedShare(share wire.ShareRef, from Asker) (_ catalog.Record, ok bool) {
	if share.IsPin || share.Folder != "" {
		return catalog.Record{}, false
	}
	isAllowed := func(r catalog.Record) bool { return r.Stage == catalog.StageLive && from.Allows(r) }
	if earlier, ok := ru.named.find(share, from.ID); ok {
		r, ok, _ := ru.Catalog.ByPath(earlier.path) // after an error, the search below decides
		isContinued := ok && r.Name == earlier.name && (r.ID == earlier.id || r.Watch != nil)
		if isContinued && isAllowed(r) {
			r.ID = earlier.id
			r.Size = earlier.size
			return r, true
		}
	}
	for _, id := range ru.listPossibleIDs(share) {
		allowed := slices.DeleteFunc(ru.listRecords(id), not(isAllowed))
		isMeantByID := len(allowed) == 1 && share.Proves(from.ID, id, "")
		for _, r := range allowed {
			if isMeantByID || share.Proves(from.ID, id, r.Name) {
				ru.named.put(share, from.ID, r)
				return r, true
			}
		}
	}
	return catalog.Record{}, false
}

// swarmCandidatesMax is how many content IDs with the same beginning are compared with a reference.
const swarmCandidatesMax = 64

func (ru *Rules) listPossibleIDs(share wire.ShareRef) []content.ID {
	prefix, ok := share.DecodePrefix()
	if !ok {
		return nil
	}
	ids, _ := ru.Catalog.ListRootIDs(prefix, swarmCandidatesMax) // after an error, the asker downloads alone
	return ids
}

func (ru *Rules) listRecords(id content.ID) []catalog.Record {
	records, _ := ru.Catalog.ByID(id) // after an error, the asker downloads alone
	return records
}
