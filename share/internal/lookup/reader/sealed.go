package reader

import (
	"context"
	"io"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/seal"
)

// Names of the files in a sealed directory.
const (
	SealedKeys = names.Path("keys")
	SealedData = names.Path("data")
)

// DataOf finds the file data of a sealed replica. The peers are asked first.
func (op *Opener) DataOf(ctx context.Context, s *report.Sealed, peers []peer.AddrInfo, o Options) (Resolved, error) {
	return op.ResolveIn(ctx, Resolved{ID: s.ID, Kind: names.KindDir, Size: -1, origin: origin{peers: peers}}, SealedData, o)
}

// OpenData opens the file data that belongs to a head, and returns its plain bytes. The caller closes the
// Reader, after which nothing more can be read.
func (op *Opener) OpenData(ctx context.Context, h seal.Head, m Resolved, o Options) (*seal.ReaderAt, *Reader, error) {
	data, err := op.OpenResolved(ctx, m, o)
	if err != nil {
		return nil, nil, err
	}
	plain, err := h.Open(data, data.Size())
	if err != nil {
		data.Close()
		return nil, nil, err
	}
	return plain, data, nil
}

// openDecrypted opens a sealed file, a file in a sealed directory, or the listing of a sealed directory.
func (op *Opener) openDecrypted(ctx context.Context, m Resolved, o Options) (*Reader, error) {
	s := m.origin.sealed
	found, err := op.DataOf(ctx, s, m.origin.peers, o)
	if err != nil {
		return nil, err
	}
	plain, data, err := op.OpenData(ctx, s.Head, found, o)
	if err != nil {
		return nil, err
	}
	at, size, err := findPlaintextRange(s.Head, plain, m.ID)
	if err != nil {
		data.Close()
		return nil, err
	}
	return &Reader{opener: op, ctx: ctx, name: m.Name, id: m.ID, kind: m.Kind, size: size,
		plain: io.NewSectionReader(plain, at, size), sealed: data}, nil
}

// findPlaintextRange returns the offset and the length of a content in the plain bytes.
func findPlaintextRange(h seal.Head, plain *seal.ReaderAt, id content.ID) (at, size int64, err error) {
	switch {
	case h.ID == id && h.Kind == names.KindDir:
		return h.Index[0], h.Index[1], nil
	case h.ID == id:
		return 0, h.Size, nil
	case h.Kind == names.KindDir:
		for f, err := range h.Files(plain) {
			if err != nil {
				return 0, 0, err
			}
			if f.ID == id && f.Kind == names.KindFile {
				return f.Offset, f.Size, nil
			}
		}
	}
	return 0, 0, report.Explainf(report.ErrNotFound, "%s is not in the encrypted folder", id)
}
