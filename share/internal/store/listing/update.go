package listing

import (
	"context"
	"io"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/bitfield"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/internal/transfer/recipe"
)

// Section returns a reader of the whole file.
func (f *File) Section() *io.SectionReader { return io.NewSectionReader(f.file, 0, f.size) }

// CopyTo writes the whole file to w.
func (f *File) CopyTo(w io.Writer) error {
	_, err := io.CopyBuffer(struct{ io.Writer }{w}, f.Section(), make([]byte, content.GroupSize)) // a file would choose a small buffer
	return err
}

// RunAsUpdate runs a download whose Sink writes to f. It takes what it can from an old version with the content ID oldID. old may
// be nil.
func (f *File) RunAsUpdate(ctx context.Context, download *fetch.Fetch, old *File, oldID content.ID) error {
	if old != nil && oldID == download.ID {
		f.size = old.size
		return old.CopyTo(f.file)
	}

	if old != nil {
		download.Sink = &updateSink{Sink: download.Sink, download: download, old: old.Section()}
	}
	_, err := download.Run(ctx)
	return err
}

// updateSink is a Sink that has an old version.
type updateSink struct {
	fetch.Sink
	download *fetch.Fetch
	old      *io.SectionReader
	copied   int64 // number of bytes that the old version had at the same offset
}

// Prepare copies the chunk groups that have stayed at their place.
func (s *updateSink) Prepare(size int64, o *content.Outboard) (*bitfield.Bitfield, error) {
	if _, err := s.Sink.Prepare(size, o); err != nil || o == nil {
		return nil, err
	}

	have := bitfield.New(o.Groups())
	buf := make([]byte, content.GroupSize)
	for i := range o.Groups() {
		group := buf[:content.GroupLen(size, i)]
		if n, _ := s.old.ReadAt(group, i*content.GroupSize); n < len(group) || o.VerifyGroup(i, group) != nil {
			continue
		}
		if err := s.Write(i, group); err != nil {
			return nil, err
		}
		have.Set(i)
		s.copied += int64(len(group))
	}
	return have, nil
}

// Assemble implements fetch.Assembler, for the lines that have moved.
func (s *updateSink) Assemble(ctx context.Context, prover fetch.Source, o *content.Outboard, have *bitfield.Bitfield) error {
	if o == nil || have.Count() == have.Len() {
		return nil
	}

	d := s.download
	a := recipe.Assembly{Sources: d.Sources, Budget: new(recipe.Budget), Meter: d.Meter.Part(), ID: d.ID, Outboard: o, Old: s.old}
	return a.Run(ctx, prover, recipe.Progress{Have: have, Copied: s.copied}, func(g recipe.Group) error { return s.Write(g.Index, g.Data) })
}
