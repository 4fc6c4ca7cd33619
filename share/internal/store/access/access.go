// Package access decides who may download a share.
//
// The owner of a share sets its report.Scope: all peers, only the local network, only one peer, or unlisted,
// which means all peers that know the name or the ID. In addition:
//
//   - The receiver of an offer may download what the record of that offer lists, but does not learn of other shares:
//     Rules.MayDownload. The same goes for the devices of a synced folder.
//   - While a download runs, its data is served to the peers that may download the finished copy:
//     Rules.FindTransfer in unfinished.go.
//   - A downloaded copy has the restrictions of its source: Rules.ScopeOfCopy and ScopeForDownload in copy.go. A file that
//     another peer shares only with this peer is not re-shared until the user adds it.
//   - A copy also inherits the area and the end of its original, and is in no list: Asker.ScopeToTell.
//   - A share with an area rests in other local networks (area.go), until its user agrees to more (extension.go).
//   - It also stays out of mobile data and of the tunnels that its area lacks, and a LAN-only one out of all: judgeRoutes.
//   - Pinned content is served by its ID alone, as replicas are. Only the index of its group has its name.
//   - The shares of a closed network are held back in any other: EnterNetwork.
//   - A restriction outlives its share. The catalog remembers it by its path, until the
//     owner adds the file again: Rules.KeepRestriction.
//   - A restriction holds under each spelling of its path. Shares of earlier releases that ignore one are suspended: migrate.go.
//   - A directory goes whole, with two exceptions: Folder.LeavesOut.
//   - A download or a pin withholds the entries that the user has restricted: Rules.DropWithheld in inner.go.
//   - The peers that download one share may learn of each other, but not of those of another: Rules.FindSwarm.
//   - A share can be paused, can expire, and can end with the command that has added it: Situation.Judge.
//   - A peer behind a port proxy is not on the local network. In a closed network, an outsider gets only the shares
//     for itself: Asker.Allows.
//
// The package does not check whether a peer or a content is blocked. Its callers do that first (package
// trust). Package add decides about files that were restricted before and are added again, because it can
// warn the user. Begin with Rules.MayDownload.
package access

import (
	"cmp"
	"log/slog"
	"slices"
	"sync"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/spelling"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/report"
)

// Any accepts every share. Use it for content that stays on this machine.
func Any(catalog.Record) bool { return true }

// IsPublic reports whether all peers may download the share r.
func IsPublic(r catalog.Record) bool { return r.Scope.To == "" && !r.Scope.LANOnly && !r.IsOnHold() }

// IsPublicForGood is like IsPublic, but false for a share that ends by itself.
func IsPublicForGood(r catalog.Record) bool { return IsPublic(r) && r.Term.IsZero() }

// Own returns the condition for the shares whose files may be used for a download: IsPublic if the
// downloaded content will be passed on to other peers, and otherwise Any.
func Own(passedOn bool) func(catalog.Record) bool {
	if passedOn {
		return IsPublic
	}
	return Any
}

type Config struct {
	Node      *node.Node
	Catalog   *catalog.Catalog
	Transfers *fetch.Transfers // running downloads
	// Offered reports whether a peer may get the file or directory at path from the offer with this ID.
	Offered func(id, path string, to peer.ID) bool
	// Synced reports whether a peer is one of the devices of the synced folder at dir.
	Synced func(dir string, with peer.ID) bool
	// SyncExcludes reports whether the synced folder at dir excludes the file at an absolute path.
	SyncExcludes func(dir, file string) bool
	// FindSyncedDir returns the path of the synced folder with this ID.
	FindSyncedDir func(id string) (dir string, ok bool)
	Terms         *Terms
	// IsTemporary is true if the peer runs only as long as its commands.
	IsTemporary bool
	// IsMember, which may be nil, reports whether a peer is in a group with this one.
	IsMember func(peer.ID) bool
	// StoresPin, which may be nil, reports whether a peer is a member of a known group that has pinned a content.
	StoresPin func(peer.ID, content.ID) bool
	// IsBlocked reports whether a content is blocked. It is only for swarms, because the callers of FindSwarm have no ID.
	IsBlocked func(content.ID) bool
	// FindPinGroup, which may be nil, returns the ID of such a group.
	FindPinGroup func(peer.ID, content.ID) (group string, ok bool)
	Log          *slog.Logger
}

// Rules decide who may download content from this peer. The content can belong to a share, to a download that
// is still running, or to a completed download that this peer re-shares. Their methods are safe for
// concurrent use.
type Rules struct {
	Config
	arriving arrivingPaths
	named    namedVersions
}

func New(c Config) *Rules {
	return &Rules{Config: c, arriving: arrivingPaths{at: map[string][]report.Scope{}}}
}

// MayDownload returns a function that reports whether the asker may download a share whose ID it knows. It
// returns true if Allows accepts the share, or if it is the record of an offer to the asker.
func (ru *Rules) MayDownload(to Asker) func(catalog.Record) bool {
	return func(r catalog.Record) bool {
		switch {
		case r.Stage == catalog.StageSynced:
			return ru.Synced(r.Path, to.ID)
		case r.Owner.Kind == report.OwnerOffer:
			return ru.Offered(r.Owner.ID, r.Path, to.ID)
		}
		return to.ByID().Allows(r)
	}
}

// MayReadReplica reports whether an asker may download a file that this peer stores for a group. Knowing its ID is enough,
// except for an outsider. Outside the closed network in which the file was stored, the asker must be in a group with this peer.
// The same goes for a file in a pinned directory that the user has restricted.
func (ru *Rules) MayReadReplica(id content.ID, from Asker) bool {
	isForMembers := ru.Catalog.IsHeldBack(id) || ru.isRestrictedInPin(id)
	return !from.IsOutsider && (!isForMembers || isTrue(from.isMember))
}

// ScopeFor returns the scope that is reported to an asker for the content with this ID: the least restrictive
// scope of the shares and running downloads that the asker may know of, or nil.
func (ru *Rules) ScopeFor(id content.ID, from Asker) (*report.Scope, error) {
	found, err := ru.Catalog.SharesWith(id)
	if err != nil {
		return nil, err
	}
	shares := ru.DropWithheld(found, from).Shares
	if scope := combineScopes(slices.DeleteFunc(shares, not(from.Allows)), from.ScopeToTell); scope != nil {
		return scope, nil
	}
	if stored, err := ru.Catalog.Replicas.HasContent(id); (stored && ru.MayReadReplica(id, from)) || err != nil {
		return &report.Scope{Unlisted: true}, err // this is a replica for a group; report it as unlisted, because the members know its ID
	}
	if t := ru.FindTransfer(id, from, from.Allows); t != nil {
		defer t.Release()
		if r, isSeeded := recordOfTransfer(t); isSeeded {
			return from.ScopeToTell(r), nil
		}
	}
	return nil, nil
}

// combineScopes returns the scope of content that is in the given shares, or nil if there are none. If one of them is
// public, the content is public.
func combineScopes(shares []catalog.Record, scopeOf func(catalog.Record) *report.Scope) *report.Scope {
	var public, restricted *report.Scope
	for _, r := range shares {
		switch scope := scopeOf(r); {
		case scope.IsUnlimited():
			return scope
		case scope.Public():
			public = scope
		default:
			restricted = report.Both(restricted, scope)
		}
	}
	return cmp.Or(public, restricted)
}

func not(matches func(catalog.Record) bool) func(catalog.Record) bool {
	return func(r catalog.Record) bool { return !matches(r) }
}

// IsPrivate reports whether a scope allows no peer except this one. Downloads get such a scope if their source
// shares them only with this peer.
func (ru *Rules) IsPrivate(s report.Scope) bool { return s.IsOnlyFor(ru.Node.ID()) }

// PresentScope returns who can download a share in the network that this peer is in.
func (ru *Rules) PresentScope(s report.Share) report.Scope {
	if s.HeldBack != "" {
		return report.Scope{To: ru.Node.ID()}
	}
	return s.Scope
}

// DescribeScope returns a text that tells the owner of this peer which peers a scope allows.
func (ru *Rules) DescribeScope(s report.Scope) string {
	if ru.IsPrivate(s) {
		return "you only"
	}
	return s.Who()
}

// arrivingPaths has the paths to which restricted downloads are being saved. Scans of watched directories use it,
// because they may find such a file before the catalog has recorded its restriction.
type arrivingPaths struct {
	mu sync.Mutex
	at map[string][]report.Scope // guarded by mu: for each real path, the scopes of the downloads that are being saved there; no empty slices
}

// RecordArrival records that a download with this scope is being saved at a place, until the caller calls the
// returned function done.
func (ru *Rules) RecordArrival(place spelling.Forms, scope report.Scope) (done func()) {
	path := place.Real()
	a := &ru.arriving
	if scope.IsUnlimited() {
		return func() {}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.at[path] = append(a.at[path], scope)
	return func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.at[path] = a.at[path][1:]
		if len(a.at[path]) == 0 { // this removes the oldest scope, which may belong to another download; but downloads to the same path mostly have the same scope
			delete(a.at, path)
		}
	}
}

// FindArrival looks for a running download that will be saved at a place, or at a directory that contains it. If
// matches accepts the scope of this download, FindArrival returns it. Otherwise it returns false.
func (ru *Rules) FindArrival(place spelling.Forms, matches func(report.Scope) bool) (scope report.Scope, ok bool) {
	a := &ru.arriving
	a.mu.Lock()
	defer a.mu.Unlock()
	for target, scopes := range a.at {
		if !(spelling.Forms{target}).Contains(place) {
			continue
		}
		for _, scope := range scopes {
			if matches(scope) {
				return scope, true
			}
		}
	}
	return scope, false
}
