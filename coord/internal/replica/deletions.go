package replica

import (
	"encoding/json"
	"errors"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/p2pshare/p2pshare/coord/internal/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/node/osfile"
	"github.com/p2pshare/p2pshare/share/content"
)

// The log does not say which earlier versions an admin has deleted. So each member remembers that in a file. Otherwise it would
// copy them back from a member that was offline.
const (
	deletionsName     = "deleted-versions.json"
	deletionsMax      = wire.PageMax // the oldest are forgotten
	deletionsBytesMax = 4 << 20
)

type deletion struct {
	ID     content.ID `json:"id"`
	Lookup string     `json:"lookup"`
	Index  uint64     `json:"index"` // log index at the time of the deletion
}

func readDeletions(c Config) (list []deletion) {
	err := osfile.ReadJSON(filepath.Join(c.Dir, deletionsName), deletionsBytesMax, &list)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		c.Log.Warn("reading the list of deleted versions failed: they may be copied again", "err", err)
	}
	return list
}

// recordDeletion is called before a replica is deleted on request.
func (r *Replicator) recordDeletion(id content.ID, f replicaFate) {
	if !f.isEarlier || slices.Contains(r.ListDeleted(f.lookup), id) {
		return
	}
	r.mu.Lock()
	r.deletions = slices.Insert(r.deletions, 0, deletion{id, f.lookup, r.State.Index()})
	r.deletions = r.deletions[:min(len(r.deletions), deletionsMax)]
	data, _ := json.Marshal(r.deletions) // it has only strings and numbers
	r.mu.Unlock()
	if err := osfile.WriteFile(filepath.Join(r.Dir, deletionsName), data); err != nil {
		r.Log.Warn("recording a deleted version failed: it may be copied again after a restart", "id", id, "err", err)
	}
}

// ListDeleted returns the deleted versions of a name, except those that it has had again since.
func (r *Replicator) ListDeleted(lookup string) (ids []content.ID) {
	var history []pinset.Binding
	r.Raft.FSM.View(func(s *pinset.State) { history = s.History(lookup) })
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, d := range r.deletions {
		undoes := func(b pinset.Binding) bool { return b.ID == d.ID && b.Index > d.Index }
		if d.Lookup == lookup && !slices.ContainsFunc(history, undoes) {
			ids = append(ids, d.ID)
		}
	}
	return ids
}
