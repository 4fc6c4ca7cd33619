package local

import (
	"context"
	"errors"
	"io/fs"
	"path/filepath"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/report"
)

// isListingDamaged reports whether the stored listing, or attributes, of a share are damaged or missing. If the times of
// the file are unchanged, it reads only the first and the last chunk group, so that it is fast for a directory of any
// size. Damage between them counts as soon as an upload or Verify has found it.
func (fl *Files) isListingDamaged(ctx context.Context, share catalog.Key, id content.ID) bool {
	path := filepath.Join(fl.Listings, id.Hex())
	f, ok, err := fl.Catalog.File(share, path)
	if err != nil || !ok {
		return false
	}
	h, err := fl.openIfUnchanged(ctx, catalog.File{FileRecord: f, Path: path, Share: share}, true)
	if errors.Is(err, fs.ErrNotExist) {
		_, ok, _ = fl.Catalog.File(share, path) // a new version of the share may have replaced the listing meanwhile
		return ok
	}
	if err != nil {
		return errors.Is(err, report.ErrModified)
	}
	defer h.Close()
	if !errors.Is(fl.CheckGroups(ctx, h.check, h.osFile(), FirstAndLastGroup(h.Size())), report.ErrModified) {
		return false
	}
	h.record.Modified = true        // so that the next Add writes the listing again
	fl.Catalog.UpdateFile(h.record) // after an error, the next call finds the damage again
	return true
}
