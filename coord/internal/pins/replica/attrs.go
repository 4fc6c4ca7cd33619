package replica

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// The pin of a directory names the lists with the times and modes of its files. They can change while the content stays the
// same, so they are downloaded after the replica, and again when needed. The group counts a replica without them,
// but the advice to delete the original does not.

// attrsStore is a Store that also keeps such lists.
type attrsStore interface {
	HoldAttrs(ctx context.Context, dir, attrs content.ID, o share.HoldOptions) error
}

// knownAttrs is what a member knows about the times and modes of its replicas since it started.
type knownAttrs struct {
	mu     sync.Mutex
	stored map[content.ID][]content.ID // guarded by mu: the lists that the replica of each directory has
}

// findMissingAttrs updates fe.attrs at the beginning of a step, and returns the pinned replicas that lack a list.
func (fe *Fetcher) findMissingAttrs(state *pinset.State, have map[content.ID]share.Held, d storeDiff) (missing []content.ID) {
	for _, ref := range d.useful {
		if x := have[ref.id]; x.Kind != share.KindDir || x.Damaged {
			continue
		}
		if pin, _ := state.Pin(ref.id); fe.LacksAttrs(pin) {
			missing = append(missing, ref.id)
		}
	}
	fe.attrs.mu.Lock()
	defer fe.attrs.mu.Unlock()
	maps.DeleteFunc(fe.attrs.stored, func(id content.ID, _ []content.ID) bool {
		x, isHere := have[id]
		return x.Damaged || (!isHere && !d.planned[id])
	})
	return missing
}

// LacksAttrs reports whether a list of a pin is missing. Its download is repeated until it succeeds.
func (fe *Fetcher) LacksAttrs(pin pinset.Pin) bool {
	fe.attrs.mu.Lock()
	defer fe.attrs.mu.Unlock()
	return pin.Kind == pinset.KindDir && !slices.Equal(fe.attrs.stored[pin.ID], pin.Source.AttrsIDs())
}

// chooseAttrsOverdraft returns by how many bytes such a list may exceed a quota. Without that, a directory that just fits would
// come back with other times and modes.
func chooseAttrsOverdraft(quota int64) int64 { return quota / 128 }

func (cs *Inventory) holdAttrs(ctx context.Context, store attrsStore, dir, list content.ID, o share.HoldOptions) error {
	o.Overdraft += chooseAttrsOverdraft(cs.Store.Usage().Quota)
	return store.HoldAttrs(ctx, dir, list, o)
}

func (fe *Fetcher) fetchAttrs(ctx context.Context, pin pinset.Pin, o share.HoldOptions) (err error) {
	lists := pin.Source.AttrsIDs()
	if store, can := fe.copies.Store.(attrsStore); can {
		for _, list := range lists {
			err = errors.Join(err, fe.copies.holdAttrs(ctx, store, pin.ID, list, o))
		}
	}
	if err != nil {
		return err
	}
	fe.attrs.mu.Lock()
	defer fe.attrs.mu.Unlock()
	fe.attrs.stored[pin.ID] = lists
	return nil
}
