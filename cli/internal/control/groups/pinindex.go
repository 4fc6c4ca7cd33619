package groups

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// findInIndex returns the pin that a request means by its name, its ID or its short ID. An earlier version, and a pin that has
// just ended, also count.
func (s *Server) findInIndex(ctx context.Context, g coord.Known, cl *coord.Client, req PinRequest) (o coord.PinOptions, found bool, err error) {
	what, err := api.ParseWhat(req.What, req.Literal)
	if err != nil || !isInGroup(what, g) {
		return o, false, nil
	}
	if version, _ := what.AsVersion(); version.Prefix != "" {
		o, found, err = s.findVersionToPin(ctx, g, cl, version)
		mayBeName := what.Prefix == "" // as in @GROUP/issue#12345678
		if found || err != nil || !mayBeName {
			return o, found, err
		}
	}
	if what.ID.IsZero() {
		b, _, err := cl.Resolve(ctx, string(what.Name), coord.ReadOptions{})
		if !errors.Is(err, coord.ErrNotFound) {
			name, _ := share.ParseName(b.Name) // the group accepts only valid names
			return coord.PinOptions{Name: name, ID: b.ID, Kind: b.Kind, Size: b.Size}, err == nil, err
		}
		what.ID, err = expandShortPinID(ctx, cl, req)
		if err != nil {
			return o, false, err
		}
	}
	if !what.ID.IsZero() {
		pins, _, err := cl.PinsOf(ctx, []content.ID{what.ID}, coord.ReadOptions{}, false)
		if err != nil {
			return o, false, err
		}
		if len(pins) > 0 {
			return optionsOfPin(pins[0]), true, nil
		}
	}
	o, found = findRecentlyUnpinned(ctx, cl, what)
	return o, found, nil
}

// isInGroup reports whether what names neither a device nor another group.
func isInGroup(what share.What, g coord.Known) bool {
	namesDevice := what.Publisher != "" || what.Petname != ""
	return !namesDevice && (what.Group == "" || what.Group == g.Name)
}

// findVersionToPin finds NAME#PREFIX among the versions that the members list.
func (s *Server) findVersionToPin(ctx context.Context, g coord.Known, cl *coord.Client, what share.What) (o coord.PinOptions, found bool, _ error) {
	pin := s.findPinOfVersion(ctx, g, cl, what)
	all, err := cl.Versions(ctx, pin)
	if errors.Is(err, coord.ErrNotFound) {
		return o, false, nil
	}
	if err != nil {
		return o, false, err
	}
	opened := s.openSealedVersions(ctx, g, pin, all.List)
	for _, v := range all.List {
		isOpenedMatch := opened[v.ID] != nil && strings.HasPrefix(opened[v.ID].ID.Hex(), what.Prefix)
		if !isOpenedMatch && !strings.HasPrefix(v.ID.Hex(), what.Prefix) {
			continue
		}
		if v.IsDamaged() {
			return o, false, fault.Errorf(fault.NotFound, "that version is damaged, and no member that is online has all of it").
				WithHint("download its intact files with p2pshare get, and pin those")
		}
		name, err := share.ParseName(v.Name)
		o = coord.PinOptions{Name: name, ID: v.ID, Kind: v.Kind, Size: v.Size}
		if !v.IsCurrent {
			o.Original = v.ParseOriginal()
		}
		return o, err == nil, err
	}
	return o, false, nil
}

func optionsOfPin(p coord.Pin) coord.PinOptions {
	o := coord.PinOptions{ID: p.ID, Kind: p.Kind, Size: p.Size}
	if len(p.Names) > 0 {
		o.Name, _ = share.ParseName(p.Names[0]) // the group accepts only valid names
	}
	return o
}

// expandShortPinID returns the ID of the pin whose short ID a request has, or the zero ID. A name comes first, so call it only
// if the group has no such name.
func expandShortPinID(ctx context.Context, cl *coord.Client, req PinRequest) (id content.ID, _ error) {
	prefix := strings.ToLower(req.What)
	if req.Literal || !share.IsShortID(prefix) {
		return id, nil
	}
	for p, err := range cl.Pins(ctx, coord.ReadOptions{}) {
		if err != nil {
			return id, err
		}
		if !strings.HasPrefix(p.ID.Hex(), prefix) {
			continue
		}
		if !id.IsZero() {
			return id, fault.Errorf(fault.Ambiguous, "%s is the beginning of several pinned IDs", prefix).
				WithHint("type one of them in full: %s or %s", id, p.ID)
		}
		id = p.ID
	}
	return id, nil
}

// findRecentlyUnpinned finds a content that was unpinned or replaced a short time ago, and of which a member still has a replica.
func findRecentlyUnpinned(ctx context.Context, cl *coord.Client, what share.What) (o coord.PinOptions, found bool) {
	b, known := cl.Removed(what.ID)
	if what.ID.IsZero() {
		versions := cl.History(string(what.Name))
		i := slices.IndexFunc(versions, func(v coord.Binding) bool { return !v.ID.IsZero() })
		known = i >= 0
		if known {
			b = versions[i]
		}
	}
	name, err := share.ParseName(b.Name)
	if !known || err != nil {
		return o, false
	}
	for _, x := range cl.Holdings(ctx, []coord.Pin{{ID: b.ID, Size: b.Size}})[b.ID] {
		found = found || x.Verified > 0
		o.Original = cmp.Or(o.Original, x.LastSource.OriginalOf(name))
	}
	o.Name = name
	o.ID = b.ID
	o.Kind = b.Kind
	o.Size = b.Size
	return o, found
}
