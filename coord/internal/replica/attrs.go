package replica

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"

	"github.com/p2pshare/p2pshare/coord/internal/pinset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// The pin of a directory names the lists with the times and modes of its files. They can change while the content stays the
// same, so they are downloaded after the replica, and again when needed. A replica counts without them.

// attrsStore is a Store that also keeps such lists.
type attrsStore interface {
	HoldAttrs(ctx context.Context, dir, attrs content.ID, o share.HoldOptions) error
}

// knownAttrs is what a member knows about the times and modes of its replicas since it started.
type knownAttrs struct {
	mu       sync.Mutex                    // guards the fields below
	stored   map[content.ID][]content.ID   // the lists that the replica of each directory has
	state    *pinset.State                 // at the last step; nil before the first
	unpinned map[content.ID]*pinset.Source // the last sources of unpinned replicas
}

// findMissingAttrs updates r.attrs at the beginning of a step, and returns the planned replicas that lack a list.
func (r *Replicator) findMissingAttrs(state *pinset.State, have map[content.ID]share.Held, d storeDiff) (missing []content.ID) {
	for id, x := range have {
		if x.Kind != share.KindDir || x.Damaged || !d.planned[id] {
			continue
		}
		if pin, _ := state.Pin(id); r.lacksAttrs(pin) {
			missing = append(missing, id)
		}
	}
	unpinned := map[content.ID]*pinset.Source{}
	for _, id := range d.drop {
		unpinned[id] = r.LastSource(id)
	}
	r.attrs.mu.Lock()
	defer r.attrs.mu.Unlock()
	r.attrs.state, r.attrs.unpinned = state, unpinned
	maps.DeleteFunc(r.attrs.stored, func(id content.ID, _ []content.ID) bool { return !d.planned[id] || have[id].Damaged })
	return missing
}

func (r *Replicator) lacksAttrs(pin pinset.Pin) bool {
	r.attrs.mu.Lock()
	defer r.attrs.mu.Unlock()
	return pin.Kind == pinset.KindDir && !slices.Equal(r.attrs.stored[pin.ID], pin.Source.AttrsIDs())
}

// AwaitsAttrs reports whether a list of a pin is missing, and its download has not failed yet.
func (r *Replicator) AwaitsAttrs(pin pinset.Pin) bool {
	return r.lacksAttrs(pin) && r.Problem(pin.ID) == ""
}

// LastSource returns the source with which a replica was last pinned, or nil. So an undo can restore its times and modes.
func (r *Replicator) LastSource(id content.ID) *pinset.Source {
	r.attrs.mu.Lock()
	defer r.attrs.mu.Unlock()
	if r.attrs.state == nil {
		return nil
	}
	if pin, pinned := r.attrs.state.Pin(id); pinned {
		return pin.Source
	}
	return r.attrs.unpinned[id]
}

func (r *Replicator) fetchAttrs(ctx context.Context, pin pinset.Pin, o share.HoldOptions) (err error) {
	lists := pin.Source.AttrsIDs()
	if store, can := r.Copies.Store.(attrsStore); can {
		for _, list := range lists {
			err = errors.Join(err, store.HoldAttrs(ctx, pin.ID, list, o))
		}
	}
	if err != nil {
		return err
	}
	r.attrs.mu.Lock()
	defer r.attrs.mu.Unlock()
	r.attrs.stored[pin.ID] = lists
	return nil
}
