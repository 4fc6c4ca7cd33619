package coord

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/coord/internal/pinning"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	sharereport "github.com/p2pshare/p2pshare/share/report"
)

// This file removes names and earlier versions, unless they are the last version of another device.

// UnpinOrder has the options of a request that unpins something.
//
// It is for p2pshare itself, and may change.
type UnpinOrder struct {
	What string // the user's text, for messages
	Now  bool   // delete the replicas now, instead of after a day
	Ask  bool   // as in PinOrder
}

// Unpinned is the result of an UnpinOrder.
//
// It is for p2pshare itself, and may change.
type Unpinned struct {
	Index       uint64               // log index of the change
	ID          content.ID           // content that is not pinned any more; zero: it has another name, or is unknown
	Others      sharereport.Sentence // other peers that have pinned the content under the removed names
	Silent      []Peer               // members that did not answer, and delete their replicas later
	IsEarlier   bool                 // an earlier version was deleted, and the name stays pinned
	EarlierStay bool                 // earlier versions stay for a day despite Now, because this peer is no admin
}

// UnpinContent removes all names of a content.
func (pn *Pinner) UnpinContent(ctx context.Context, cl *Client, id content.ID, req UnpinOrder) (_ *Unpinned, err error) {
	pins, _, _ := cl.PinsOf(ctx, []content.ID{id}, ReadOptions{Stale: true}, false) // empty after an error
	var names []string
	if len(pins) > 0 {
		names = pins[0].Names
	}
	for _, name := range names {
		if err := pn.checkMayUnpin(ctx, cl, name, req); err != nil && !errors.Is(err, ErrNotFound) {
			return nil, err
		}
	}
	done := &Unpinned{Others: pn.mentionOtherPinners(cl, names, id)}
	if done.Index, err = cl.UnpinContent(ctx, id, ExpectAny); err != nil {
		return nil, err
	}
	return done, pn.completeUnpin(ctx, cl, id, names, req.Now, done)
}

// UnpinName removes a name from the group.
func (pn *Pinner) UnpinName(ctx context.Context, cl *Client, name share.Name, expect Expect, req UnpinOrder) (_ *Unpinned, err error) {
	done := &Unpinned{}
	if err := pn.checkMayUnpin(ctx, cl, string(name), req); err != nil {
		return done, err
	}
	var id content.ID // zero if this peer is no member
	if h := cl.History(string(name)); len(h) > 0 {
		id = h[0].ID
	}
	others := pn.mentionOtherPinners(cl, []string{string(name)}, id)
	if done.Index, err = cl.Unpin(ctx, string(name), expect); err != nil || id.IsZero() {
		return done, err
	}
	done.Others = others
	return done, pn.completeUnpin(ctx, cl, id, []string{string(name)}, req.Now, done)
}

// checkMayUnpin returns an error if the name belongs to another device, and the user must be asked or has no right to it.
func (pn *Pinner) checkMayUnpin(ctx context.Context, cl *Client, name string, req UnpinOrder) error {
	second, _ := pinning.ParseSecondName(name)
	if !req.Ask && !second.IsKept() {
		return nil
	}
	b, _, err := cl.Resolve(ctx, name, ReadOptions{})
	if err != nil {
		return err
	}
	members, _, _ := cl.Members(ctx, ReadOptions{Stale: true}) // after an error, this peer is no admin
	r := pinning.Removal{IsKept: second.IsKept(), IsAdmin: pn.isAdminAmong(members), MayAsk: req.Ask}
	owner := b.By
	_, r.IsOwn = pn.listOtherPinners(cl, b)
	if second.IsKept() {
		owner = findKeeper(members, second)
	}
	switch pinning.JudgeRemoval(r) {
	case pinning.NeedsAdmin:
		return pinning.Errorf(share.ErrRefused, "%q is the last version of %s", share.Escape(name), pn.describeOwner(owner)).
			WithHint("only that device or an admin can unpin it").OfKind(kindDenied)
	case pinning.OtherDevice:
		return pn.explainOtherDevice(req.What, owner)
	}
	return nil
}

// findKeeper returns the member for which a version is kept, or "".
func findKeeper(members []Member, second pinning.SecondName) Peer {
	for _, m := range members {
		if second.IsKeptFor(m.Peer) {
			return m.Peer
		}
	}
	return ""
}

func (pn *Pinner) isAdminAmong(members []Member) bool {
	return slices.ContainsFunc(members, func(m Member) bool { return pn.isSelf(m.Peer) && m.Roles.Has(RoleAdmin) })
}

func (pn *Pinner) isAdmin(ctx context.Context, cl *Client) bool {
	members, _, _ := cl.Members(ctx, ReadOptions{Stale: true}) // empty after an error
	return pn.isAdminAmong(members)
}

// completeUnpin is called after names of a content were removed. If the content is not pinned any more, it records the ID in
// done. With deleteNow, it makes the members delete their replicas, and for an admin also the earlier versions of the names.
func (pn *Pinner) completeUnpin(ctx context.Context, cl *Client, id content.ID, names []string, deleteNow bool, done *Unpinned) error {
	for _, name := range names {
		pn.origins.remove(ownedKey{cl.group, share.Name(name).Lookup()})
	}
	var unneeded []content.ID
	pins, _, err := cl.PinsOf(ctx, []content.ID{id}, ReadOptions{Stale: true}, false)
	if err == nil && len(pins) == 0 { // after an error, the names are removed anyway
		done.ID, unneeded = id, []content.ID{id}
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
		if done.Silent, err = cl.Discard(ctx, batch, done.Index); err != nil {
			return err
		}
	}
	return nil
}

// listEarlierVersions returns the contents other than last that some names had, and that members may still store.
func listEarlierVersions(ctx context.Context, cl *Client, names []string, last content.ID) (ids []content.ID) {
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

// DeleteEarlierVersion answers a request for NAME#ID if that is not the current version. It returns unknown if there is no
// such version.
func (pn *Pinner) DeleteEarlierVersion(ctx context.Context, g Known, what share.What, unknown error, req UnpinOrder) (*Unpinned, error) {
	cl, name := pn.c.Client(g.ID), what.Name
	versions, _ := cl.Versions(ctx, name) // empty after an error
	var ids []content.ID
	for _, v := range versions.List {
		files, _ := pn.openVersion(ctx, describeEarlier(v, version{PinOptions: PinOptions{Name: name}})) // one that can't be opened has only its own ID
		matches := strings.HasPrefix(v.ID.Hex(), what.Prefix) || !files.ID.IsZero() && strings.HasPrefix(files.ID.Hex(), what.Prefix)
		if matches && !v.IsCurrent && !slices.Contains(ids, v.ID) {
			ids = append(ids, v.ID)
		}
	}
	if len(ids) == 0 {
		return nil, unknown
	}
	if err := pn.checkMayDelete(ctx, g, cl, versions, ids, req.What); err != nil {
		return nil, err
	}
	silent, err := cl.Discard(ctx, ids, 0)
	return &Unpinned{IsEarlier: true, Silent: silent}, err
}

// checkMayDelete returns an error if the members would not delete these earlier versions.
func (pn *Pinner) checkMayDelete(ctx context.Context, g Known, cl *Client, versions Versions, ids []content.ID, typed string) error {
	typed = share.Escape(typed)
	pins, _, err := cl.PinsOf(ctx, ids, ReadOptions{}, false)
	switch {
	case err != nil:
		return err
	case len(pins) > 0:
		other := cmp.Or(cmp.Or(pins[0].Names...), pins[0].ID.String())
		return pinning.Errorf(share.ErrRefused, "%s is also pinned as %s", typed, share.Escape(other)).WithHint("first run p2pshare unpin %s", pn.cfg.Quote(other))
	case !pn.isAdmin(ctx, cl):
		forMembers := share.What{Name: share.Name(versions.List[0].Name), Prefix: ids[0].Short()} // an admin may not know a sealed name
		return pinning.Errorf(share.ErrRefused, "%s is an earlier version, which only an admin can delete", typed).
			WithHint("an admin can run p2pshare unpin %s --group %s", pn.cfg.Quote(forMembers.String()), pn.cfg.Quote(g.Name)).OfKind(kindDenied)
	case pinning.HasNewestComplete(versions, ids):
		return pinning.Errorf(share.ErrRefused, "%s is the newest version that has copies", typed).WithHint("wait until the current one has copies, or unpin the whole name")
	}
	return nil
}

// mentionOtherPinners lists the other peers that have pinned a content under these names.
func (pn *Pinner) mentionOtherPinners(cl *Client, names []string, id content.ID) (list sharereport.Sentence) {
	listed := map[Peer]bool{}
	for _, name := range names {
		if second, _ := pinning.ParseSecondName(name); second.IsKept() {
			continue // the device that has given this name does not rely on it
		}
		for _, p := range pinning.ListPinners(cl.History(name), id) {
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
