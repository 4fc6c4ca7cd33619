package synced

import (
	"context"
	"maps"
	"os"
	"slices"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/placing"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// holdings answers which contents this device has, for the loop and for other devices. Only its methods write its fields.
type holdings struct {
	site
	store  *store
	hashes placing.Hashes

	uploadRules uploadRules

	// store.mu guards the fields below.
	inOld      map[content.ID]string             // wanted contents that were found among the old versions, with their local paths
	disclaimed map[names.Path]int                // see Handle.Disclaim
	goneRules  map[names.Path]bool               // ignore files that the user has deleted, but that scan.holdsBack keeps in the index
	excluded   []names.Path                      // the topmost entries that this device lacks because of a rule
	mismatches map[names.Path]catalog.HashedFile // see noteMismatch
	orphans    []names.Path                      // see adoptOrphans
	wasAsked   bool                              // see checkPromisedOldVersions
}

// selectPresent returns those of the contents that this device can send. The caller holds mu.
func (h *holdings) selectPresent(ids []content.ID) []content.ID {
	if len(ids) == 0 {
		return nil
	}

	isPresent := map[content.ID]bool{}
	for _, id := range ids {
		isPresent[id] = h.inOld[id] != ""
	}
	for p, file := range h.store.state.Here.All() {
		if _, asked := isPresent[file.ID]; asked && !h.goneRules[p] { // or two devices could wait for each other's rules
			isPresent[file.ID] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(ids), func(id content.ID) bool { return !isPresent[id] })
}

// listPresent is selectPresent for a caller that does not hold mu.
func (h *holdings) listPresent(ids []content.ID) (present []content.ID) {
	h.store.withLock(func() { present = h.selectPresent(ids) })
	return present
}

// noteFoundInOld records wanted contents that are among the old versions. found has them by their local paths.
func (h *holdings) noteFoundInOld(found map[string]catalog.HashedFile) {
	h.store.mu.Lock()
	defer h.store.mu.Unlock()
	for at, file := range found {
		h.inOld[file.Record.ID] = at
	}
}

func (h *holdings) forgetFoundInOld(id content.ID) {
	h.store.withLock(func() { delete(h.inOld, id) })
}

// noteAsked has the loop check the old versions, because another device is about to rely on them. The caller holds mu.
func (h *holdings) noteAsked() {
	if len(h.inOld) > 0 {
		h.wasAsked = true
		h.wakeUp()
	}
}

// takeWasAsked reports whether noteAsked has requested a check since the last call.
func (h *holdings) takeWasAsked() (wasAsked bool) {
	h.store.withLock(func() { wasAsked, h.wasAsked = h.wasAsked, false })
	return wasAsked
}

// noteGoneRules records a deleted ignore file that stays in the index for now. The caller holds mu.
func (h *holdings) noteGoneRules(p names.Path) { h.goneRules[p] = true }

// forgetGoneRules is called before a scan enters its deletions. The caller holds mu.
func (h *holdings) forgetGoneRules() { h.goneRules = map[names.Path]bool{} }

func (h *holdings) noteExcluded(topmost []names.Path) {
	h.store.withLock(func() { h.excluded = topmost })
}

// noteOrphans asks the loop to adopt these files. The caller holds mu.
func (h *holdings) noteOrphans(orphans []names.Path) {
	h.orphans = orphans
	h.wakeUp()
}

func (h *holdings) takeOrphans() (orphans []names.Path) {
	h.store.withLock(func() { orphans, h.orphans = h.orphans, nil })
	return orphans
}

// noteMismatch tells the loop that the file at p has another content than its record.
func (h *holdings) noteMismatch(p names.Path, found catalog.HashedFile) {
	h.store.withLock(func() { h.mismatches[p] = found })
	h.wakeUp()
}

func (h *holdings) takeMismatches() map[names.Path]catalog.HashedFile {
	h.store.mu.Lock()
	defer h.store.mu.Unlock()
	mismatches := maps.Clone(h.mismatches)
	clear(h.mismatches)
	return mismatches
}

// disclaim implements Handle.Disclaim.
func (h *holdings) disclaim(paths []names.Path) (end func()) {
	h.countDisclaimers(paths, 1)
	return func() { h.countDisclaimers(paths, -1) }
}

func (h *holdings) countDisclaimers(paths []names.Path, added int) {
	h.store.mu.Lock()
	defer h.store.mu.Unlock()
	for _, p := range paths {
		h.disclaimed[p] += added
		if h.disclaimed[p] == 0 {
			delete(h.disclaimed, p)
		}
	}
}

// verifyForOther answers messages.OpVerify.
func (h *holdings) verifyForOther(ctx context.Context, asked Files) Files {
	files := h.verifyFiles(ctx, asked)
	h.store.withLock(func() { // after the reading, during which the user may have begun to free them
		maps.DeleteFunc(files, func(p names.Path, v index.Version) bool {
			return h.disclaimed[p] > 0 || h.store.state == nil || !h.store.state.HasCurrent(p, v.ID)
		})
	})
	return files
}

func (h *holdings) verifyFiles(ctx context.Context, files Files) Files {
	root, err := os.OpenRoot(h.dir)
	if err != nil {
		return nil
	}
	defer root.Close()
	locals := map[names.Path]string{}
	verified := Files{}
	var exclude []disk.Pattern
	h.store.withLock(func() {
		exclude = h.store.exclude
		for p, v := range files {
			if h.store.state != nil && h.store.state.HasCurrent(p, v.ID) {
				locals[p] = h.store.state.FindLocalPath(p)
			}
		}
	})
	rules := disk.NewRules(root, h.syncer.System.On(root), exclude, func(report.Problem) {})
	rules.Links = h.store.getLinks()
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

// unshareFiles takes the files at these local paths out of the catalog, until a scan sees them again.
func (sf *servedFiles) unshareFiles(locals []string) error {
	if sf.unshared == nil {
		sf.unshared = map[string]bool{}
	}
	for batch := range slices.Chunk(locals, catalog.BatchMax) {
		var paths []string
		for _, local := range batch {
			sf.unshared[local] = true
			paths = append(paths, sf.makeAbsolute(local))
		}
		if err := sf.syncer.Catalog.ChangeSynced(sf.key, nil, paths); err != nil {
			return disk.NoSpace(err)
		}
	}
	return nil
}
