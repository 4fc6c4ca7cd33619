package replicas

import (
	"context"
	"io"
	"iter"
	"slices"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/listing"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// changedFilesMax is for how many files of a directory the old version is used. They take 8 MiB of memory.
const changedFilesMax = 1 << 16

// pairChangedFiles tells the download which files of a directory have an old version in Options.Previous. These are the large
// files that have the same path, but another content. It ignores errors, because they only cause a larger download.
func (h *replicaDownload) pairChangedFiles(ctx context.Context, list *listing.File) {
	if h.options.Previous.IsZero() {
		return
	}
	f, size, err := h.store.Here.Open(ctx, h.options.Previous)
	if err != nil {
		return
	}
	defer f.Close()
	nextOld, stop := iter.Pull2(names.ReadListing(io.NewSectionReader(f, 0, size)))
	defer stop()
	old, oldErr, more := nextOld()
	for e, err := range list.Entries() { // both listings are sorted by path
		for more && oldErr == nil && old.Path < e.Path {
			old, oldErr, more = nextOld()
		}
		if err != nil || oldErr != nil || !more || len(h.job.Previous) == changedFilesMax {
			return
		}
		if old.Path == e.Path && old.Kind == names.KindFile && old.ID != e.ID && e.Size > content.GroupSize {
			h.job.Previous[e.ID] = old.ID
		}
	}
}

// completeReplica records the last files, links the changed files to their other versions, and then records the replica as
// complete. In this order, a resumed download does what a crash has interrupted.
func (h *replicaDownload) completeReplica(ctx context.Context, last []catalog.HashedFile, complete func(*catalog.ReplicaRecord)) error {
	if h.options.Kind == names.KindDir {
		delete(h.job.Previous, h.id)
	}
	isFoundInStore := func(f catalog.HashedFile) bool { return f.Path == h.store.storedFilePath(h.id) } // see downloadListing
	if len(h.job.Previous) == 0 || slices.ContainsFunc(last, isFoundInStore) {
		return h.commitFiles(last, complete)
	}
	if err := h.commitFiles(last, func(*catalog.ReplicaRecord) {}); err != nil {
		return err
	}

	h.job.Meter.Phase(report.PhaseVerifying)
	for newer, older := range h.job.Previous {
		if h.options.IsOlder {
			newer, older = older, newer
		}
		err := h.store.linkVersions(ctx, older, newer, h.job.Meter.Checked)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			h.store.Log.Warn("an older version is stored whole", "id", older, "err", err)
		}
	}
	return h.commitFiles(nil, complete)
}
