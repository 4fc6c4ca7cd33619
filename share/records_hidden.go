package share

import (
	"context"

	"github.com/p2pshare/p2pshare/share/internal/add"
	"github.com/p2pshare/p2pshare/share/report"
)

// FindHidden returns an entry that a pin of the directory at path has only if it includes hidden files, or "". The result is a
// relative path with '/'. If entriesMax is not 0, the search gives up after that many entries, and isCut is then true.
func (rs Records) FindHidden(ctx context.Context, path string, entriesMax int) (found string, isCut bool, err error) {
	l := rs.library
	found, err = runUntilClose(ctx, l, func(ctx context.Context) (found string, err error) {
		q := add.Request{Owner: report.Owner{Kind: report.OwnerPin}, Path: l.readPath(path), Hidden: true}
		found, isCut, err = l.adder.FindHidden(ctx, q, entriesMax)
		if found == "" {
			return "", err
		}

		if _, isDownload := l.findDownloadToPin(ctx, q); isDownload { // it is pinned whole in any case
			return "", nil
		}
		return found, err
	})
	return found, isCut, err
}
