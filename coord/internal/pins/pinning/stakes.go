package pinning

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/pins/replica"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// An unpin takes only what belongs to its device. This file finds out whose versions a name has, and gives the first and the last one
// of each other member a second name.

// stakes says which devices rely on a name.
type stakes struct {
	current  report.Binding
	owners   []report.Peer    // the devices that have a version of the name
	bindings []report.Binding // of those versions, newest first
	versions report.Versions  // empty if the members were not asked
	isCut    bool             // only the members know the oldest bindings
}

func (s stakes) isKept() bool {
	second, _ := ParseSecondName(s.current.Name)
	return second.IsKept()
}

// mayBeUnpinnedBy decides about the right to unpin. A second name outlasts its device's membership, because that device may be lost.
func (s stakes) mayBeUnpinnedBy(device report.Peer, isAdmin bool, members []report.Member) bool {
	isAbandoned := !s.isKept() && findMember(members, s.owners) == ""
	return isAdmin || isAbandoned || slices.Contains(s.owners, device)
}

// readStakes asks the members only if the group's state does not have the answer. b is the current binding of a name.
func (u *unpinning) readStakes(ctx context.Context, b report.Binding) (s stakes, err error) {
	s.current = b
	if second, isSecond := ParseSecondName(b.Name); isSecond {
		s.owners = u.listOwnersOfSecondName(ctx, second, b)
		return s, nil
	}

	history := u.client.History(b.Name)
	isBehind := len(history) == 0 || history[0].Index < b.Index
	if isBehind {
		history = slices.Insert(history, 0, b)
	}
	s.isCut = isBehind || replica.MayBeCut(history)
	end := replica.FindEnd(history)

	isEarlierOfOther := func(one report.Binding) bool {
		return one.Index > end.Index && !one.ID.IsZero() && one.ID != b.ID && !u.pinner.isSelf(one.By)
	}
	if s.isCut || slices.ContainsFunc(history, isEarlierOfOther) {
		s.versions, err = u.client.Versions(ctx, share.Name(b.Name))
		if err != nil {
			return s, err
		}
		history = extendHistory(history, s.versions)
	}

	s.bindings = listStanding(history, end, s.versions)
	for _, one := range s.bindings {
		s.owners = addDevice(s.owners, one.By)
	}
	if s.isCut && len(s.versions.Silent) > 0 { // a silent member may have the versions of a device that only a second name shows
		for second := range listKept(u.client, share.Name(b.Name)) {
			s.owners = addDevice(s.owners, findKeeper(u.members, second))
		}
	}
	return s, nil
}

func (u *unpinning) listOwnersOfSecondName(ctx context.Context, second SecondName, b report.Binding) []report.Peer {
	owners, isOwn := u.pinner.listOtherPinners(ctx, u.client, b)
	if isOwn {
		owners = append(owners, u.pinner.self)
	}
	return addDevice(owners, findKeeper(u.members, second))
}

func addDevice(devices []report.Peer, device report.Peer) []report.Peer {
	if device == "" || slices.Contains(devices, device) {
		return devices
	}
	return append(devices, device)
}

// findKeeper returns the member for which a version is kept, or "".
func findKeeper(members []report.Member, second SecondName) report.Peer {
	for _, m := range members {
		if second.IsOwnedBy(m.Peer) {
			return m.Peer
		}
	}
	return ""
}

// listStanding returns the bindings of a history on which their devices still rely. Those before a device's own unpin do not count,
// nor those before the unpin end, nor those of versions that a person has removed.
func listStanding(history []report.Binding, end report.Binding, versions report.Versions) (list []report.Binding) {
	hasUnpinned := map[report.Peer]bool{}
	for _, b := range history {
		isRemoved := slices.ContainsFunc(versions.List, func(v report.Version) bool { return v.Index == b.Index && v.IsRemoved })
		switch {
		case b.ID.IsZero():
			hasUnpinned[b.By] = true
		case b.Index > end.Index && !hasUnpinned[b.By] && !isRemoved:
			list = append(list, b)
		}
	}
	return list
}

// settleSecondNames is called before a name is unpinned. It keeps the versions of other members, unless the request takes them too.
func (u *unpinning) settleSecondNames(ctx context.Context, s stakes) error {
	isMain := !IsSecondName(s.current.Name)
	for _, device := range s.owners {
		switch {
		case u.pinner.isSelf(device):
		case isMain && !u.takesAll() && hasMember(u.members, device):
			if err := u.keepVersionsOf(ctx, s, device); err != nil {
				return err
			}
		default:
			u.losers = append(u.losers, device)
		}
	}
	if !isMain {
		return nil
	}

	for second, b := range listKept(u.client, share.Name(s.current.Name)) {
		keeper := findKeeper(u.members, second)
		if !u.takesAll() {
			u.reportKept(report.KeptVersion{Name: b.Name, ID: b.ID, Device: keeper, IsFirst: second.IsFirstOf(keeper)})
			continue
		}

		if err := unpinIfBoundTo(ctx, u.client, b.Name, b.ID); err != nil && !errors.Is(err, wire.ErrNotFound) {
			return err
		}
		u.released = append(u.released, b.ID)
		if !u.pinner.isSelf(keeper) {
			u.losers = addDevice(u.losers, keeper)
		}
	}
	return nil
}

// reportKept lists each second name of a member once.
func (u *unpinning) reportKept(kept report.KeptVersion) {
	isListed := slices.ContainsFunc(u.done.Kept, func(k report.KeptVersion) bool { return k.Name == kept.Name })
	if kept.Device != "" && !isListed {
		u.done.Kept = append(u.done.Kept, kept)
	}
}

// keepVersionsOf gives second names to the last and the first version of a device. isOnlyOfEndedHistory relies on that order.
func (u *unpinning) keepVersionsOf(ctx context.Context, s stakes, device report.Peer) error {
	cl := u.client
	name := share.Name(s.current.Name)
	versions, err := u.listVersionsOf(ctx, s, device)
	if err != nil || len(versions) == 0 {
		return err
	}
	first, last := chooseFirstAndLast(versions)

	kept, found, err := findKept(ctx, cl, name, device)
	if err != nil {
		return err
	}
	result := report.KeptVersion{Name: string(kept.name), ID: kept.ID, Device: device}
	isKept := found && (kept.ID == last.ID || (kept.hasCopies && !last.hasCopies))
	if !isKept {
		result, err = u.pinner.keepForDevice(ctx, cl, last, device)
		if err != nil {
			return err
		}
	}
	u.reportKept(result)

	if first.ID == last.ID {
		return nil
	}
	result, err = u.pinner.keepFirstForDevice(ctx, cl, first, device)
	u.reportKept(result)
	return err
}

// chooseFirstAndLast passes over the versions without a copy, unless there are no others. The newest is the first in the list.
func chooseFirstAndLast(versions []version) (first, last version) {
	copied := slices.DeleteFunc(slices.Clone(versions), func(v version) bool { return !v.hasCopies })
	if len(copied) == 0 {
		return versions[0], versions[0]
	}
	return copied[len(copied)-1], copied[0]
}

// listVersionsOf returns the versions of a device that still exist, newest first. It fails if only a silent member may have the first or
// the last one, because that member would delete it.
func (u *unpinning) listVersionsOf(ctx context.Context, s stakes, device report.Peer) (list []version, _ error) {
	bindings := slices.DeleteFunc(slices.Clone(s.bindings), func(b report.Binding) bool { return b.By != device })
	ids := []content.ID{s.current.ID}
	for _, b := range bindings {
		if !slices.Contains(ids, b.ID) {
			ids = append(ids, b.ID)
		}
	}
	pins := map[content.ID]report.Pin{}
	for batch := range slices.Chunk(ids, idsPerRequest) {
		found, err := u.client.PinsOf(ctx, batch, wire.ReadFresh)
		if err != nil {
			return nil, err
		}
		for _, p := range found {
			pins[p.ID] = p
		}
	}

	lacksAnEnd := len(bindings) == 0
	for i, b := range bindings {
		v, exists := u.describeBinding(s, b, pins)
		if exists {
			list = append(list, v)
		} else if i == 0 || i == len(bindings)-1 {
			lacksAnEnd = true
		}
	}

	if silent := u.listSilentStorers(s.versions); lacksAnEnd && len(silent) > 0 {
		return nil, Errorf(share.ErrRefused, "a version of %q that belongs to %s may be only on %s, which did not answer",
			share.Escape(u.order.What), u.pinner.peerDisplayName(device), u.pinner.peerDisplayName(silent[0])).
			WithHint("start the members that are offline, so that the version can stay under a second name")
	}
	return list, nil
}

// describeBinding returns the terms with which a version gets a second name. One that is not pinned keeps all its copies, and
// does not expire, because the terms of the current version are another device's.
func (u *unpinning) describeBinding(s stakes, b report.Binding, pins map[content.ID]report.Pin) (v version, exists bool) {
	name := share.Name(s.current.Name)
	var stored report.Version
	for _, one := range s.versions.List {
		if one.ID == b.ID && (stored.ID.IsZero() || one.Index == b.Index) {
			stored = one
		}
	}

	if pin, isPinned := pins[b.ID]; isPinned {
		v = describePinned(name, name, pin)
		v.Original = cmp.Or(stored.ParseOriginal(), v.Original)
		v.hasCopies = v.hasCopies || len(stored.Copies) > 0
		return v, true
	}

	current := pins[s.current.ID]
	v = describeEarlier(stored, describePinned(name, name, current))
	v.hasCopies = v.hasCopies || stored.IsDamaged()
	v.Replicas = max(v.Replicas, min(len(stored.Copies), pinset.ReplicasMax))
	v.Expires = time.Time{}
	v.Source = u.pinner.groups.PinOf(share.Share{}).Source
	v.Source = u.client.PlaceBeside(v.PinOptions, current)
	return v, v.hasCopies
}

func (u *unpinning) listSilentStorers(versions report.Versions) (silent []report.Peer) {
	for _, m := range u.members {
		if m.Roles.Has(report.RoleStorage) && slices.Contains(versions.Silent, m.Peer) {
			silent = append(silent, m.Peer)
		}
	}
	return silent
}
