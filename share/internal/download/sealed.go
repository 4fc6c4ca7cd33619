package download

import (
	"context"
	"io"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/lookup/reader"
	"github.com/p2pshare/p2pshare/share/internal/lookup/resolve"
	"github.com/p2pshare/p2pshare/share/internal/store/listing"
	"github.com/p2pshare/p2pshare/share/internal/store/saving"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/seal"
)

// sealedKind is the Kind of a download whose content is encrypted, in the replica of a group or in an Item that was
// left at another peer. It replaces the methods that read data. The kind that it wraps saves the files.
type sealedKind struct {
	Kind
	d       *Download
	head    seal.Head
	replica *report.Sealed // nil for an Item
	holders []peer.AddrInfo
	data    reader.Resolved // the encrypted file of an Item

	plain    reader.Plain                        // nil when package saving decrypts a single file of format 1
	files    map[content.ID]*reader.VersionEntry // those of a directory that may be saved
	selected io.Reader                           // attributes for the one file that is saved from a directory; nil: there is none
}

func (s *sealedKind) ChooseScope(ctx context.Context, _ resolve.Candidate) (report.Scope, error) {
	return s.d.selfOnlyScope(), ctx.Err()
}

func (s *sealedKind) SaveContent(ctx context.Context, c resolve.Candidate) (got Got, err error) {
	d := s.d
	d.Meter.Phase(report.PhaseFetching)
	d.options.NoServe = true
	d.sizeExact = true
	d.openPlain = s.openPlaintextFile
	s.replica = c.Sealed()
	s.holders = c.Holders

	if c.Kind == names.KindDir || s.head.HasPacks() {
		if err := s.openPlain(ctx); err != nil {
			return got, err
		}
		defer s.plain.Close()
	}

	if c.Kind == names.KindFile {
		got, err = d.downloadFile(ctx, c)
	} else {
		got, err = d.downloadDir(ctx, c)
	}
	got.Kept = err == nil && got.Path != ""
	return got, err
}

func (s *sealedKind) readerOptions() reader.Options {
	return reader.Options{StallMax: s.d.sources.Terms().Patience}
}

// openPlain sets s.plain, which the caller must close.
func (s *sealedKind) openPlain(ctx context.Context) (err error) {
	s.d.readsThroughCache = true
	if s.replica == nil {
		s.plain, err = s.d.Opener.OpenData(ctx, s.head, s.data, s.readerOptions())
	} else {
		s.plain, err = s.d.Opener.OpenPlain(ctx, s.replica, s.holders, s.readerOptions())
	}
	return err
}

func (s *sealedKind) openPlaintextFile(id content.ID, size int64) io.ReaderAt {
	var e reader.VersionEntry
	if listed := s.files[id]; listed != nil {
		e = *listed
	}
	e.Size = size
	return s.plain.OpenFile(e)
}

func (s *sealedKind) StreamFile(ctx context.Context, c resolve.Candidate) (int64, error) {
	if s.plain == nil {
		if err := s.openPlain(ctx); err != nil {
			return c.Size, err
		}
		defer s.plain.Close()
	}
	return c.Size, seal.Copy(s.d.options.Output, io.NewSectionReader(s.openPlaintextFile(c.ID, c.Size), 0, c.Size), c.Size, c.ID)
}

// SaveFile lets package saving download and decrypt a single file of format 1.
func (s *sealedKind) SaveFile(ctx context.Context, c resolve.Candidate, got *Got) (err error) {
	if s.plain != nil {
		return s.Kind.SaveFile(ctx, c, got)
	}

	if s.replica != nil {
		s.data, err = s.d.Opener.DataOf(ctx, s.replica, s.holders, s.readerOptions())
		if err != nil {
			return err
		}
		for _, p := range s.holders {
			s.d.sources.TryPeer(ctx, p)
		}
		s.d.sources.SearchLAN(ctx, s.replica.ID)
		s.d.sources.SearchDHT(ctx, s.replica.ID)
	}
	s.d.sealedFile = &saving.SealedSource{ID: s.data.ID, Head: s.head}
	return s.Kind.SaveFile(ctx, c, got)
}

// FetchListing reads the whole listing unless one file is selected.
func (s *sealedKind) FetchListing(ctx context.Context, _ content.ID, f *listing.File) (*names.Entry, error) {
	s.files = map[content.ID]*reader.VersionEntry{}
	if p := s.d.options.Path; p != "" {
		e, attrs, found, err := s.plain.FindFile(p)
		if err != nil {
			return nil, err
		}
		if found {
			s.files[e.ID] = &e
			s.selected = attrs
			return &e.Entry, nil
		}
	}

	for e, err := range s.plain.Entries() {
		if err != nil {
			return nil, err
		}
		s.files[e.ID] = &e
	}

	list := s.plain.Listing()
	_, err := s.d.findSelectedFile(ctx, func(_ context.Context, p names.Path) (names.Entry, bool, error) {
		return listing.Find(list, list.Size(), p)
	})
	if err != nil {
		return nil, err
	}
	return nil, f.CopyFrom(s.plain.Listing())
}

func (s *sealedKind) FetchAttrs(context.Context, resolve.Candidate, *listing.File) (*listing.File, error) {
	attrs := s.selected
	if attrs == nil {
		attrs = s.plain.Attrs()
	}

	f, err := s.d.Listings.Create()
	if err != nil {
		return nil, err
	}
	if err := f.CopyFrom(attrs); err != nil || f.Size() == 0 {
		f.Discard()
		return nil, err
	}
	return f, nil
}
