package access

import (
	"context"
	"iter"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/patience"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/transfer/manifest"
	"github.com/p2pshare/p2pshare/share/report"
)

// ScopeOfCopy returns the scope of a copy that this peer makes. The parameter told is the scope of the original,
// or nil if it is unknown. If that scope is unknown, or includes only one peer, the copy is only for this
// peer.
func (ru *Rules) ScopeOfCopy(told *report.Scope) report.Scope {
	if told == nil || told.To != "" {
		return report.Scope{To: ru.Node.ID()}
	}
	return *ru.AsReceivedHere(told)
}

// AsReceivedHere returns a scope that a source has just reported, with the area that it means on this machine. The result
// for nil is nil.
func (ru *Rules) AsReceivedHere(told *report.Scope) *report.Scope {
	if told == nil {
		return nil
	}
	scope := *told
	isLocal := scope.LANOnly && scope.Bounds.Area.IsZero() // earlier versions report no area
	if own, isReported := scope.Bounds.Area.Around(); isReported || isLocal {
		scope.Bounds.Area = ru.Terms.Now().areaAround(own)
	}
	return &scope
}

// JudgeCopy decides about the asker's copy of the content of m, a manifest of this peer. The copy stands unless the user has
// removed, renamed or restricted its share, or a later version of it. Whether that share is served now does not matter. For a copy
// that does not stand, scope has its new restrictions, or is nil if the asker must stop seeding it.
func (ru *Rules) JudgeCopy(m report.Manifest, from Asker) (stands bool, scope *report.Scope, err error) {
	same, err := ru.Catalog.ByID(m.ID)
	if err != nil {
		return false, nil, err
	}
	isOther := func(r catalog.Record) bool { return !r.Own || !r.Owner.IsZero() || r.Name.Lookup() != m.Name.Lookup() }
	same = slices.DeleteFunc(same, isOther)
	if len(same) == 0 {
		revoked, err := ru.Catalog.LastRevoked(m.Name)
		return m.Seq > revoked, nil, err
	}

	if slices.ContainsFunc(same, func(r catalog.Record) bool { return !r.IsNarrowerThan(m.Scope, m.Until) }) {
		return true, nil, nil
	}
	allowed := slices.DeleteFunc(same, func(r catalog.Record) bool { return !from.ByID().isInScope(r.Scope) })
	return false, combineScopes(allowed, from.ScopeToTell), nil
}

// ScopeForDownload returns the scope of a downloaded copy of id. The argument told is the scope that the source has
// reported, or nil. The argument signed is the manifest by which the content was found, if there is one.
func (ru *Rules) ScopeForDownload(ctx context.Context, id content.ID, told *report.Scope, signed node.Envelope) (report.Scope, error) {
	_, shares, err := ru.Catalog.Files(id)
	if err != nil {
		return report.Scope{}, err
	}
	known, err := ru.Catalog.Restricted(id)
	if err != nil {
		return report.Scope{}, err
	}
	isReported := told != nil
	told = ru.completeFromManifest(ctx, told, signed)
	shares = slices.DeleteFunc(shares, func(r catalog.Record) bool { return ru.hasOnlyEqualBytes(r, id, signed.Sender) })
	open := slices.DeleteFunc(slices.Clone(shares), not(mayBeCopiedOpenly))
	switch { // if the user downloads one of this peer's restricted or ending shares, the copy must not be open to all peers
	case told == nil:
	case len(open) > 0:
		told = report.Both(told, combineScopes(open, catalog.Record.ScopeOfCopies))
	case len(shares) > 0:
		told = &report.Scope{To: ru.Node.ID()}
	case known != nil && isReported: // the source knows the bounds of today
		told = report.Both(told, new(known.WithoutBounds()))
	case known != nil:
		told = report.Both(told, known)
	}
	return ru.ScopeOfCopy(told), ctx.Err()
}

// hasOnlyEqualBytes reports whether the share r says nothing about a download of its content id from another publisher.
func (ru *Rules) hasOnlyEqualBytes(r catalog.Record, id content.ID, publisher peer.ID) bool {
	switch {
	case publisher == "" || publisher == ru.Node.ID() || r.HeldBack != "":
		return false
	case r.Own:
		isForCertainPeople := r.Scope.To != "" && ru.isAddedForOthers(r)
		return !isForCertainPeople || r.ID != id
	}
	// Without the publisher, the download may need the bytes of r, which only a private copy can have.
	return r.Scope.To == "" && r.Scope.LANOnly && ru.Node.Connected(publisher)
}

// mayBeCopiedOpenly reports whether a second copy of r on this machine may be passed on, within the bounds of r.
func mayBeCopiedOpenly(r catalog.Record) bool { return IsPublicForGood(r) || (IsPublic(r) && !r.Own) }

// completeFromManifest adds to a reported scope what only the manifest reveals, because it came from a DHT, or from a peer of
// an earlier version. The result is nil if the scope stays unknown.
func (ru *Rules) completeFromManifest(ctx context.Context, told *report.Scope, signed node.Envelope) *report.Scope {
	if signed.Sender == "" {
		return told
	}
	m, err := manifest.Open(signed, time.Now())
	if err != nil {
		return told
	}
	if told == nil {
		told = ru.InferScope(ctx, m)
	}
	if told == nil || !told.Bounds.Until.IsZero() {
		return told
	}
	return report.Both(told, &report.Scope{Bounds: report.Bounds{Until: m.Until}})
}

const inferMax = 3 * time.Second

// InferScope finds out the scope of a share if no peer has reported it. This happens if the publisher and the
// sender of the manifest m run an early version of p2pshare. A public share has a record in the public DHT. A
// LAN-only share has one only in the DHT of the local network. InferScope returns nil if there is no record.
func (ru *Rules) InferScope(ctx context.Context, m report.Manifest) *report.Scope {
	ctx, cancel := patience.WithTimeout(ctx, inferMax)
	defer cancel()
	if !ru.Node.WaitDHT(ctx) {
		return nil
	}
	key := manifest.Key(m.Publisher, m.Name.Digest())
	has := func(values iter.Seq[[]byte]) bool {
		for v := range values {
			if w, err := manifest.OpenRecord(m.Publisher, m.Name.Digest(), v, time.Now()); err == nil && !w.Withdrawn && w.Manifest.ID == m.ID {
				return true
			}
		}
		return false
	}
	switch {
	case has(ru.Node.WideValues(ctx, key)):
		return &report.Scope{}
	case has(ru.Node.Values(ctx, key)):
		return &report.Scope{LANOnly: true}
	}
	return nil
}

// KnownScope returns the scope of the content with this ID, or nil if it is unknown. The parameter told is the
// scope that a source of the content has reported, or nil. It is only used if this peer has not recorded a
// scope.
func (ru *Rules) KnownScope(id content.ID, told *report.Scope) (*report.Scope, error) {
	_, shares, err := ru.Catalog.Files(id)
	if err != nil {
		return nil, err
	}
	present := func(r catalog.Record) *report.Scope { return new(ru.PresentScope(r.Share)) }
	if scope := combineScopes(shares, present); scope != nil {
		return scope, nil
	}
	scope, err := ru.Catalog.Restricted(id)
	if (scope == nil || scope.Public()) && told != nil {
		scope = new(ru.ScopeOfCopy(told))
	}
	if scope != nil {
		scope = new(scope.WithoutBounds())
	}
	return scope, err
}

// RememberRead is called when the user reads content without saving it. If the content is only for this peer,
// RememberRead records this restriction, so that a later download of it is not seeded.
func (ru *Rules) RememberRead(told report.Scope, ids ...content.ID) {
	if scope := ru.ScopeOfCopy(&told); ru.IsPrivate(scope) {
		if err := ru.Catalog.Restrict("", scope, ids...); err != nil {
			ru.Log.Warn("saving the access restriction of a file failed", "id", ids[0], "err", err)
		}
	}
}

// KeepRestriction stores the restriction of a share that is about to be removed, so that it still applies to its
// path in other shares. The end of the user's own share is a restriction too.
func (ru *Rules) KeepRestriction(r catalog.Record) error {
	cause := ru.RestrictionOfShare(r).Cause
	r.Scope = ru.PresentScope(r.Share)
	isClosed := ru.Node.InClosedNetwork() && !r.WasOpen && r.Scope.To == ""
	if r.Own {
		r.Scope.Bounds = r.BoundsOfUser()
	}
	if !r.Owner.IsZero() || (r.Scope.IsUnlimited() && !isClosed) {
		return nil
	}
	ids := []content.ID{r.ID}
	err := ru.Catalog.ContentsOfShare(r.Key, func(id content.ID, _ int64) {
		if id != r.ID {
			ids = append(ids, id)
		}
	})
	if err == nil && isClosed {
		err = ru.Catalog.KeepInNetwork(ids)
	}
	if err != nil || r.Scope.IsUnlimited() {
		return err
	}
	if !ru.IsPrivate(r.Scope) { // a replica has no path, so isRestrictedInPin needs the IDs
		ids = slices.DeleteFunc(ids, func(id content.ID) bool { return id != r.ID && !ru.mayBeReplica(id) })
	}
	return ru.RestrictPath(r.Path, catalog.Restriction{Scope: r.Scope, Cause: cause}, ids)
}

func (ru *Rules) mayBeReplica(id content.ID) bool {
	_, isStored, err := ru.Catalog.Replicas.GetStored(id)
	return isStored || err != nil
}

// RestrictPath records a restriction for a path and its contents. A download never loosens what the user has restricted.
func (ru *Rules) RestrictPath(path string, r catalog.Restriction, ids []content.ID) error {
	return ru.RestrictPaths([]string{path}, r, ids)
}

// RestrictPaths is RestrictPath for any number of paths.
func (ru *Rules) RestrictPaths(paths []string, r catalog.Restriction, ids []content.ID) error {
	byResult := map[catalog.Restriction][]string{}
	for _, path := range paths {
		earlier, err := ru.Catalog.RestrictionAt(path)
		if err != nil {
			return err
		}
		result := r
		if earlier != nil && earlier.Cause == catalog.CauseUser && r.Cause != catalog.CauseUser {
			result = catalog.Restriction{Scope: *report.Both(&earlier.Scope, &r.Scope), Cause: catalog.CauseUser}
		}
		byResult[result] = append(byResult[result], path)
	}

	if len(byResult) == 1 { // usually, and then one transaction is enough
		for result := range byResult {
			return ru.Catalog.RestrictPaths(result, paths, ids)
		}
	}
	for result, paths := range byResult {
		if err := ru.Catalog.RestrictPaths(result, paths, nil); err != nil {
			return err
		}
	}
	return ru.Catalog.RestrictPaths(r, nil, ids)
}
