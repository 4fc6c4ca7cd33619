package synced

import (
	"cmp"
	"context"
	"os"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/internal/store/placing"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/messages"
	"github.com/p2pshare/p2pshare/share/names"
)

// ListCopies returns the versions of the file at p that a device has, which may be this one. Another device lists only the
// newest messages.CopiesMax.
func (h Handle) ListCopies(ctx context.Context, device peer.ID, p names.Path) ([]messages.Copy, error) {
	if device == h.Syncer.Node.ID() {
		return h.f.holdings.listCopies(ctx, p)
	}
	answer, err := h.f.exchange.askSlowly(ctx, device, messages.Summary{Op: messages.OpVersions, Path: p}, nil, 0)
	return slices.DeleteFunc(answer.Copies, messages.Copy.IsInvalid), err
}

// listCopiesForOther answers messages.OpVersions. It lists no version that this device would refuse to send.
func (h *holdings) listCopiesForOther(ctx context.Context, p names.Path) ([]messages.Copy, error) {
	copies, err := h.listCopies(ctx, p)
	if len(copies) > 0 && h.withholds(string(p)) {
		return nil, err
	}
	return copies[:min(len(copies), messages.CopiesMax)], err
}

// listCopies returns the versions of a file on this device. Of the kept files, it reveals only those that were once synced, because
// ignored files are among them.
func (h *holdings) listCopies(ctx context.Context, p names.Path) (copies []messages.Copy, err error) {
	if !messages.IsValidPath(p) {
		return nil, messages.ErrMalformed
	}
	root, err := os.OpenRoot(h.dir)
	if err != nil {
		return nil, messages.ErrBusy
	}
	defer root.Close()
	local := string(p)
	h.store.withLock(func() {
		if s := h.store.state; s != nil {
			local = s.FindLocalPath(p)
			if here := s.Here.Get(p); index.IsFile(here.ID) && !here.Own {
				copies = append(copies, messages.Copy{ID: here.ID, Size: here.Identity.Size, Time: here.Identity.Mtime, Mode: here.Mode})
			}
		}
	})
	old := placing.Archive{Root: root, Hashes: &h.hashes}
	life := h.store.history.LifeOf(p)
	for at, info := range old.VersionsOf(local) {
		c := messages.Copy{Size: info.Size(), Time: info.ModTime().UnixNano(), Mode: info.Mode() & 0o755}
		if c.Size > quickFileBytes { // the content is checked when it is restored
			c.ID = life.Identify(c.Size, c.Time)
		}
		if c.ID.IsZero() {
			file, _ := old.Hash(ctx, at) // after an error, the copy is invalid
			c.ID = file.Record.ID
		}
		if _, wasSynced := life.Versions[c.ID]; !c.IsInvalid() && (wasSynced || !placing.MayBePrivate(at)) {
			copies = append(copies, c)
		}
	}
	slices.SortFunc(copies, func(a, b messages.Copy) int { return cmp.Compare(b.Time, a.Time) })
	return copies, ctx.Err()
}
