package replicas

import (
	"context"
	"iter"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/listing"
	"github.com/p2pshare/p2pshare/share/names"
)

// changedFilesMax is for how many files of a directory the old version is used. They take 8 MiB of memory.
const changedFilesMax = 1 << 16

// pairChangedFiles tells the download which files of a directory have an old version in Options.Previous. These are the large
// files that have the same path, but another content. It ignores errors, because they only cause a larger download.
func (h *replicaDownload) pairChangedFiles(ctx context.Context, list *listing.File) {
	if h.options.Previous.IsZero() {
		return
	}
	f, err := h.store.Here.Open(ctx, h.options.Previous)
	if err != nil {
		return
	}
	defer f.Close()
	nextOld, stop := iter.Pull2(names.ReadListing(f))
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
