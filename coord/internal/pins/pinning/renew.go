package pinning

import (
	"cmp"
	"context"
	"slices"

	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share"
)

// This file pins the new state of files that have changed before the members could copy them.

// renewIfChanged updates o. It returns nil if the files are not the reason why the members fail.
func (pn *Pinner) renewIfChanged(ctx context.Context, o *ownedPin, p report.Pin) (*Job, error) {
	sh, ok := pn.findRecord(*o)
	if !ok {
		return nil, nil
	}
	path := share.Escape(o.path)
	if isMissing(o.path) {
		return nil, Errorf(share.ErrNotFound, "%s was moved or deleted before the members could copy it", path).WithHint("bring it back, or pin it from its new place")
	}
	isUnchanged, err := pn.records.IsUnchanged(ctx, sh)
	if err != nil || (isUnchanged && sh.ID == o.id) {
		return nil, nil // after an error, the next check tries again
	}
	return pn.renewPin(ctx, o, p)
}

// renewPin pins the present state of the files in place of p, unless the name has got another version. It updates o.
func (pn *Pinner) renewPin(ctx context.Context, o *ownedPin, p report.Pin) (*Job, error) {
	if o.renewals.IsHopeless() {
		return nil, Errorf(nil, "%s keeps changing, so the members can't copy it", share.Escape(o.path)).WithHint("close the program that writes it, and pin it again with --replace")
	}
	cl := pn.groups.Client(o.group)
	name := cmp.Or(pn.findBoundName(p, o.name), o.name)
	b, err := cl.Resolve(ctx, string(name), wire.ReadFresh)
	if err != nil {
		return nil, err
	}
	if _, isOwn := pn.listOtherPinners(ctx, cl, b); b.ID != o.id || !isOwn {
		return nil, Errorf(share.ErrRefused, "%s was changed before the members could copy it, and %s has pinned another version since", share.Escape(o.path), pn.peerDisplayName(b.By))
	}
	before := pn.readInventory(ctx, pn.describeShared(*o, p))
	order := Order{Target: Target{Path: o.path}, renewedName: name, renewedIndex: report.Expect(b.Index), busy: o.renewals.ListRestless()}
	order.PathOptions = PathOptions{Replicas: p.Replicas, Expires: p.Expiry(), Adopt: pn.isAdopted(p.ID)}
	order.renewedOriginal = p.Source.OriginalOf(name)
	job, err := pn.beginPinOfPath(ctx, o.group, order)
	if err != nil {
		return nil, err
	}
	pn.finishRecord(ctx, job.here, false, nil)
	isNew := job.ID != o.id
	o.id = job.ID
	o.leftOut = job.here.restless
	if isNew {
		o.renewals = o.renewals.After(pn.listChanged(ctx, before, pn.describeShared(*o, p)))
	}
	return job, nil
}

// describeShared describes the version that o has now, as this device shares it. p is the pin of any of its versions.
func (pn *Pinner) describeShared(o ownedPin, p report.Pin) version {
	return version{PinOptions: PinOptions{Name: o.name, ID: o.id, Kind: p.Kind}, sources: []report.Peer{pn.self}}
}

func (pn *Pinner) listChanged(ctx context.Context, before Inventory, now version) (paths []share.Path) {
	for e, err := range pn.readEntries(ctx, now) {
		if err != nil {
			break
		}
		if e.Kind == share.KindFile && before.HasOtherContent(e) {
			paths = append(paths, e.Path)
		}
	}
	return paths
}

// continueWith makes job describe the renewed pin, and keeps what the request itself has replaced and shared.
func (job *Job) continueWith(renewed *Job) {
	job.Renewed = job.Renewed || renewed.ID != job.ID
	job.ID = renewed.ID
	job.Index = renewed.Index
	job.Kind = renewed.Kind
	job.LeftOut = renewed.LeftOut
	job.Problems = renewed.Problems
	job.here.restless = renewed.here.restless
	job.here.isPatched = renewed.here.isPatched
	job.Changes = cmp.Or(renewed.Changes, job.Changes)
	forOthers := slices.DeleteFunc(job.Kept, func(k report.KeptVersion) bool { return k.Device == "" && k.Path == "" })
	job.Kept = append(forOthers, renewed.Kept...)
}
