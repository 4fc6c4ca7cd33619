package groups

import (
	"cmp"
	"context"
	"slices"

	"github.com/p2pshare/p2pshare/cli/control/internal/pinning"
	"github.com/p2pshare/p2pshare/cli/fault"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/share"
)

// This file pins the new state of files that have changed before the members could copy them.

// renewIfChanged updates o. It returns nil if the files are not the reason why the members fail.
func (s *Server) renewIfChanged(ctx context.Context, o *ownedPin, p coord.Pin) (*Pinned, error) {
	sh, ok := s.findRecord(*o)
	if !ok {
		return nil, nil
	}
	path := share.Escape(o.path)
	if isMissing(o.path) {
		return nil, fault.Errorf(fault.NotFound, "%s was moved or deleted before the members could copy it", path).WithHint("bring it back, or pin it from its new place")
	}
	isUnchanged, err := s.records.IsUnchanged(ctx, sh)
	if err != nil || isUnchanged && sh.ID == o.id {
		return nil, nil // after an error, the next check tries again
	}
	return s.renewPin(ctx, o, p)
}

// renewPin pins the present state of the files in place of p, unless the name has got another version. It updates o.
func (s *Server) renewPin(ctx context.Context, o *ownedPin, p coord.Pin) (*Pinned, error) {
	if o.renewals.IsHopeless() {
		return nil, fault.Errorf(fault.Failed, "%s keeps changing, so the members can't copy it", share.Escape(o.path)).WithHint("close the program that writes it, and pin it again with --replace")
	}
	cl := s.cfg.Coord.Client(o.group)
	name := cmp.Or(s.findBoundName(p, o.name), o.name)
	b, _, err := cl.Resolve(ctx, string(name), coord.ReadOptions{})
	if err != nil {
		return nil, err
	}
	if _, isOwn := s.listOtherPinners(cl, b); b.ID != o.id || !isOwn {
		return nil, fault.Errorf(fault.Refused, "%s was changed before the members could copy it, and %s has pinned another version since", share.Escape(o.path), s.peerDisplayName(b.By))
	}
	before := s.readInventory(ctx, s.describeShared(*o, p))
	order := pinOrder{seen: coord.Expect(b.Index), renewedName: name, leftOut: o.renewals.ListRestless()}
	order.PinRequest = PinRequest{Group: o.group.String(), What: o.path, Path: o.path, Replicas: p.Replicas, Expires: pinning.ExpiryOf(p),
		Hidden: p.Source.OriginalOf(name).Hidden, Adopt: s.isAdopted(p.ID)}
	done, _, err := s.shareAndPin(ctx, s.cfg.Coord, order)
	if err != nil {
		return nil, err
	}
	s.finishRecord(ctx, done.here, false, nil)
	isNew := done.ID != o.id
	o.id, o.leftOut = done.ID, done.here.restless
	if isNew {
		o.renewals = o.renewals.After(s.listChanged(ctx, before, s.describeShared(*o, p)))
	}
	return done, nil
}

// describeShared describes the version that o has now, as this device shares it. p is the pin of any of its versions.
func (s *Server) describeShared(o ownedPin, p coord.Pin) version {
	return version{PinOptions: coord.PinOptions{Name: o.name, ID: o.id, Kind: p.Kind}, sources: []coord.Peer{s.self()}}
}

func (s *Server) listChanged(ctx context.Context, before pinning.Inventory, now version) (paths []share.Path) {
	for e, err := range s.readEntries(ctx, now) {
		if err != nil {
			break
		}
		if e.Kind == share.KindFile && before.HasOtherContent(e) {
			paths = append(paths, e.Path)
		}
	}
	return paths
}

// continueWith makes d describe the renewed pin, and keeps what the request itself has replaced and shared.
func (d *Pinned) continueWith(renewed *Pinned) {
	d.Renewed = d.Renewed || renewed.ID != d.ID
	d.ID, d.Index, d.Kind = renewed.ID, renewed.Index, renewed.Kind
	d.LeftOut, d.Problems, d.here.restless = renewed.LeftOut, renewed.Problems, renewed.here.restless
	d.Changes = cmp.Or(renewed.Changes, d.Changes)
	forOthers := slices.DeleteFunc(d.Kept, func(k KeptVersion) bool { return k.Device == "" && k.Path == "" })
	d.Kept = append(forOthers, renewed.Kept...)
}
