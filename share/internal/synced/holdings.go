package synced

import (
	"context"
	"os"
	"slices"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/catalog"
	"github.com/p2pshare/p2pshare/share/internal/disk"
	"github.com/p2pshare/p2pshare/share/internal/placing"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// holdings answers which contents this device has, for the loop and for other devices.
type holdings struct {
	site
	store  *store
	hashes placing.Hashes

	// store.mu guards the fields below.
	inOld      map[content.ID]string             // wanted contents that were found among the old versions, with their local paths
	disclaimed map[names.Path]int                // see Handle.Disclaim
	goneRules  map[names.Path]bool               // ignore files that the user has deleted, but that scan.holdsBack keeps in the index
	excluded   []names.Path                      // the topmost entries that this device lacks because of a rule
	mismatches map[names.Path]catalog.HashedFile // see noteMismatch
	orphans    []names.Path                      // see adoptOrphans
	wasAsked   bool                              // see checkPromisedOldVersions
}

// selectPresent returns those of the contents that this device has. The caller holds mu.
func (h *holdings) selectPresent(ids []content.ID) []content.ID {
	if len(ids) == 0 {
		return nil
	}
	present := map[content.ID]bool{}
	for _, id := range ids {
		present[id] = h.inOld[id] != ""
	}
	for p, file := range h.store.state.Here.All() {
		if _, asked := present[file.ID]; asked && !h.goneRules[p] { // or two devices could wait for each other's rules
			present[file.ID] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(ids), func(id content.ID) bool { return !present[id] })
}

func (h *holdings) verifyFiles(ctx context.Context, files Files) Files {
	root, err := os.OpenRoot(h.dir)
	if err != nil {
		return nil
	}
	defer root.Close()
	locals, verified := map[names.Path]string{}, Files{}
	var exclude []disk.Pattern
	h.store.withLock(func() {
		for p, v := range files {
			if exclude = h.store.exclude; h.store.state != nil && h.store.state.HasCurrent(p, v.ID) {
				locals[p] = h.store.state.FindLocalPath(p)
			}
		}
	})
	rules := disk.NewRules(root, h.syncer.System.On(root), exclude, func(report.Problem) {})
	mounted := h.syncer.Mounts.ListBelow(h.dir).Mounted
	for p, local := range locals {
		if index.IsAtOrBelowAny(local, mounted) { // it may be the file of the device that asks
			continue
		}
		if excluded, err := rules.Excludes(local, false); excluded || err != nil { // the user may delete it without a trace
			continue
		}
		if file, err := h.hashFile(ctx, root, local); err == nil && file.Record.ID == files[p].ID {
			verified[p] = files[p]
		} else if err == nil {
			h.noteMismatch(p, file)
		}
	}
	return verified
}

// servedFiles are the files of a folder in the catalog, from which the other devices download.
type servedFiles struct {
	site
	key      catalog.Key
	verified bool            // the catalog has all files of the state, except perhaps those in unshared
	unshared map[string]bool // by local path
}

// shareFiles lets the other devices download these files.
func (sf *servedFiles) shareFiles(ctx context.Context, files []catalog.HashedFile) error {
	return disk.NoSpace(placing.ShareFiles(ctx, files, func(files []catalog.HashedFile) error { return sf.syncer.Catalog.ChangeSynced(sf.key, files, nil) }))
}
