package reader

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"iter"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/system/packs"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/seal"
)

// Names of the files in a sealed directory. Only format 1 has the file data.
const (
	SealedKeys = names.Path("keys")
	SealedData = names.Path("data")
)

// Plain is a sealed content that is open for reading. Its methods are safe for concurrent use. It must be closed.
type Plain interface {
	// Listing and Attrs return the two documents of a directory.
	Listing() *io.SectionReader
	Attrs() *io.SectionReader
	// Entries yields the listing, after it has verified it.
	Entries() iter.Seq2[VersionEntry, error]
	// FindFile returns the file at a path, and attributes that have at least what is needed to save it alone.
	FindFile(names.Path) (_ VersionEntry, attrs io.Reader, found bool, _ error)
	// OpenFile opens a result of Entries or FindFile. If the content is a file, it opens that.
	OpenFile(VersionEntry) *io.SectionReader
	Close() error
}

// VersionEntry is an entry of a Version or a Plain.
type VersionEntry struct {
	names.Entry
	offset int64      // in format 1
	link   packs.Link // in format 2
}

// OpenPlain opens a sealed replica. The peers are asked first.
func (op *Opener) OpenPlain(ctx context.Context, s *report.Sealed, peers []peer.AddrInfo, o Options) (Plain, error) {
	if s.Head.HasPacks() {
		return op.OpenPacked(ctx, s, peers, o)
	}

	found, err := op.DataOf(ctx, s, peers, o)
	if err != nil {
		return nil, err
	}
	return op.OpenData(ctx, s.Head, found, o)
}

func resolveSealedDir(s *report.Sealed, peers []peer.AddrInfo) Resolved {
	return Resolved{ID: s.ID, Kind: names.KindDir, Size: -1, origin: origin{peers: peers}}
}

// DataOf finds the file data of a sealed replica of format 1. The peers are asked first.
func (op *Opener) DataOf(ctx context.Context, s *report.Sealed, peers []peer.AddrInfo, o Options) (Resolved, error) {
	return op.ResolveIn(ctx, resolveSealedDir(s, peers), SealedData, o)
}

// OpenData opens the file data that belongs to a head of format 1.
func (op *Opener) OpenData(ctx context.Context, h seal.Head, m Resolved, o Options) (Plain, error) {
	data, err := op.OpenResolved(ctx, m, o)
	if err != nil {
		return nil, err
	}
	plain, err := h.Open(data, data.Size())
	if err != nil {
		data.Close()
		return nil, err
	}
	return segmented{Closer: data, head: h, plain: plain}, nil
}

// segmented is a Plain of format 1.
type segmented struct {
	io.Closer
	head  seal.Head
	plain *seal.ReaderAt
}

func (s segmented) Listing() *io.SectionReader {
	return io.NewSectionReader(s.plain, s.head.Index[0], s.head.Index[1])
}

func (s segmented) Attrs() *io.SectionReader {
	return io.NewSectionReader(s.plain, s.head.Attrs[0], s.head.Attrs[1])
}

func (s segmented) Entries() iter.Seq2[VersionEntry, error] {
	return func(yield func(VersionEntry, error) bool) {
		for f, err := range s.head.Files(s.plain) {
			if !yield(VersionEntry{Entry: f.Entry, offset: f.Offset}, err) {
				return
			}
		}
	}
}

func (s segmented) FindFile(p names.Path) (VersionEntry, io.Reader, bool, error) {
	e, found, err := searchFiles(s, func(e names.Entry) bool { return e.Path == p })
	return e, s.Attrs(), found, err
}

func (s segmented) OpenFile(e VersionEntry) *io.SectionReader {
	return io.NewSectionReader(s.plain, e.offset, e.Size)
}

func searchFiles(p Plain, isWanted func(names.Entry) bool) (_ VersionEntry, found bool, _ error) {
	for e, err := range p.Entries() {
		if err != nil || (e.Kind == names.KindFile && isWanted(e.Entry)) {
			return e, err == nil, err
		}
	}
	return VersionEntry{}, false, nil
}

// Packed is a Plain of format 2.
type Packed struct {
	Tree *packs.Tree

	head  seal.Head
	files *packFiles
}

// OpenPacked is OpenPlain for format 2.
func (op *Opener) OpenPacked(ctx context.Context, s *report.Sealed, peers []peer.AddrInfo, o Options) (*Packed, error) {
	files, err := op.openPackFiles(ctx, resolveSealedDir(s, peers), o)
	if err != nil {
		return nil, err
	}
	tree, err := packs.Open(s.Head, files.read)
	if err != nil {
		files.close()
		return nil, err
	}
	return &Packed{Tree: tree, head: s.Head, files: files}, nil
}

func (p *Packed) Close() error               { return p.files.close() }
func (p *Packed) Listing() *io.SectionReader { return p.Tree.Listing() }
func (p *Packed) Attrs() *io.SectionReader   { return p.Tree.Attrs() }

func (p *Packed) Entries() iter.Seq2[VersionEntry, error] {
	return func(yield func(VersionEntry, error) bool) {
		list := p.Listing()
		if err := seal.Copy(io.Discard, list, list.Size(), p.head.ID); err != nil {
			yield(VersionEntry{}, err)
			return
		}
		for e, err := range p.Tree.Entries() {
			if !yield(VersionEntry{Entry: e.Entry, link: e.Link}, err) {
				return
			}
		}
	}
}

func (p *Packed) FindFile(path names.Path) (VersionEntry, io.Reader, bool, error) {
	e, attrs, found, err := p.Tree.FindFile(path)

	var line []byte
	if attrs.Path != "" {
		line = disk.AppendAttrs(nil, attrs)
	}
	return VersionEntry{Entry: e.Entry, link: e.Link}, bytes.NewReader(line), found, err
}

func (p *Packed) OpenFile(e VersionEntry) *io.SectionReader {
	if p.head.Kind == names.KindFile {
		e.link = p.Tree.Whole().Link
	}

	file := p.Tree.OpenFile(e.link)
	if file.Size() <= aheadFrom {
		return file
	}
	return io.NewSectionReader(&largeFile{version: p, link: e.link, plain: file}, 0, file.Size())
}

// ListPacks returns the packs of the version, if they are those that its head names.
func (p *Packed) ListPacks() (list []names.Entry, _ error) {
	var lines []byte
	for e, err := range names.ReadListing(io.NewSectionReader(p.files.listing, 0, p.files.listing.Size())) {
		if err != nil {
			return nil, err
		}
		if e.Path != SealedKeys {
			list = append(list, e)
			lines = names.AppendEntry(lines, e)
		}
	}

	if content.Root(lines) != p.head.Packs {
		return nil, fmt.Errorf("%w: its packs are not those that its keys name", seal.ErrDamaged)
	}
	return list, nil
}

// openDecrypted opens a sealed file, a file in a sealed directory, or the listing of a sealed directory.
func (op *Opener) openDecrypted(ctx context.Context, m Resolved, o Options) (*Reader, error) {
	plain, err := op.OpenPlain(ctx, m.sealed, m.peers, o)
	if err != nil {
		return nil, err
	}
	section, err := findPlainContent(plain, m)
	if err != nil {
		plain.Close()
		return nil, err
	}
	return &Reader{opener: op, ctx: ctx, name: m.Name, id: m.ID, kind: m.Kind, size: section.Size(), plain: section, sealed: plain}, nil
}

func findPlainContent(plain Plain, m Resolved) (*io.SectionReader, error) {
	notFound := report.Explainf(report.ErrNotFound, "%s is not in the encrypted folder", m.ID)
	switch h := m.sealed.Head; {
	case h.ID == m.ID && h.Kind == names.KindDir:
		return plain.Listing(), nil
	case h.ID == m.ID:
		return plain.OpenFile(VersionEntry{Entry: names.Entry{Size: h.Size}}), nil
	case h.Kind != names.KindDir:
		return nil, notFound
	}

	e, _, found, err := plain.FindFile(m.entry)
	if err == nil && e.ID != m.ID {
		e, found, err = searchFiles(plain, func(e names.Entry) bool { return e.ID == m.ID })
	}
	if err != nil {
		return nil, err
	}
	if !found {
		return nil, notFound
	}
	return plain.OpenFile(e), nil
}

// VerifySealed decrypts all of a sealed replica, and checks each content ID. It calls progress with the size of each file.
func (op *Opener) VerifySealed(ctx context.Context, e report.Indexed, progress func(int64)) error {
	plain, err := op.OpenPlain(ctx, e.Sealed, e.Holders, Options{})
	if err != nil {
		return err
	}
	defer plain.Close()

	verify := func(f VersionEntry) error {
		err := seal.Copy(io.Discard, plain.OpenFile(f), f.Size, f.ID)
		if err == nil {
			progress(f.Size)
		}
		return err
	}
	if h := e.Sealed.Head; h.Kind == names.KindFile {
		return verify(VersionEntry{Entry: names.Entry{ID: h.ID, Size: h.Size}})
	}

	for f, err := range plain.Entries() {
		if err == nil && f.Kind == names.KindFile {
			err = verify(f)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
