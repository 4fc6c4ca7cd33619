package local

import (
	"context"
	"errors"
	"io"
	"path/filepath"
	"strings"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/system/thumbnail"
)

// ErrNotAccepted is returned by Thumbnail for data that the user has neither shared nor saved.
var ErrNotAccepted = errors.New("data that is only stored or passed on is not decoded")

// Thumbnail returns the thumbnail of an open content. A picture may be made to attack its decoder. So Thumbnail refuses
// replicas, running downloads, cached data, and the files that others have left here.
func (fl *Files) Thumbnail(ctx context.Context, c Content, b thumbnail.Budget) ([]byte, error) {
	f, ok := c.(*sharedFile)
	if !ok || strings.HasPrefix(f.record.Path, fl.Sealed+string(filepath.Separator)) {
		return nil, ErrNotAccepted
	}
	buf := disk.GroupBuffers.Get().(*[content.GroupSize]byte)
	defer disk.GroupBuffers.Put(buf)
	return fl.Thumbnails.Make(ctx, thumbnail.File{Reader: &verifiedReader{from: f, buf: buf}, Size: f.Size(), Key: f.check.ID}, b)
}

// verifiedReader reads a content from its start, so that a thumbnail never shows what was written to a file after it was shared.
type verifiedReader struct {
	from   Content
	buf    *[content.GroupSize]byte
	unread []byte // a part of buf
	next   int64  // index of a chunk group
}

func (r *verifiedReader) Read(p []byte) (int, error) {
	if len(r.unread) == 0 {
		if r.next == content.GroupCount(r.from.Size()) {
			return 0, io.EOF
		}
		if err := r.from.ReadGroup(r.next, r.buf); err != nil {
			return 0, err
		}
		r.unread = r.buf[:content.GroupLen(r.from.Size(), r.next)]
		r.next++
	}
	n := copy(p, r.unread)
	r.unread = r.unread[n:]
	return n, nil
}
