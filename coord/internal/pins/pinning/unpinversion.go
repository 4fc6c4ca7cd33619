package pinning

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/pins/replica"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// This file removes the one version that a person names as NAME#ID, and never another one.

// VersionDiscard asks the members to delete versions of a name.
type VersionDiscard struct {
	Name      share.Name
	IDs       []content.ID
	After     uint64 // log index at which the version was replaced; 0: that is long ago
	IsDelayed bool   // it stays for a day
}

// UnpinCurrentVersion removes the version that a name is bound to. The one before becomes current. If there is none, the name
// is unpinned.
func (pn *Pinner) UnpinCurrentVersion(ctx context.Context, cl Client, name share.Name, expect report.Expect, order UnpinOrder) (*report.Unpinned, error) {
	versions, err := cl.Versions(ctx, name)
	if err != nil {
		return nil, err
	}
	current := versions.List[0]
	isExpected := current.IsCurrent && (expect == report.ExpectAny || expect == report.Expect(current.Index))
	if !isExpected {
		return nil, explainJustChanged(name)
	}

	before, step := JudgeWayBack(versions, cl.History(string(name)))
	switch step {
	case UnpinWholeName:
		return pn.UnpinName(ctx, cl, name, report.Expect(current.Index), order)
	case AwaitEarlier:
		return nil, Errorf(share.ErrRefused, "%s is the current version, and no member that is online has all of an earlier one", share.Escape(order.What)).
			WithHint("start the members that are offline; to remove all versions, leave out the # and the ID")
	}

	u, err := pn.beginUnpin(ctx, cl, order)
	if err != nil {
		return nil, err
	}
	now, err := readBoundVersion(ctx, cl, name, current.Binding)
	if err != nil {
		return nil, err
	}
	if err := u.keepCurrentForOthers(ctx, current.Binding, now); err != nil {
		return nil, err
	}
	index, err := pn.pinInPlaceOf(ctx, cl, before, now, current.Binding)
	if err != nil {
		return nil, err
	}

	done := &report.Unpinned{Index: index, Others: pn.mentionDevices(u.losers), Kept: u.done.Kept, Current: before.Binding, EndedExpiry: !now.Expires.IsZero()}
	goesAtOnce := u.takesAll()
	if !goesAtOnce && isAlsoOlderThan(before, versions) {
		done.StaysAsEarlier = true
		return done, nil
	}

	done.Later = !goesAtOnce && !u.keeps(current.ID)
	done.Silent, err = cl.DiscardVersion(ctx, VersionDiscard{name, []content.ID{current.ID}, index, !goesAtOnce})
	return done, err
}

// keepCurrentForOthers is called before the current version of a name is taken back. It is the last one of each member that has
// pinned it. The result is an error if this device may not take it back.
func (u *unpinning) keepCurrentForOthers(ctx context.Context, b report.Binding, current version) error {
	others, isOwn := u.pinner.listOtherPinners(ctx, u.client, b)
	if !isOwn {
		if err := u.checkRight(stakes{current: b, owners: others}); err != nil {
			return err
		}
	}

	for _, device := range others {
		if u.takesAll() || !hasMember(u.members, device) || IsSecondName(b.Name) {
			u.losers = append(u.losers, device)
			continue
		}
		kept, err := u.pinner.keepForDevice(ctx, u.client, current, device)
		if err != nil {
			return err
		}
		u.done.Kept = append(u.done.Kept, kept)
	}
	return nil
}

// isAlsoOlderThan reports whether somebody has gone back from another version to the current one. To take that back is no reason
// to delete a version from the past.
func isAlsoOlderThan(other report.Version, versions report.Versions) bool {
	current := versions.List[0]
	return slices.ContainsFunc(versions.List, func(v report.Version) bool { return v.ID == current.ID && v.Index < other.Index && !v.IsRemoved })
}

// WayBack is what happens to a name whose current version is removed.
type WayBack int

const (
	GoBack         WayBack = iota // an earlier version becomes current
	UnpinWholeName                // the name has no other version
	AwaitEarlier                  // it may have one, but none can be pinned now
)

// JudgeWayBack returns the version that follows the current one, which is the first in versions. history may be empty.
func JudgeWayBack(versions report.Versions, history []report.Binding) (report.Version, WayBack) {
	current := versions.List[0]
	hasOther := false
	for _, v := range versions.List {
		if v.ID == current.ID || v.IsRemoved {
			continue
		}
		if len(v.Copies) > 0 {
			return v, GoBack
		}
		hasOther = true
	}

	mayHaveOther := len(versions.Silent) > 0 && !replica.HasOnlyHad(history, current.ID)
	if hasOther || mayHaveOther {
		return report.Version{}, AwaitEarlier
	}
	return report.Version{}, UnpinWholeName
}

// pinInPlaceOf gives a name back to an earlier version. The terms of the current one may be the mistake that is taken back, so the
// earlier one keeps all its copies, and does not expire.
func (pn *Pinner) pinInPlaceOf(ctx context.Context, cl Client, earlier report.Version, now version, current report.Binding) (index uint64, _ error) {
	o := describeEarlier(earlier, now).PinOptions
	o.Replicas = max(o.Replicas, min(len(earlier.Copies), pinset.ReplicasMax))
	o.Expires = time.Time{}
	o.Name = share.Name(current.Name)
	o.Source = pn.groups.PinOf(share.Share{}).Source
	o.Expect = report.Expect(current.Index)
	return pinNewVersion(ctx, cl, o, current.ID)
}

// DeleteEarlierVersion answers a request for NAME#ID if that is not the current version. It returns unknown if there is no
// such version.
func (pn *Pinner) DeleteEarlierVersion(ctx context.Context, g report.Known, what share.What, unknown error, order UnpinOrder) (*report.Unpinned, error) {
	cl := pn.groups.Client(g.ID)
	name := what.Name
	versions, _ := cl.Versions(ctx, name) // empty after an error
	var ids []content.ID
	for _, v := range versions.List {
		files, _ := pn.openVersion(ctx, describeEarlier(v, version{PinOptions: PinOptions{Name: name}})) // one that can't be opened has only its own ID
		matches := strings.HasPrefix(v.ID.Hex(), what.Prefix) || (!files.ID.IsZero() && strings.HasPrefix(files.ID.Hex(), what.Prefix))
		if matches && !v.IsCurrent && !slices.Contains(ids, v.ID) {
			ids = append(ids, v.ID)
		}
	}
	if len(ids) == 0 {
		return nil, unknown
	}
	if err := pn.checkMayDelete(ctx, g, cl, versions, ids, order.What); err != nil {
		return nil, err
	}

	done := &report.Unpinned{IsEarlier: true, Later: HasNewestComplete(versions, ids)}
	var err error
	done.Silent, err = cl.DiscardVersion(ctx, VersionDiscard{Name: name, IDs: ids})
	return done, err
}

// checkMayDelete returns an error if the members would not delete these earlier versions.
func (pn *Pinner) checkMayDelete(ctx context.Context, g report.Known, cl Client, versions report.Versions, ids []content.ID, typed string) error {
	typed = share.Escape(typed)
	pins, err := cl.PinsOf(ctx, ids, wire.ReadFresh)
	switch {
	case err != nil:
		return err
	case len(pins) > 0:
		other := cmp.Or(cmp.Or(pins[0].Names...), pins[0].ID.String())
		return Errorf(share.ErrRefused, "%s is also pinned as %s", typed, share.Escape(other)).WithHint("first run p2pshare unpin %s", pn.cfg.Quote(other))
	case !pn.isAdmin(ctx, cl):
		forMembers := share.What{Name: share.Name(versions.List[0].Name), Prefix: ids[0].Short()} // an admin may not know a sealed name
		return Errorf(share.ErrRefused, "%s is an earlier version, which only an admin can delete", typed).
			WithHint("an admin can run p2pshare unpin %s --group %s", pn.cfg.Quote(forMembers.String()), pn.cfg.Quote(g.Name)).OfKind(kindDenied)
	case HasNewestComplete(versions, ids) && !isFirstAmong(versions, ids): // the first one may be what keeps the current one from its copies
		return Errorf(share.ErrRefused, "%s is the newest version that has copies", typed).WithHint("wait until the current one has copies, or unpin the whole name")
	}
	return nil
}

func isFirstAmong(versions report.Versions, ids []content.ID) bool {
	return slices.ContainsFunc(versions.List, func(v report.Version) bool { return v.IsFirst && slices.Contains(ids, v.ID) })
}
