package pinning

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	sharereport "github.com/p2pshare/p2pshare/share/report"
)

// This file removes names, unless they are the last version of another device.

// UnpinOrder has the fields of UnpinOrder in package coord, which documents them.
type UnpinOrder struct {
	What  string
	Now   bool
	Ask   bool
	Force bool
}

// UnpinContent removes all names of a content.
func (pn *Pinner) UnpinContent(ctx context.Context, cl Client, id content.ID, order UnpinOrder) (_ *report.Unpinned, err error) {
	pins, _ := cl.PinsOf(ctx, []content.ID{id}, wire.ReadStale) // empty after an error
	var names []string
	if len(pins) > 0 {
		names = pins[0].Names
	}
	for _, name := range names {
		if err := pn.checkMayUnpin(ctx, cl, name, order); err != nil && !errors.Is(err, wire.ErrNotFound) {
			return nil, err
		}
	}
	others, err := pn.checkOthersLosses(ctx, cl, names, id, order)
	if err != nil {
		return nil, err
	}

	done := &report.Unpinned{Others: others}
	done.Index, err = cl.UnpinContent(ctx, id, report.ExpectAny)
	if err != nil {
		return nil, err
	}
	return done, pn.completeUnpin(ctx, cl, id, names, order.Now, done)
}

// UnpinName removes a name from the group.
func (pn *Pinner) UnpinName(ctx context.Context, cl Client, name share.Name, expect report.Expect, order UnpinOrder) (_ *report.Unpinned, err error) {
	done := &report.Unpinned{}
	if err := pn.checkMayUnpin(ctx, cl, string(name), order); err != nil {
		return done, err
	}
	var id content.ID // zero if this peer is no member
	if h := cl.History(string(name)); len(h) > 0 {
		id = h[0].ID
	}
	others, err := pn.checkOthersLosses(ctx, cl, []string{string(name)}, id, order)
	if err != nil {
		return done, err
	}

	done.Index, err = cl.Unpin(ctx, string(name), expect)
	if err != nil || id.IsZero() {
		return done, err
	}
	done.Others = others
	return done, pn.completeUnpin(ctx, cl, id, []string{string(name)}, order.Now, done)
}

const forceHint = "the group may have that device's last copies; to unpin it anyway, add --force, or the field force in the API"

// checkMayUnpin returns an error if the name belongs to another device, and the user must agree or has no right to it.
func (pn *Pinner) checkMayUnpin(ctx context.Context, cl Client, name string, order UnpinOrder) error {
	second, _ := ParseSecondName(name)
	if order.Force && !second.IsKept() {
		return nil
	}
	b, err := cl.Resolve(ctx, name, wire.ReadFresh)
	if err != nil {
		return err
	}
	members, err := cl.Members(ctx, wire.ReadStale)
	if err != nil {
		return err
	}

	others, isOwn := pn.listOtherPinners(ctx, cl, b)
	owner := cmp.Or(findMember(members, others), b.By)
	if second.IsKept() {
		owner = findKeeper(members, second)
	}

	r := Removal{IsOwn: isOwn, IsKept: second.IsKept(), IsAdmin: pn.isAdminAmong(members), MayAsk: order.Ask,
		IsOfMember: hasMember(members, owner), IsForced: order.Force}
	switch JudgeRemoval(r) {
	case NeedsAdmin:
		return Errorf(share.ErrRefused, "%q is the last version of %s", share.Escape(name), pn.describeOwner(owner)).
			WithHint("only that device or an admin can unpin it").OfKind(kindDenied)
	case OtherDevice:
		return pn.explainOtherDevice(order.What, owner).WithHint(forceHint)
	}
	return nil
}

// checkOthersLosses returns the other devices that lose a version when these names of a content are unpinned. An earlier version
// of another device is an error if the user must agree.
func (pn *Pinner) checkOthersLosses(ctx context.Context, cl Client, names []string, id content.ID, order UnpinOrder) (sharereport.Sentence, error) {
	if others := pn.mentionOtherPinners(ctx, cl, names, id); len(others) > 0 {
		return others, nil
	}

	for _, name := range names {
		if IsSecondName(name) { // its earlier contents are versions of the main name
			continue
		}
		owner := pn.findOwnerOfEarlier(ctx, cl, name)
		if owner == "" {
			continue
		}

		members, err := cl.Members(ctx, wire.ReadStale)
		if err != nil {
			return nil, err
		}
		if JudgeRemoval(Removal{MayAsk: order.Ask, IsOfMember: hasMember(members, owner), IsForced: order.Force}) == OtherDevice {
			return nil, Errorf(share.ErrRefused, "earlier versions of %q belong to %s", share.Escape(order.What), pn.describeOwner(owner)).
				OfKind(kindOtherDevice).WithKey("", pn.ownerValues(owner)).WithHint(forceHint)
		}
		return pn.peerDisplayName(owner), nil
	}
	return nil, nil
}

func hasMember(members []report.Member, device report.Peer) bool {
	return slices.ContainsFunc(members, func(m report.Member) bool { return m.Peer == device })
}

// findMember returns the first of the devices that is a member, or "".
func findMember(members []report.Member, devices []report.Peer) report.Peer {
	for _, device := range devices {
		if hasMember(members, device) {
			return device
		}
	}
	return ""
}

// findKeeper returns the member for which a version is kept, or "".
func findKeeper(members []report.Member, second SecondName) report.Peer {
	for _, m := range members {
		if second.IsKeptFor(m.Peer) {
			return m.Peer
		}
	}
	return ""
}

func (pn *Pinner) isAdminAmong(members []report.Member) bool {
	return slices.ContainsFunc(members, func(m report.Member) bool { return pn.isSelf(m.Peer) && m.Roles.Has(report.RoleAdmin) })
}

func (pn *Pinner) isAdmin(ctx context.Context, cl Client) bool {
	members, _ := cl.Members(ctx, wire.ReadStale) // empty after an error
	return pn.isAdminAmong(members)
}

// completeUnpin is called after names of a content were removed. If the content is not pinned any more, it records the ID in
// done. With deleteNow, it makes the members delete their replicas, and for an admin also the earlier versions of the names.
func (pn *Pinner) completeUnpin(ctx context.Context, cl Client, id content.ID, names []string, deleteNow bool, done *report.Unpinned) error {
	for _, name := range names {
		pn.origins.remove(ownedKey{cl.GroupID(), share.Name(name).Lookup()})
	}
	var unneeded []content.ID
	pins, err := cl.PinsOf(ctx, []content.ID{id}, wire.ReadStale)
	if err == nil && len(pins) == 0 { // after an error, the names are removed anyway
		done.ID = id
		unneeded = []content.ID{id}
	}
	if !deleteNow {
		return nil
	}
	earlier := listEarlierVersions(ctx, cl, names, id)
	if pn.isAdmin(ctx, cl) {
		unneeded = append(unneeded, earlier...)
	} else {
		done.EarlierStay = len(earlier) > 0
	}
	for batch := range slices.Chunk(unneeded, idsPerRequest) {
		done.Silent, err = cl.Discard(ctx, batch, done.Index)
		if err != nil {
			return err
		}
	}
	return nil
}

// listEarlierVersions returns the contents other than last that some names had, and that members may still store.
func listEarlierVersions(ctx context.Context, cl Client, names []string, last content.ID) (ids []content.ID) {
	const onlyPinAndRemoval = 2
	for _, name := range names {
		if len(cl.History(name)) == onlyPinAndRemoval {
			continue
		}
		versions, _ := cl.Versions(ctx, share.Name(name)) // after an error, they go after a day
		for _, v := range versions.List {
			if v.ID != last && !slices.Contains(ids, v.ID) {
				ids = append(ids, v.ID)
			}
		}
	}
	return ids
}

// mentionOtherPinners lists the other peers that have pinned a content under these names.
func (pn *Pinner) mentionOtherPinners(ctx context.Context, cl Client, names []string, id content.ID) (list sharereport.Sentence) {
	listed := map[report.Peer]bool{}
	for _, name := range names {
		if second, _ := ParseSecondName(name); second.IsKept() {
			continue // the device that has given this name does not rely on it
		}
		for _, p := range ListPinners(readPinnersHistory(ctx, cl, name, id), id) {
			if pn.isSelf(p) || listed[p] {
				continue
			}
			listed[p] = true
			if len(list) > 0 {
				list = append(list, sharereport.SentencePart{Text: ", "})
			}
			list = append(list, pn.peerDisplayName(p)...)
		}
	}
	return list
}
