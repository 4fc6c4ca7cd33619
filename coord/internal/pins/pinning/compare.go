package pinning

import (
	"cmp"
	"context"
	"iter"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// listingWait is how long a member may take to begin sending the list of a version's files.
const listingWait = 2 * time.Second

// version is a content that a name has, had or is to get.
type version struct {
	PinOptions // with the main name, even if the version has only a second one

	sources   []report.Peer // devices that have it now
	hasCopies bool          // also true if they are offline

	files iter.Seq[share.Entry] // nil: they must be read from its listing
}

// readBoundVersion describes the content of a binding.
func readBoundVersion(ctx context.Context, cl Client, name share.Name, b report.Binding) (version, error) {
	pins, err := cl.PinsOf(ctx, []content.ID{b.ID}, wire.ReadFresh)
	p := report.Pin{ID: b.ID, Kind: b.Kind, Size: b.Size} // it may just have been unpinned
	if len(pins) > 0 {
		p = pins[0]
	}
	return describePinned(name, share.Name(b.Name), p), err
}

// describePinned describes a version of name that is pinned as boundName.
func describePinned(name, boundName share.Name, p report.Pin) version {
	o := PinOptions{Name: name, ID: p.ID, Kind: p.Kind, Size: p.Size, Replicas: p.Replicas, Expires: p.Expiry(),
		Source: p.Source, Original: p.Source.OriginalOf(boundName)}
	return version{PinOptions: o, sources: p.Copies, hasCopies: HasAnyCopy(p)}
}

// describeEarlier describes a version that is not pinned. It gets the number of replicas and the expiry of current.
func describeEarlier(v report.Version, current version) version {
	o := PinOptions{Name: current.Name, ID: v.ID, Kind: v.Kind, Size: v.Size, Replicas: current.Replicas, Expires: current.Expires,
		Original: v.ParseOriginal()}
	return version{PinOptions: o, sources: v.Copies, hasCopies: len(v.Copies) > 0}
}

// openVersion returns the files of a version as the user sees them, so it opens a sealed one.
func (pn *Pinner) openVersion(ctx context.Context, v version) (share.Indexed, error) {
	e := share.Indexed{Name: v.Name, ID: v.ID, Kind: share.Kind(cmp.Or(v.Kind, report.KindFile).String()), Size: v.Size}
	if len(v.sources) == 0 && e.Kind != share.KindFile {
		return e, share.ErrNotFound
	}
	for _, source := range slices.DeleteFunc(slices.Clone(v.sources), pn.isSelf) {
		if id, err := peer.Decode(string(source)); err == nil {
			e.Holders = append(e.Holders, peer.AddrInfo{ID: id})
		}
	}
	if e.Kind == share.KindFile || !IsSealed(string(v.Name)) || pn.cfg.Sealed == nil {
		return e, nil
	}
	ctx, cancel := context.WithTimeout(ctx, listingWait)
	defer cancel()
	return pn.cfg.Sealed.OpenUnchecked(ctx, e)
}

// readEntries yields the entries of a version. A single file has the empty path.
func (pn *Pinner) readEntries(ctx context.Context, v version) iter.Seq2[share.Entry, error] {
	if v.files != nil {
		return func(yield func(share.Entry, error) bool) {
			for e := range v.files {
				if !yield(e, nil) {
					return
				}
			}
		}
	}

	e, err := pn.openVersion(ctx, v)
	if err == nil && e.Kind == share.KindDir {
		return pn.cfg.Library.ReadMeant(ctx, share.MeantOf(e), share.OpenOptions{StallMax: listingWait})
	}
	return func(yield func(share.Entry, error) bool) {
		yield(share.Entry{Kind: share.KindFile, ID: e.ID, Size: e.Size}, err)
	}
}

// readInventory returns nil if the files of the version can't be listed now.
func (pn *Pinner) readInventory(ctx context.Context, v version) Inventory {
	return ReadInventory(pn.readEntries(ctx, v))
}

// compareVersions also returns the inventory of the later version, or nil.
func (pn *Pinner) compareVersions(ctx context.Context, earlier, later version) (Difference, Inventory) {
	files := pn.readInventory(ctx, later)
	difference := Compare(pn.readInventory(ctx, earlier), files)
	difference.EarlierSize = earlier.Size
	difference.Size = later.Size
	return difference, files
}
