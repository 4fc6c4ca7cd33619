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
		name, expect, err := s.resolveNameWithIDPrefix(ctx, g, cl, req.What, what)
		if err != nil {
			return nil, err
		}
		return done, s.unpinName(ctx, cl, name, expect, req.Now, done)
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
			if readable := findUnsealedPinID(ctx, cl, name); !readable.IsZero() {
				return nil, fault.Errorf(fault.Ambiguous, "%q is pinned twice: sealed, and so that members can read it", share.Escape(string(name))).
					WithHint("p2pshare unpin %s removes the copies that members can read\np2pshare unpin %s removes the sealed ones", readable, pin)
			}
			name = pin
		}
		unknown := s.unpinName(ctx, cl, name, coord.ExpectAny, req.Now, done)
		if !errors.Is(unknown, coord.ErrNotFound) {
			return done, unknown
		}
		if what.ID, err = expandShortPinID(ctx, cl, req); err != nil || what.ID.IsZero() {
			return nil, cmp.Or(err, unknown)
		}
	}
	pins, _, _ := cl.PinsOf(ctx, []content.ID{what.ID}, coord.ReadOptions{Stale: true}, false)
	if plain, ok := s.cfg.Sealed.ByID(ctx, what.ID); ok && plain.Group == g.Name && len(pins) == 0 {
		return done, s.unpinName(ctx, cl, plain.Sealed.Pin, coord.ExpectAny, req.Now, done)
	}
	var names []string
	if len(pins) > 0 {
		names = pins[0].Names
	}
	done.Others = s.otherPinnersText(cl, names, what.ID)
	if done.Index, err = cl.UnpinContent(ctx, what.ID, coord.ExpectAny); err != nil {
		return nil, err
	}
	return done, completeUnpin(ctx, cl, what.ID, req.Now, done)
}

// unpinName removes a name from the group, and describes the result in done. For deleteReplicasNow, see completeUnpin.
func (s *Server) unpinName(ctx context.Context, cl *coord.Client, name share.Name, expect coord.Expect, deleteReplicasNow bool, done *Unpinned) (err error) {
	var id content.ID // zero if this peer is no member
	if h := cl.History(string(name)); len(h) > 0 {
		id = h[0].ID
	}
	others := s.otherPinnersText(cl, []string{string(name)}, id)
	if done.Index, err = cl.Unpin(ctx, string(name), expect); err != nil || id.IsZero() {
		return err
	}
	done.Others = others
	return completeUnpin(ctx, cl, id, deleteReplicasNow, done)
}

// completeUnpin is called after names of a content were removed. If the content is not pinned any more, it records the ID in
// done. If deleteReplicasNow is also true, it makes the members delete their replicas.
func completeUnpin(ctx context.Context, cl *coord.Client, id content.ID, deleteReplicasNow bool, done *Unpinned) (err error) {
	pins, _, err := cl.PinsOf(ctx, []content.ID{id}, coord.ReadOptions{Stale: true}, false)
	if err != nil || len(pins) > 0 {
		return nil // the content is unpinned anyway
	}
	if done.ID = id; deleteReplicasNow {
		done.Silent, err = cl.Discard(ctx, []content.ID{id}, done.Index)
	}
	return err
}

// otherPinnersText lists the other peers that have pinned a content under these names.
func (s *Server) otherPinnersText(cl *coord.Client, names []string, id content.ID) string {
	var list []string
	for _, name := range names {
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
