package groups

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// This file joins the versions of a sealed pin and of an ordinary one that have the same name for this peer.

// addNamesakes adds the versions of the other pins with the name of all.
func (s *Server) addNamesakes(ctx context.Context, g coord.Known, cl *coord.Client, all PinVersions) PinVersions {
	for _, pin := range s.listPinsCalled(ctx, g, share.Name(all.Name)) {
		if slices.ContainsFunc(all.pins, func(listed share.Name) bool { return listed.Lookup() == pin.Lookup() }) {
			continue
		}
		more, _ := s.readPinVersions(ctx, g, cl, pin) // the group has just answered, so it was unpinned meanwhile
		all.pins = append(all.pins, more.pins...)
		all.Versions = append(all.Versions, more.Versions...)
	}
	if len(all.pins) == 1 {
		return all
	}

	slices.SortStableFunc(all.Versions, func(a, b PinVersion) int { return cmp.Compare(b.index, a.index) })
	hasCurrent := map[coord.Peer]bool{} // a device's later pin continues its earlier one
	for i, v := range all.Versions {
		all.Versions[i].Current = v.Current && !hasCurrent[v.By]
		hasCurrent[v.By] = hasCurrent[v.By] || v.Current
	}
	all.nameVersions()
	return all
}

func (s *Server) listPinsCalled(ctx context.Context, g coord.Known, name share.Name) []share.Name {
	if s.cfg.Sealed == nil {
		return nil
	}
	return s.cfg.Sealed.ListPinsCalled(ctx, g.Name, name)
}

// findPinOfVersion returns the name in the group of the pin that has the version NAME#PREFIX, or else what findPinName returns.
func (s *Server) findPinOfVersion(ctx context.Context, g coord.Known, cl *coord.Client, what share.What) share.Name {
	pins := s.listPinsCalled(ctx, g, what.Name)
	if len(pins) > 1 {
		for _, pin := range pins {
			all, _ := s.readPinVersions(ctx, g, cl, pin) // empty after an error
			if slices.ContainsFunc(all.Versions, func(v PinVersion) bool { return strings.HasPrefix(v.plainID().Hex(), what.Prefix) }) {
				return pin
			}
		}
	}

	pin, _ := s.findPinName(ctx, g, what.Name) // after an error, it is the name itself
	return pin
}

// findReadableReplicas returns the number of replicas that this device's ordinary pin of a path asks for, or 0. The first sealed
// version of the path continues that pin.
func (s *Server) findReadableReplicas(ctx context.Context, cl *coord.Client, name share.Name) int {
	b := findUnsealedPin(ctx, cl, name)
	if !s.isSelf(b.By) {
		return 0
	}

	pins, _, _ := cl.PinsOf(ctx, []content.ID{b.ID}, coord.ReadOptions{Stale: true}, false) // empty after an error
	if len(pins) == 0 {
		return 0
	}
	return pins[0].Replicas
}
