package coord

import (
	"context"
	"iter"
	"slices"

	"github.com/p2pshare/p2pshare/coord/internal/pins/pinning"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// Package pinning can't import this one, so it does not know PinOptions and ReadOptions. The types of this file convert them.

// pinningGroups implements pinning.Groups.
type pinningGroups struct{ *Coord }

func (g pinningGroups) Client(id GroupID) pinning.Client { return pinningClient{g.Coord.Client(id)} }

func (g pinningGroups) PinOf(sh share.Share) pinning.PinOptions {
	return pinning.PinOptions(g.Coord.PinOf(sh))
}

// pinningClient implements pinning.Client.
type pinningClient struct{ *Client }

func (cl pinningClient) GroupID() GroupID { return cl.group }

func (cl pinningClient) Pin(ctx context.Context, o pinning.PinOptions) (index uint64, err error) {
	return cl.Client.Pin(ctx, PinOptions(o))
}

func (cl pinningClient) PlaceBeside(o pinning.PinOptions, previous Pin) *Source {
	return cl.Client.PlaceBeside(PinOptions(o), previous)
}

func (cl pinningClient) Resolve(ctx context.Context, name string, mode wire.ReadMode) (Binding, error) {
	b, _, err := cl.Client.Resolve(ctx, name, readOptionsOf(mode))
	return b, err
}

func (cl pinningClient) PinsOf(ctx context.Context, ids []content.ID, mode wire.ReadMode) ([]Pin, error) {
	pins, _, err := cl.Client.PinsOf(ctx, ids, readOptionsOf(mode), false)
	return pins, err
}

func (cl pinningClient) Pins(ctx context.Context, mode wire.ReadMode) iter.Seq2[Pin, error] {
	return cl.Client.Pins(ctx, readOptionsOf(mode))
}

func (cl pinningClient) Members(ctx context.Context, mode wire.ReadMode) ([]Member, error) {
	members, _, err := cl.Client.Members(ctx, readOptionsOf(mode))
	return members, err
}

func (cl pinningClient) DiscardVersion(ctx context.Context, d pinning.VersionDiscard) (silent []Peer, err error) {
	request := wire.Request{Op: wire.OpDiscard, Lookup: d.Name.Lookup(), After: d.After}
	if d.IsDelayed {
		request.Later = d.IDs
	} else {
		request.IDs = d.IDs
	}
	return cl.askAllToDiscard(ctx, request)
}

func (cl pinningClient) HasLeft(device Peer) bool { return slices.Contains(cl.ListLeavers(), device) }

func (cl pinningClient) ListLeavers() (leavers []Peer) {
	cl.viewOwnState(func(s *pinset.State) {
		for _, removal := range s.Tombstones() {
			if removal.By == removal.Peer && !s.Roles(removal.Peer).Has(RoleWriter) {
				leavers = append(leavers, removal.Peer)
			}
		}
	})
	return leavers
}

func (cl pinningClient) NamesWithPrefix(prefix share.Name) []Binding {
	list, _ := cl.listOwnNames(prefix)
	return list
}

func (cl pinningClient) PinsWithPrefix(ctx context.Context, prefix share.Name) iter.Seq2[Pin, error] {
	return flattenPinPages(cl.pinPagesWithPrefix(ctx, prefix, ReadOptions{}))
}

func readOptionsOf(mode wire.ReadMode) ReadOptions { return ReadOptions{Stale: mode == wire.ReadStale} }
