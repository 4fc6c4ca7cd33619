package coord

import (
	"bytes"
	"context"
	"iter"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// The protocol lists pins only by ID. A member also has the names in order, so it finds those with a prefix without reading all pins.

// pinPagesWithPrefix is like PinPages, but may leave out the pins that have no name with this prefix.
func (cl *Client) pinPagesWithPrefix(ctx context.Context, prefix share.Name, o ReadOptions) iter.Seq2[PinPage, error] {
	return func(yield func(PinPage, error) bool) {
		ids, isKnown, err := cl.findIDsWithPrefix(ctx, prefix, o)
		switch {
		case err != nil:
			yield(PinPage{}, err)
			return
		case !isKnown:
			cl.PinPages(ctx, o)(yield)
			return
		}

		for some := range slices.Chunk(ids, wire.PageMax) {
			pins, freshness, err := cl.PinsOf(ctx, some, o, false)
			if !yield(PinPage{Pins: pins, Freshness: freshness}, err) || err != nil {
				return
			}
		}
	}
}

// findIDsWithPrefix returns the contents of the names with a prefix, sorted. isKnown is false if this peer is no member, or is behind.
// It is also false for the empty prefix, for which the pages of all pins are faster.
func (cl *Client) findIDsWithPrefix(ctx context.Context, prefix share.Name, o ReadOptions) (ids []content.ID, isKnown bool, _ error) {
	if prefix == "" || cl.groupFollower() != nil {
		return nil, false, nil
	}
	names, index := cl.listOwnNames(prefix)
	if index == 0 {
		return nil, false, nil
	}

	later, err := cl.sendReadRequest(ctx, wire.Request{Op: wire.OpLog, After: index, Limit: 1, Read: o.readMode()})
	if err != nil || len(later.Changes) > 0 {
		return nil, false, err
	}

	for _, b := range names {
		ids = append(ids, b.ID)
	}
	slices.SortFunc(ids, func(a, b content.ID) int { return bytes.Compare(a[:], b[:]) })
	return slices.Compact(ids), true, nil
}

// listOwnNames returns the bindings of the names with a prefix in this member's state, and the log index of that state. Both are
// zero if this peer is no member.
func (cl *Client) listOwnNames(prefix share.Name) (list []Binding, index uint64) {
	start := prefix.Lookup()
	cl.viewOwnState(func(s *pinset.State) {
		index = s.Index()
		for lookup, b := range s.Names(start) {
			if !strings.HasPrefix(lookup, start) {
				break
			}
			list = append(list, b)
		}
	})
	return list, index
}
