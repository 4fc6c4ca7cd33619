package download

import (
	"context"
	"io"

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
	data    reader.Resolved      // the encrypted file; set by GetItem, or by SaveContent for a group's replica
	plain   *seal.ReaderAt       // the decrypted bytes; nil when a single file is saved, because package saving then decrypts it
	offsets map[content.ID]int64 // for a directory: offset of each file in plain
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
	if replica := c.Sealed(); replica != nil {
		s.data, err = d.Opener.DataOf(ctx, replica, c.Holders, reader.Options{StallMax: d.sources.Terms().Patience})
		if err != nil {
			return got, err
		}
	}
	if c.Kind == names.KindFile {
		got, err = d.downloadFile(ctx, c)
	} else {
		got, err = s.downloadDir(ctx, c)
	}
	got.Kept = err == nil && got.Path != ""
	return got, err
}

func (s *sealedKind) downloadDir(ctx context.Context, c resolve.Candidate) (Got, error) {
	data, err := s.openDecryptedData(ctx)
	if err != nil {
		return Got{}, err
	}
	defer data.Close()
	s.offsets = map[content.ID]int64{}
	for f, err := range s.head.Files(s.plain) {
		if err != nil {
			return Got{}, err
		}
		if f.Kind == names.KindFile {
			s.offsets[f.ID] = f.Offset
		}
	}
	return s.d.downloadDir(ctx, c)
}

// openDecryptedData sets s.plain, which can be read until the caller closes the result.
func (s *sealedKind) openDecryptedData(ctx context.Context) (data *reader.Reader, err error) {
	s.d.readsThroughCache = true
	s.plain, data, err = s.d.Opener.OpenData(ctx, s.head, s.data, reader.Options{StallMax: s.d.sources.Terms().Patience})
	return data, err
}

func (s *sealedKind) openPlaintextFile(id content.ID, size int64) io.ReaderAt {
	return s.openPlaintextSection([2]int64{s.offsets[id], size})
}

// openPlaintextSection returns a part of the plain bytes, given by its offset and length.
func (s *sealedKind) openPlaintextSection(part [2]int64) *io.SectionReader {
	return io.NewSectionReader(s.plain, part[0], part[1])
}

func (s *sealedKind) StreamFile(ctx context.Context, c resolve.Candidate) (int64, error) {
	if s.plain == nil {
		data, err := s.openDecryptedData(ctx)
		if err != nil {
			return c.Size, err
		}
		defer data.Close()
	}
	return c.Size, seal.Copy(s.d.options.Output, s.openPlaintextSection([2]int64{s.offsets[c.ID], c.Size}), c.Size, c.ID)
}

// SaveFile lets package saving download and decrypt the file, unless it is part of a sealed directory.
func (s *sealedKind) SaveFile(ctx context.Context, c resolve.Candidate, got *Got) error {
	if s.head.Kind == names.KindFile {
		s.d.sealedFile = &saving.SealedSource{ID: s.data.ID, Head: s.head}
		if replica := c.Sealed(); replica != nil {
			for _, p := range c.Holders {
				s.d.sources.TryPeer(ctx, p)
			}
			s.d.sources.SearchLAN(ctx, replica.ID)
			s.d.sources.SearchDHT(ctx, replica.ID)
		}
	}
	return s.Kind.SaveFile(ctx, c, got)
}

func (s *sealedKind) FetchListing(ctx context.Context, _ content.ID, f *listing.File) (*names.Entry, error) {
	file, err := s.d.findSelectedFile(ctx, func(_ context.Context, p names.Path) (names.Entry, bool, error) {
		return listing.Find(s.openPlaintextSection(s.head.Index), s.head.Index[1], p)
	})
	if file == nil && err == nil {
		err = f.CopyFrom(s.openPlaintextSection(s.head.Index))
	}
	return file, err
}

func (s *sealedKind) FetchAttrs(context.Context, resolve.Candidate, *listing.File) (*listing.File, error) {
	if s.head.Attrs[1] == 0 {
		return nil, nil
	}
	f, err := s.d.Listings.Create()
	if err != nil {
		return nil, err
	}
	if err := f.CopyFrom(s.openPlaintextSection(s.head.Attrs)); err != nil {
		f.Discard()
		return nil, err
	}
	return f, nil
}
