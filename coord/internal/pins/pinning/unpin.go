package pinning

import (
	"context"
	"errors"
	"slices"

	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	sharereport "github.com/p2pshare/p2pshare/share/report"
)

// This file removes names. stakes.go finds out whose versions they have, and which of those stay.

// UnpinOrder has the fields of UnpinOrder in package coord, which documents them.
type UnpinOrder struct {
	What string
	Now  bool
}

// UnpinContent removes the names of a content. If this device has some of them, those of other devices stay.
func (pn *Pinner) UnpinContent(ctx context.Context, cl Client, id content.ID, order UnpinOrder) (*report.Unpinned, error) {
	u, err := pn.beginUnpin(ctx, cl, order)
	if err != nil {
		return nil, err
	}
	pins, err := cl.PinsOf(ctx, []content.ID{id}, wire.ReadFresh)
	if err != nil {
		return nil, err
	}
	var pin report.Pin // the group answers for a content that is not pinned
	if len(pins) > 0 {
		pin = pins[0]
	}

	names, err := u.chooseNames(ctx, pin)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		if err := u.settleSecondNames(ctx, name); err != nil {
			return nil, err
		}
	}

	staysPinned := len(names) < len(pin.Names) || u.keeps(id)
	if staysPinned {
		err = u.removeNames(ctx, names)
	} else {
		u.done.Index, err = cl.UnpinContent(ctx, id, report.ExpectAny)
	}
	if err != nil {
		return nil, err
	}
	return u.complete(ctx, id, names)
}

// UnpinName removes a name from the group.
func (pn *Pinner) UnpinName(ctx context.Context, cl Client, name share.Name, expect report.Expect, order UnpinOrder) (done *report.Unpinned, err error) {
	for range replaceTries {
		done, err = pn.tryUnpinName(ctx, cl, name, expect, order)
		hasNewVersion := errors.Is(err, wire.ErrConflict) && expect == report.ExpectAny
		if !hasNewVersion {
			break
		}
	}
	return done, err
}

func (pn *Pinner) tryUnpinName(ctx context.Context, cl Client, name share.Name, expect report.Expect, order UnpinOrder) (*report.Unpinned, error) {
	b, err := cl.Resolve(ctx, string(name), wire.ReadFresh)
	if err != nil {
		return nil, err
	}
	if expect != report.ExpectAny && expect != report.Expect(b.Index) {
		return nil, explainJustChanged(name)
	}
	u, err := pn.beginUnpin(ctx, cl, order)
	if err != nil {
		return nil, err
	}

	found, err := u.readStakes(ctx, b)
	if err != nil {
		return nil, err
	}
	if err := u.checkRight(found); err != nil {
		return nil, err
	}
	if err := u.settleSecondNames(ctx, found); err != nil {
		return nil, err
	}

	names := []stakes{found}
	if err := u.removeNames(ctx, names); err != nil {
		return nil, err
	}
	return u.complete(ctx, b.ID, names)
}

func explainJustChanged(name share.Name) error {
	return Errorf(wire.ErrConflict, "%s has just changed", share.Escape(string(name))).WithHint("repeat the command")
}

// unpinning is one request that unpins something.
type unpinning struct {
	pinner  *Pinner
	client  Client
	order   UnpinOrder
	members []report.Member
	isAdmin bool

	done     report.Unpinned
	losers   []report.Peer // other devices whose versions get no second name
	released []content.ID  // contents whose second names were removed
}

func (pn *Pinner) beginUnpin(ctx context.Context, cl Client, order UnpinOrder) (*unpinning, error) {
	members, err := cl.Members(ctx, wire.ReadStale)
	return &unpinning{pinner: pn, client: cl, order: order, members: members, isAdmin: pn.isAdminAmong(members)}, err
}

// takesAll reports whether the versions of other members go as well.
func (u *unpinning) takesAll() bool { return u.isAdmin && u.order.Now }

func (u *unpinning) keeps(id content.ID) bool {
	return slices.ContainsFunc(u.done.Kept, func(k report.KeptVersion) bool { return k.ID == id })
}

// checkRight returns an error if only other devices may unpin a name.
func (u *unpinning) checkRight(s stakes) error {
	if s.mayBeUnpinnedBy(u.pinner.self, u.isAdmin, u.members) {
		return nil
	}

	owner := u.pinner.describeOwner(findMember(u.members, s.owners))
	e := Errorf(share.ErrRefused, "%q belongs to %s", share.Escape(u.order.What), owner)
	switch second, _ := ParseSecondName(s.current.Name); {
	case slices.ContainsFunc(s.owners, second.IsFirstOf):
		e = Errorf(share.ErrRefused, "%q is the first version of %s", share.Escape(u.order.What), owner)
	case second.IsKept():
		e = Errorf(share.ErrRefused, "%q is the last version of %s", share.Escape(u.order.What), owner)
	}
	return e.WithHint("only that device or an admin can unpin it").OfKind(kindDenied)
}

// chooseNames returns the names that a request for the ID of a pin removes.
func (u *unpinning) chooseNames(ctx context.Context, pin report.Pin) ([]stakes, error) {
	if len(pin.Names) == 0 {
		return nil, u.checkRight(stakes{owners: []report.Peer{pin.By}})
	}

	var own, ordinary, allowed []stakes
	var refusal error
	for _, name := range pin.Names {
		b, err := u.client.Resolve(ctx, name, wire.ReadFresh)
		if errors.Is(err, wire.ErrNotFound) || (err == nil && b.ID != pin.ID) {
			return nil, explainJustChanged(share.Name(name))
		}
		if err != nil {
			return nil, err
		}
		s, err := u.readStakes(ctx, b)
		if err != nil {
			return nil, err
		}

		if err := u.checkRight(s); err != nil {
			refusal = err
			continue
		}
		allowed = append(allowed, s)
		switch {
		case slices.Contains(s.owners, u.pinner.self):
			own = append(own, s)
		case !s.isKept():
			ordinary = append(ordinary, s)
		}
	}

	switch {
	case len(allowed) == 0:
		return nil, refusal
	case u.takesAll():
		return allowed, nil
	case len(own) > 0:
		return own, nil
	case len(ordinary) > 0:
		return ordinary, nil
	}
	return allowed, nil
}

// removeNames fails if a name has got a new version, which may be another member's.
func (u *unpinning) removeNames(ctx context.Context, names []stakes) (err error) {
	for _, s := range names {
		u.done.Index, err = u.client.Unpin(ctx, s.current.Name, report.Expect(s.current.Index))
		if err != nil {
			return err
		}
	}
	return nil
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

func (pn *Pinner) isAdminAmong(members []report.Member) bool {
	return slices.ContainsFunc(members, func(m report.Member) bool { return pn.isSelf(m.Peer) && m.Roles.Has(report.RoleAdmin) })
}

func (pn *Pinner) isAdmin(ctx context.Context, cl Client) bool {
	members, _ := cl.Members(ctx, wire.ReadStale) // empty after an error
	return pn.isAdminAmong(members)
}

// complete is called after names of a content were removed. With the order Now, it makes the members delete their replicas, and
// for an admin also the earlier versions of the names.
func (u *unpinning) complete(ctx context.Context, id content.ID, removed []stakes) (*report.Unpinned, error) {
	cl, done := u.client, &u.done
	var names []string
	for _, s := range removed {
		names = append(names, s.current.Name)
		u.pinner.origins.remove(ownedKey{cl.GroupID(), share.Name(s.current.Name).Lookup()})
	}
	done.Others = u.pinner.mentionDevices(u.losers)
	done.Kept = slices.DeleteFunc(done.Kept, func(k report.KeptVersion) bool { return slices.Contains(names, k.Name) })

	unneeded := u.released
	pins, err := cl.PinsOf(ctx, []content.ID{id}, wire.ReadStale)
	if err == nil && len(pins) == 0 && !u.keeps(id) { // after an error, the names are removed anyway
		done.ID = id
		unneeded = append(unneeded, id)
	}
	if !u.order.Now {
		return done, nil
	}

	earlier := slices.DeleteFunc(listEarlierVersions(ctx, cl, names, id), u.keeps)
	if u.isAdmin {
		unneeded = append(unneeded, earlier...)
	} else {
		done.EarlierStay = len(earlier) > 0
	}
	for batch := range slices.Chunk(unneeded, idsPerRequest) {
		done.Silent, err = cl.Discard(ctx, batch, done.Index)
		if err != nil {
			return done, err
		}
	}
	return done, nil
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

// mentionDevices lists each device once.
func (pn *Pinner) mentionDevices(devices []report.Peer) (list sharereport.Sentence) {
	for i, device := range devices {
		if slices.Contains(devices[:i], device) {
			continue
		}
		if len(list) > 0 {
			list = append(list, sharereport.SentencePart{Text: ", "})
		}
		list = append(list, pn.peerDisplayName(device)...)
	}
	return list
}
