package local

import (
	"context"
	"errors"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/access"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/saving"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/report"
)

// source is a download source that reads the files of this machine. It also implements saving.Copies, so that
// downloads can copy data from these files.
type source struct {
	files    *Files
	passedOn bool        // true: other peers will get the content from this one, so use only public shares
	synced   catalog.Key // a synced folder that may be used as well; 0: none
}

func (s source) mayRead(r catalog.Record) bool { return access.Own(s.passedOn)(r) || r.Key == s.synced }

func (s source) Peer() peer.ID { return s.files.Self }

func (s source) Via() node.Via { return report.ViaLocal }

func (s source) Close() {}

func (s source) openContent(ctx context.Context, id content.ID) (Content, error) {
	h, err := s.files.Open(ctx, id, s.mayRead)
	if errors.Is(err, report.ErrNotShared) || errors.Is(err, report.ErrModified) || errors.Is(err, disk.ErrSilent) {
		return nil, fetch.ErrNotHeld
	}
	return h, err
}

func (s source) Size(ctx context.Context, id content.ID) (int64, error) {
	h, err := s.openContent(ctx, id)
	if err != nil {
		return 0, err
	}
	defer h.Close()
	return h.Size(), nil
}

func (s source) Values(ctx context.Context, id content.ID, level byte, first, count int64) ([]byte, error) {
	h, err := s.openContent(ctx, id)
	if err != nil {
		return nil, err
	}
	defer h.Close()
	return h.Values(level, first, count)
}

func (s source) Span(ctx context.Context, id content.ID, size int64, span content.Span, fn func(int64, []byte) error) error {
	h, err := s.openContent(ctx, id)
	if err != nil {
		return err
	}
	defer h.Close()
	if h.Size() != size {
		return fetch.ErrNotHeld
	}
	buf := disk.GroupBuffers.Get().(*[content.GroupSize]byte)
	defer disk.GroupBuffers.Put(buf)
	for i := span.First; i < span.End(); i++ {
		if err := ctx.Err(); err != nil {
			return err
		}
		err := h.ReadGroup(i, buf)
		if errors.Is(err, report.ErrModified) {
			return fetch.ErrNotHeld // report the same error as for a file that was modified before it was opened
		}
		if err != nil {
			return err
		}
		if err := fn(i, buf[:content.GroupLen(size, i)]); err != nil {
			return err
		}
	}
	return nil
}

// Source returns the files of this machine as a source of downloads. The argument passedOn means that other
// peers will get the data from this peer. Then the source has only public shares. Two sources with the same
// argument are equal.
func (fl *Files) Source(passedOn bool) fetch.Source { return source{files: fl, passedOn: passedOn} }

// Copies returns the files on this machine that a download may copy. The argument passedOn means that other
// peers will get the data from this peer. Then only the files of public shares may be copied.
func (fl *Files) Copies(passedOn bool) saving.Copies { return source{files: fl, passedOn: passedOn} }

// CopiesForSynced returns the files that a download to a synced folder may use: its own, and those of public shares.
// Otherwise another device could get any private file by adding its ID to the folder.
func (fl *Files) CopiesForSynced(folder catalog.Key) (fetch.Source, saving.Copies) {
	s := source{files: fl, passedOn: true, synced: folder}
	return s, s
}

func (s source) Source() fetch.Source { return s.files.Source(false) }

func (s source) Open(ctx context.Context, id content.ID) (saving.Copy, int64, error) {
	h, err := s.files.Open(ctx, id, s.mayRead)
	if err != nil {
		return nil, 0, err
	}
	f, isFile := h.(file)
	if !isFile { // a download reads it through Source
		h.Close()
		return nil, 0, report.ErrNotShared
	}
	return f.unverified(), h.Size(), nil
}

func (s source) Small(ctx context.Context, files []*fetch.SmallFile) (saving.Copier, error) {
	ids := make([]content.ID, len(files))
	for i, file := range files {
		ids[i] = file.Entry.ID
	}
	found, err := s.files.Catalog.FilesOf(ids)
	if err != nil {
		return nil, err
	}
	hasReplicas, err := s.files.Catalog.Replicas.StoresAny()
	if err != nil {
		return nil, err
	}

	return func(file *fetch.SmallFile, buf *[content.GroupSize]byte) bool {
		if !hasReplicas && len(found[file.Entry.ID].Files) == 0 {
			return false
		}
		h, err := s.files.openFirstAllowedCopy(ctx, file.Entry.ID, found[file.Entry.ID], s.mayRead, true)
		if err != nil {
			return false
		}
		defer h.Close()
		return h.ReadGroup(0, buf) == nil
	}, nil
}
