// Package patch stores a content as its differences from another content, which is called the base. [FindSpans] finds the data
// that both have, [Write] writes the other data, and [Open] reads the content again. The base may itself be a patch.
//
// A patch file has these parts, with big-endian integers:
//
//	"p2pshare patch 1\n"
//	size of the content(8), number of spans(8)
//	At(8) From(8) Len(8) for each span, sorted by At
//	SHA-256(32) of the ID of the content, the ID of the base, and the parts above
//	the bytes of the content that are in no span, in their order
//
// The package does not choose the base or name the files: package replicas does.
package patch

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"io"
	"os"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
)

const (
	magic    = "p2pshare patch 1\n"
	fixedLen = len(magic) + 16
	spanLen  = 24

	// SpansMax is the maximum number of spans in a patch. They take 8 MiB of memory.
	SpansMax = 1 << 18
)

// ErrMalformed is returned for a file that is not an intact patch of the given contents.
var ErrMalformed = errors.New("the table of the patch is damaged")

// Table says which parts of a content are in its base.
type Table struct {
	ID, Base content.ID
	Size     int64 // of the content
	Spans    Spans
}

// FileSize returns the size of the patch file.
func (t Table) FileSize() int64 {
	if t.Base.IsZero() {
		return t.Size
	}
	return measureTable(len(t.Spans)) + t.Size - t.Spans.CountBytes()
}

func measureTable(spans int) int64 { return int64(fixedLen + spans*spanLen + sha256.Size) }

func (t Table) encode() []byte {
	b := binary.BigEndian.AppendUint64([]byte(magic), uint64(t.Size))
	b = binary.BigEndian.AppendUint64(b, uint64(len(t.Spans)))
	for _, s := range t.Spans {
		for _, n := range []int64{s.At, s.From, s.Len} {
			b = binary.BigEndian.AppendUint64(b, uint64(n))
		}
	}

	sum := sha256.New()
	sum.Write(t.ID[:])
	sum.Write(t.Base[:])
	sum.Write(b)
	return sum.Sum(b)
}

// ReadTable reads the table of a patch file.
func ReadTable(file io.ReaderAt, id, base content.ID) (Table, error) {
	b := make([]byte, fixedLen)
	readNumber := func(at int) int64 { return int64(binary.BigEndian.Uint64(b[at:])) }
	if n, err := file.ReadAt(b, 0); n < len(b) {
		return Table{}, errors.Join(ErrMalformed, err)
	}
	size := readNumber(len(magic))
	count := readNumber(len(magic) + 8)
	if content.CheckSize(size) != nil || count < 0 || count > SpansMax {
		return Table{}, ErrMalformed
	}

	b = make([]byte, measureTable(int(count)))
	if n, err := file.ReadAt(b, 0); n < len(b) {
		return Table{}, errors.Join(ErrMalformed, err)
	}
	t := Table{ID: id, Base: base, Size: size, Spans: make(Spans, count)}
	for i := range t.Spans {
		at := fixedLen + i*spanLen
		t.Spans[i] = Span{At: readNumber(at), From: readNumber(at + 8), Len: readNumber(at + 16)}
	}

	if !t.Spans.fitInto(size) || !bytes.Equal(t.encode(), b) {
		return Table{}, ErrMalformed
	}
	return t, nil
}

// Write writes a patch to an empty file, and reads its data from the content. If t.Base is zero, it writes the plain content.
func Write(ctx context.Context, to *os.File, t Table, from io.ReaderAt) error {
	var table []byte
	if !t.Base.IsZero() {
		table = t.encode()
	}
	if _, err := to.WriteAt(table, 0); err != nil {
		return err
	}

	written := int64(len(table))
	buf := make([]byte, content.GroupSize)
	for _, gap := range t.Spans.ListGaps(t.Size) {
		for at := gap.At; at < gap.end(); {
			data := buf[:min(int64(len(buf)), gap.end()-at)]
			if err := readFull(ctx, from, data, at); err != nil {
				return err
			}
			if err := disk.WriteSparse(to, data, written); err != nil {
				return err
			}
			at += int64(len(data))
			written += int64(len(data))
		}
	}
	return to.Truncate(written) // the data may end with a hole
}

func readFull(ctx context.Context, from io.ReaderAt, b []byte, at int64) error {
	if n, err := from.ReadAt(b, at); n < len(b) {
		return err
	}
	return ctx.Err()
}

// Data is a plain file or a *File.
type Data interface {
	io.ReaderAt
	io.WriterAt
}

// File is the content that a patch describes. It is safe for concurrent use.
type File struct {
	Table
	file, base Data
	gaps       Spans // the parts of the content that are in file
}

// Open returns the content of a patch file with the table t.
func Open(t Table, file, base Data) *File {
	f := &File{Table: t, file: file, base: base, gaps: t.Spans.ListGaps(t.Size)}
	for i := range f.gaps {
		f.gaps[i].From += measureTable(len(t.Spans))
	}
	return f
}

func (f *File) ReadAt(b []byte, at int64) (int, error) { return f.access(b, at, Data.ReadAt) }

// WriteAt repairs the files in which these bytes are stored, including the base. So b must be the true content.
func (f *File) WriteAt(b []byte, at int64) (int, error) { return f.access(b, at, Data.WriteAt) }

func (f *File) access(b []byte, at int64, do func(Data, []byte, int64) (int, error)) (done int, _ error) {
	for done < len(b) {
		if at < 0 || at >= f.Size {
			return done, io.EOF
		}

		data, s := f.locate(at)
		part := b[done:][:min(int64(len(b)-done), s.end()-at)]
		n, err := do(data, part, s.From+at-s.At)
		done += n
		at += int64(n)
		if n < len(part) {
			return done, err
		}
	}
	return done, nil
}

// locate returns where a byte of the content is stored.
func (f *File) locate(at int64) (Data, Span) {
	if rest := f.Spans.skipTo(at); len(rest) > 0 && rest[0].At <= at {
		return f.base, rest[0]
	}
	return f.file, f.gaps.skipTo(at)[0]
}

// SkipBase returns the table with which the content does not need its base. The new base is that of the base, or none.
func (f *File) SkipBase() Table {
	t := Table{ID: f.ID, Size: f.Size}
	if base, isPatch := f.base.(*File); isPatch {
		t.Base = base.Base
		t.Spans = f.Spans.Through(base.Spans)
		t.Spans = t.Spans[:min(len(t.Spans), SpansMax)]
	}
	return t
}
