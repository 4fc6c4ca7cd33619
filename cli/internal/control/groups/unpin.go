package groups

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/coord/sealed"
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
	Others string       `json:"others,omitempty"` // other peers whose versions of the removed names go as well; control characters are escaped
	Silent []coord.Peer `json:"silent,omitempty"` // with the request field "now": members that did not answer, and delete their replicas later

	Kept []KeptVersion `json:"kept,omitempty"` // the first and last versions of members that stay pinned under second names

	IsEarlier   bool `json:"is_earlier,omitempty"`   // true: the request has named an earlier version, which was deleted; the name stays pinned
	EarlierStay bool `json:"earlier_stay,omitempty"` // with the request field "now": true if earlier versions stay for a day, because this peer is no admin

	// the earlier version that is the current one again, because the request has named the current one; left out: none
	Current *PinVersion `json:"current,omitempty"`
	// true: the named version is not deleted at once; with "current" it goes after a day, otherwise when the current one has copies
	Later bool `json:"later,omitempty"`
	// never set
	Keeping []coord.Peer `json:"keeping,omitempty"`
	// with "current": true if the named version was also an earlier one than that, and stays as such
	StaysAsEarlier bool `json:"stays_as_earlier,omitempty"`
	// with "current": true if the named version had an expiry, which the name has not any more
	EndedExpiry bool `json:"ended_expiry,omitempty"`

	EndedRepeats []Repeating `json:"ended_repeats,omitempty"` // the pins that this peer no longer repeats

	Sentences report.Sentences `json:"sentences,omitempty"` // the values of Others, for a terminal; left out: no member is mentioned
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
	defer s.cfg.Sealed.Forget() // otherwise, RefuseIfNameSealed may still find the pin
	u, err := s.findAndUnpin(ctx, g, c.Client(g.ID), what, req)
	if err != nil {
		return nil, err
	}
	s.cfg.Sealed.ForgetUnpinned(ctx) // after an error, gc tries again
	s.revealKeptNames(ctx, g, u.Kept)
	done := &Unpinned{Group: g.Name, What: req.What, Index: u.Index, ID: u.ID, Silent: u.Silent, Kept: u.Kept,
		IsEarlier: u.IsEarlier, EarlierStay: u.EarlierStay, Later: u.Later,
		StaysAsEarlier: u.StaysAsEarlier, EndedExpiry: u.EndedExpiry}
	if !u.Current.ID.IsZero() {
		done.Current = s.describeCurrent(ctx, g, c.Client(g.ID), u.Current)
	}
	done.Others = done.Sentences.Add(u.Others)
	done.EndedRepeats, _ = s.endRepeatsOfUnpinned(ctx, g) // after an error, the next run finds the name unpinned
	return done, nil
}

// revealKeptNames gives the second names of sealed versions as their readers know them, if this peer is one.
func (s *Server) revealKeptNames(ctx context.Context, g coord.Known, kept []KeptVersion) {
	for i, k := range kept {
		if s.cfg.Sealed == nil || !sealed.IsSealed(k.Name) {
			continue
		}
		if p := s.openSealedVersions(ctx, g, share.Name(k.Name), []coord.Version{{ID: k.ID}})[k.ID]; p != nil {
			kept[i].Name = string(p.Name)
		}
	}
}

func (s *Server) findAndUnpin(ctx context.Context, g coord.Known, cl *coord.Client, what share.What, req PinRequest) (*coord.Unpinned, error) {
	order := coord.UnpinOrder{What: req.What, Now: req.Now}
	if req.Pin != "" {
		return s.pinner.UnpinName(ctx, cl, req.Pin, coord.ExpectAny, order)
	}
	if what.Prefix != "" {
		return s.unpinVersion(ctx, g, cl, req.What, what, order)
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
				return nil, fault.Errorf(fault.Ambiguous, "%q is pinned twice: encrypted, and so that members can read it", share.Escape(string(name))).
					WithHint("p2pshare unpin %s --now removes the copies that members can read\np2pshare unpin %s removes the encrypted ones", readable, pin)
			}
			name = pin
		}
		done, unknown := s.pinner.UnpinName(ctx, cl, name, coord.ExpectAny, order)
		if !errors.Is(unknown, coord.ErrNotFound) {
			return done, unknown
		}
		if version, ok := what.AsVersion(); ok {
			return s.unpinVersion(ctx, g, cl, string(what.Name), version, order)
		}
		what.ID, err = expandShortPinID(ctx, cl, req)
		if err != nil || what.ID.IsZero() {
			return nil, cmp.Or(err, unknown)
		}
	}
	pins, _, _ := cl.PinsOf(ctx, []content.ID{what.ID}, coord.ReadOptions{Stale: true}, false)
	if plain, ok := s.cfg.Sealed.ByID(ctx, what.ID); ok && plain.Group == g.Name && len(pins) == 0 {
		return s.pinner.UnpinName(ctx, cl, plain.Sealed.Pin, coord.ExpectAny, order)
	}
	return s.pinner.UnpinContent(ctx, cl, what.ID, order)
}

// unpinVersion answers a request for the text NAME#ID, which was parsed as what.
func (s *Server) unpinVersion(ctx context.Context, g coord.Known, cl *coord.Client, text string, what share.What, order coord.UnpinOrder) (*coord.Unpinned, error) {
	name, expect, isWholeName, err := s.resolveNameWithIDPrefix(ctx, g, cl, text, what)
	if e := fault.Of(err); e != nil && e.Code == fault.NotFound {
		what.Name = s.findPinOfVersion(ctx, g, cl, what)
		return s.pinner.DeleteEarlierVersion(ctx, g, what, err, order)
	}
	if err != nil {
		return nil, err
	}
	if isWholeName {
		return s.pinner.UnpinName(ctx, cl, name, expect, order)
	}

	done, err := s.pinner.UnpinCurrentVersion(ctx, cl, name, expect, order)
	if done != nil && !done.Current.ID.IsZero() && sealed.IsSealed(string(name)) && s.cfg.Sealed != nil {
		err = errors.Join(err, s.cfg.Sealed.AcceptEarlier(ctx, g, name, done.Current.ID))
	}
	return done, err
}

// describeCurrent returns the version to which a name has gone back, as GET /pins/versions lists it.
func (s *Server) describeCurrent(ctx context.Context, g coord.Known, cl *coord.Client, b coord.Binding) *PinVersion {
	all, _ := s.readPinVersions(ctx, g, cl, share.Name(b.Name)) // empty after an error
	line := PinVersion{Pin: share.Name(b.Name), ID: b.ID, Kind: share.Kind(b.Kind.String()), Size: b.Size, Copies: []coord.Peer{}, Current: true}
	if len(all.Versions) > 0 && all.Versions[0].ID == b.ID {
		line = all.Versions[0]
	}

	line.Date = time.UnixMilli(b.At).UTC() // the user knows it by the day on which it was made
	line.By = b.By
	return &line
}

// resolveNameWithIDPrefix finds the pinned name that a text such as report.pdf#9f3c21ab means. It first looks for the
// whole text as a name. Otherwise it returns the name before the #, if the ID of that name's content begins
// with the digits after the #.
func (s *Server) resolveNameWithIDPrefix(ctx context.Context, g coord.Known, cl *coord.Client, text string, what share.What) (_ share.Name, _ coord.Expect, isWholeName bool, _ error) {
	whole, err := share.ParseName(text)
	if err != nil {
		return "", 0, false, err
	}
	for _, p := range s.cfg.Sealed.Listed(ctx, g.Name) { // other members do not learn these names
		isWholeName = p.Name.Lookup() == whole.Lookup()
		if isWholeName || (p.Name.Lookup() == what.Name.Lookup() && strings.HasPrefix(p.ID.Hex(), what.Prefix)) {
			return p.Sealed.Pin, coord.ExpectAny, isWholeName, nil
		}
	}
	b, _, err := cl.Resolve(ctx, string(whole), coord.ReadOptions{})
	if !errors.Is(err, coord.ErrNotFound) {
		return whole, coord.Expect(b.Index), true, err
	}
	b, _, err = cl.Resolve(ctx, string(what.Name), coord.ReadOptions{})
	if err == nil && !strings.HasPrefix(b.ID.Hex(), what.Prefix) {
		err = fault.Errorf(fault.NotFound, "%q refers to %s now", share.Escape(string(what.Name)), b.ID.Short())
	}
	return what.Name, coord.Expect(b.Index), false, err
}
