package groups

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/cli/control/api"
	"github.com/p2pshare/p2pshare/cli/control/internal/pinning"
	"github.com/p2pshare/p2pshare/cli/fault"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// Unpinned is the answer of DELETE /pins.
type Unpinned struct {
	Group string `json:"group"` // local name of the group
	What  string `json:"what"`  // name or ID from the request
	Index uint64 `json:"index"` // log index of the change in the group

	// Content that is not pinned any more. Members keep its replicas for a day if they have space, and pinning the
	// ID again makes them count. Left out: the content is still pinned under another name, or its ID is unknown.
	ID     content.ID   `json:"id,omitzero"`
	Others string       `json:"others,omitempty"` // other peers that have pinned the content under the removed names; control characters are escaped
	Silent []coord.Peer `json:"silent,omitempty"` // with the request field "now": members that did not answer, and delete their replicas later

	IsEarlier   bool `json:"is_earlier,omitempty"`   // true: the request has named an earlier version, which was deleted; the name stays pinned
	EarlierStay bool `json:"earlier_stay,omitempty"` // with the request field "now": true if earlier versions stay for a day, because this peer is no admin
}

func (*Unpinned) Event() string { return "unpinned" }

// removePin answers DELETE /pins.
func (s *Server) removePin(r *http.Request, req PinRequest) (api.Event, error) {
	ctx := r.Context()
	// A name that looks like a code is allowed, because only the group is asked for it.
	what, err := api.ParseWhat(req.What, req.Literal || share.LooksLikeCode(req.What))
	if err != nil {
		return nil, err
	}
	c, g, err := s.findKnownGroup(cmp.Or(req.Group, what.Group))
	if err != nil {
		return nil, err
	}
	if what.Group != "" {
		if _, named, err := s.findKnownGroup(what.Group); err != nil || named.ID != g.ID {
			return nil, cmp.Or[error](err, fault.Errorf(fault.Usage, "%q is not a name in %s", share.Escape(req.What), share.Escape(g.Name)))
		}
	}
	defer s.cfg.Sealed.Forget() // otherwise, refuseIfNameSealed may still find the pin
	done := &Unpinned{Group: g.Name, What: req.What}
	cl := c.Client(g.ID)
	if what.Prefix != "" {
		return done, s.unpinVersion(ctx, g, cl, req.What, what, req, done)
	}
	if what.ID.IsZero() {
		name := what.Name
		pin, ok, err := s.cfg.Sealed.PinOf(ctx, g.Name, name)
		if errors.Is(err, share.ErrAmbiguous) {
			return nil, fault.Of(err).WithHint("give the name in brackets that p2pshare pins shows")
		}
		if err != nil {
			return nil, err
		}
		if ok {
			if readable := findUnsealedPin(ctx, cl, name).ID; !readable.IsZero() {
				return nil, fault.Errorf(fault.Ambiguous, "%q is pinned twice: sealed, and so that members can read it", share.Escape(string(name))).
					WithHint("p2pshare unpin %s --now removes the copies that members can read\np2pshare unpin %s removes the sealed ones", readable, pin)
			}
			name = pin
		}
		unknown := s.unpinName(ctx, cl, name, coord.ExpectAny, req, done)
		if !errors.Is(unknown, coord.ErrNotFound) {
			return done, unknown
		}
		if version, ok := what.AsVersion(); ok {
			return done, s.unpinVersion(ctx, g, cl, string(what.Name), version, req, done)
		}
		if what.ID, err = expandShortPinID(ctx, cl, req); err != nil || what.ID.IsZero() {
			return nil, cmp.Or(err, unknown)
		}
	}
	pins, _, _ := cl.PinsOf(ctx, []content.ID{what.ID}, coord.ReadOptions{Stale: true}, false)
	if plain, ok := s.cfg.Sealed.ByID(ctx, what.ID); ok && plain.Group == g.Name && len(pins) == 0 {
		return done, s.unpinName(ctx, cl, plain.Sealed.Pin, coord.ExpectAny, req, done)
	}
	var names []string
	if len(pins) > 0 {
		names = pins[0].Names
	}
	for _, name := range names {
		if err := s.checkMayUnpin(ctx, cl, name, req); err != nil && !errors.Is(err, coord.ErrNotFound) {
			return nil, err
		}
	}
	done.Others = s.otherPinnersText(cl, names, what.ID)
	if done.Index, err = cl.UnpinContent(ctx, what.ID, coord.ExpectAny); err != nil {
		return nil, err
	}
	return done, s.completeUnpin(ctx, cl, what.ID, names, req.Now, done)
}

// unpinVersion answers a request for the text NAME#ID, which was parsed as what.
func (s *Server) unpinVersion(ctx context.Context, g coord.Known, cl *coord.Client, text string, what share.What, req PinRequest, done *Unpinned) error {
	name, expect, err := s.resolveNameWithIDPrefix(ctx, g, cl, text, what)
	if e := fault.Of(err); e != nil && e.Code == fault.NotFound {
		return s.deleteEarlierVersion(ctx, g, cl, what, err, done)
	}
	if err != nil {
		return err
	}
	return s.unpinName(ctx, cl, name, expect, req, done)
}

// unpinName removes a name from the group, and describes the result in done.
func (s *Server) unpinName(ctx context.Context, cl *coord.Client, name share.Name, expect coord.Expect, req PinRequest, done *Unpinned) (err error) {
	if err := s.checkMayUnpin(ctx, cl, string(name), req); err != nil {
		return err
	}
	var id content.ID // zero if this peer is no member
	if h := cl.History(string(name)); len(h) > 0 {
		id = h[0].ID
	}
	others := s.otherPinnersText(cl, []string{string(name)}, id)
	if done.Index, err = cl.Unpin(ctx, string(name), expect); err != nil || id.IsZero() {
		return err
	}
	done.Others = others
	return s.completeUnpin(ctx, cl, id, []string{string(name)}, req.Now, done)
}

// checkMayUnpin returns an error if the name belongs to another device, and the user must be asked or has no right to it.
func (s *Server) checkMayUnpin(ctx context.Context, cl *coord.Client, name string, req PinRequest) error {
	second, _ := pinning.ParseSecondName(name)
	if !req.Ask && !second.IsKept() {
		return nil
	}
	b, _, err := cl.Resolve(ctx, name, coord.ReadOptions{})
	if err != nil {
		return err
	}
	members, _, _ := cl.Members(ctx, coord.ReadOptions{Stale: true}) // after an error, this peer is no admin
	r := pinning.Removal{IsKept: second.IsKept(), IsAdmin: s.isAdminAmong(members), MayAsk: req.Ask}
	owner := b.By
	_, r.IsOwn = s.listOtherPinners(cl, b)
	if second.IsKept() {
		owner = findKeeper(members, second)
	}
	switch pinning.JudgeRemoval(r) {
	case pinning.NeedsAdmin:
		return fault.Errorf(fault.Refused, "%q is the last version of %s", share.Escape(name), s.describeOwner(owner)).
			WithHint("only that device or an admin can unpin it").OfKind(kindDenied)
	case pinning.OtherDevice:
		return s.explainOtherDevice(req.What, owner)
	}
	return nil
}

const kindDenied = "denied"

// findKeeper returns the member for which a version is kept, or "".
func findKeeper(members []coord.Member, second pinning.SecondName) coord.Peer {
	for _, m := range members {
		if second.IsKeptFor(m.Peer) {
			return m.Peer
		}
	}
	return ""
}

func (s *Server) isAdminAmong(members []coord.Member) bool {
	return slices.ContainsFunc(members, func(m coord.Member) bool { return s.isSelf(m.Peer) && m.Roles.Has(coord.RoleAdmin) })
}

func (s *Server) isAdmin(ctx context.Context, cl *coord.Client) bool {
	members, _, _ := cl.Members(ctx, coord.ReadOptions{Stale: true}) // empty after an error
	return s.isAdminAmong(members)
}

// completeUnpin is called after names of a content were removed. If the content is not pinned any more, it records the ID in
// done. With deleteNow, it makes the members delete their replicas, and for an admin also the earlier versions of the names.
func (s *Server) completeUnpin(ctx context.Context, cl *coord.Client, id content.ID, names []string, deleteNow bool, done *Unpinned) error {
	var unneeded []content.ID
	pins, _, err := cl.PinsOf(ctx, []content.ID{id}, coord.ReadOptions{Stale: true}, false)
	if err == nil && len(pins) == 0 { // after an error, the names are removed anyway
		done.ID, unneeded = id, []content.ID{id}
	}
	if !deleteNow {
		return nil
	}
	earlier := listEarlierVersions(ctx, cl, names, id)
	if s.isAdmin(ctx, cl) {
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
func listEarlierVersions(ctx context.Context, cl *coord.Client, names []string, last content.ID) (ids []content.ID) {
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

// deleteEarlierVersion answers a request for NAME#ID if that is not the current version. It returns unknown if there is no
// such version.
func (s *Server) deleteEarlierVersion(ctx context.Context, g coord.Known, cl *coord.Client, what share.What, unknown error, done *Unpinned) error {
	name := what.Name
	if pin, isSealed, _ := s.cfg.Sealed.PinOf(ctx, g.Name, name); isSealed { // after an error, it is no sealed name
		name = pin
	}
	versions, _ := cl.Versions(ctx, name) // empty after an error
	var ids []content.ID
	for _, v := range versions.List {
		files, _ := s.openVersion(ctx, describeEarlier(v, version{PinOptions: coord.PinOptions{Name: name}})) // one that can't be opened has only its own ID
		matches := strings.HasPrefix(v.ID.Hex(), what.Prefix) || !files.ID.IsZero() && strings.HasPrefix(files.ID.Hex(), what.Prefix)
		if matches && !v.IsCurrent && !slices.Contains(ids, v.ID) {
			ids = append(ids, v.ID)
		}
	}
	if len(ids) == 0 {
		return unknown
	}
	if err := s.checkMayDelete(ctx, g, cl, versions, ids, done.What); err != nil {
		return err
	}
	silent, err := cl.Discard(ctx, ids, 0)
	done.IsEarlier, done.Silent = true, silent
	return err
}

// checkMayDelete returns an error if the members would not delete these earlier versions.
func (s *Server) checkMayDelete(ctx context.Context, g coord.Known, cl *coord.Client, versions coord.Versions, ids []content.ID, typed string) error {
	typed = share.Escape(typed)
	pins, _, err := cl.PinsOf(ctx, ids, coord.ReadOptions{}, false)
	switch {
	case err != nil:
		return err
	case len(pins) > 0:
		other := cmp.Or(string(optionsOfPin(pins[0]).Name), pins[0].ID.String())
		return fault.Errorf(fault.Refused, "%s is also pinned as %s", typed, share.Escape(other)).WithHint("first run p2pshare unpin %s", fault.QuoteForShell(other))
	case !s.isAdmin(ctx, cl):
		forMembers := share.What{Name: share.Name(versions.List[0].Name), Prefix: ids[0].Short()} // an admin may not know a sealed name
		return fault.Errorf(fault.Refused, "%s is an earlier version, which only an admin can delete", typed).
			WithHint("an admin can run p2pshare unpin %s --group %s", fault.QuoteForShell(forMembers.String()), fault.QuoteForShell(g.Name)).OfKind(kindDenied)
	case pinning.HasNewestComplete(versions, ids):
		return fault.Errorf(fault.Refused, "%s is the newest version that has copies", typed).WithHint("wait until the current one has copies, or unpin the whole name")
	}
	return nil
}

// otherPinnersText lists the other peers that have pinned a content under these names.
func (s *Server) otherPinnersText(cl *coord.Client, names []string, id content.ID) string {
	var list []string
	for _, name := range names {
		if second, _ := pinning.ParseSecondName(name); second.IsKept() {
			continue // the device that has given this name does not rely on it
		}
		for _, p := range pinning.ListPinners(cl.History(name), id) {
			if text := s.peerDisplayName(p); !s.isSelf(p) && !slices.Contains(list, text) {
				list = append(list, text)
			}
		}
	}
	return strings.Join(list, ", ")
}

// resolveNameWithIDPrefix finds the pinned name that a text such as report.pdf#9f3c21ab means. It first looks for the
// whole text as a name. Otherwise it returns the name before the #, if the ID of that name's content begins
// with the digits after the #.
func (s *Server) resolveNameWithIDPrefix(ctx context.Context, g coord.Known, cl *coord.Client, text string, what share.What) (share.Name, coord.Expect, error) {
	whole, err := share.ParseName(text)
	if err != nil {
		return "", 0, err
	}
	for _, p := range s.cfg.Sealed.Listed(ctx, g.Name) { // other members do not learn these names
		if p.Name.Lookup() == whole.Lookup() || p.Name.Lookup() == what.Name.Lookup() && strings.HasPrefix(p.ID.Hex(), what.Prefix) {
			return p.Sealed.Pin, coord.ExpectAny, nil
		}
	}
	b, _, err := cl.Resolve(ctx, string(whole), coord.ReadOptions{})
	if !errors.Is(err, coord.ErrNotFound) {
		return whole, coord.Expect(b.Index), err
	}
	b, _, err = cl.Resolve(ctx, string(what.Name), coord.ReadOptions{})
	if err == nil && !strings.HasPrefix(b.ID.Hex(), what.Prefix) {
		err = fault.Errorf(fault.NotFound, "%q refers to %s now", share.Escape(string(what.Name)), b.ID.Short())
	}
	return what.Name, coord.Expect(b.Index), err
}
