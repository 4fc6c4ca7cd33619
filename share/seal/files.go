package seal

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"iter"
	"sync"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
)

// ErrChanged is returned by WriteFile and WriteDir for a file that does not have the expected size.
var ErrChanged = errors.New("the file was changed while it was being encrypted")

// WriteFile seals the size bytes of r into w with a new key. In the returned Head, the fields Name, Made and
// Readers are not set.
func WriteFile(w io.Writer, size int64, r io.Reader) (Head, error) {
	return writeEncryptedFile(w, NewKey(), size, r)
}

func writeEncryptedFile(w io.Writer, k Key, size int64, r io.Reader) (Head, error) {
	out, err := NewWriter(w, k, size)
	if err != nil {
		return Head{}, err
	}
	id, err := copyHashed(out, r, size)
	if err != nil {
		return Head{}, err
	}
	return Head{Kind: names.KindFile, Size: size, ID: id, Key: k}, out.Close()
}

// WriteDir seals a directory into w with a new key. The entries are those of its listing, sorted by path;
// WriteDir computes and sets their IDs. attrs has the times and modes in the form of
// cli/manual/protocols.md, and may be empty. WriteDir opens each file once, in order. In the returned Head,
// the fields Name, Made and Readers are not set.
func WriteDir(w io.Writer, entries []names.Entry, attrs []byte, open func(names.Path) (io.ReadCloser, error)) (Head, error) {
	return writeEncryptedDir(w, NewKey(), entries, attrs, open)
}

func writeEncryptedDir(w io.Writer, k Key, entries []names.Entry, attrs []byte, open func(names.Path) (io.ReadCloser, error)) (Head, error) {
	listing := encodeListing(entries) // the IDs are missing, but do not change its length
	h := Head{Kind: names.KindDir, Key: k}
	for e, err := range names.ReadListing(bytes.NewReader(listing)) {
		if err != nil {
			return Head{}, err
		}
		h.Size += e.Size
		if h.Size > content.SizeMax {
			return Head{}, fmt.Errorf("seal a folder: %w", content.ErrInvalidSize)
		}
	}
	if len(listing) > indexMax || len(attrs) > indexMax {
		return Head{}, fmt.Errorf("%w: it has more than %d bytes", names.ErrBadListing, indexMax)
	}
	h.Index = [2]int64{h.Size, int64(len(listing))}
	h.Attrs = [2]int64{h.Size + h.Index[1], int64(len(attrs))}
	out, err := NewWriter(w, k, h.plainSize())
	if err != nil {
		return Head{}, err
	}
	for i := range entries {
		if e := &entries[i]; e.Kind == names.KindFile {
			e.ID, err = copyAndHashFile(out, *e, open)
			if err != nil {
				return Head{}, err
			}
		}
	}
	h.ID, err = copyHashed(out, bytes.NewReader(encodeListing(entries)), h.Index[1])
	if err != nil {
		return Head{}, err
	}
	if _, err := out.Write(attrs); err != nil {
		return Head{}, err
	}
	return h, out.Close()
}

func encodeListing(entries []names.Entry) (listing []byte) {
	for _, e := range entries {
		listing = names.AppendEntry(listing, e)
	}
	return listing
}

func copyAndHashFile(w io.Writer, e names.Entry, open func(names.Path) (io.ReadCloser, error)) (content.ID, error) {
	f, err := open(e.Path)
	if err != nil {
		return content.ID{}, err
	}
	defer f.Close()
	id, err := copyHashed(w, f, e.Size)
	if err != nil {
		err = fmt.Errorf("seal %s: %w", names.Escape(string(e.Path)), err)
	}
	return id, err
}

// groups has buffers for copyHashed, because a directory may have many small files.
var groups = sync.Pool{New: func() any { return new([content.GroupSize]byte) }}

// copyHashed copies all of r, which must have exactly size bytes, and returns their content ID. It hashes each
// chunk group while w processes it.
func copyHashed(w io.Writer, r io.Reader, size int64) (content.ID, error) {
	outboard := content.NewOutboard(size)
	buf := groups.Get().(*[content.GroupSize]byte)
	defer groups.Put(buf)
	for i := range outboard.Groups() {
		group := buf[:content.GroupLen(size, i)]
		if _, err := io.ReadFull(r, group); errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			return content.ID{}, ErrChanged
		} else if err != nil {
			return content.ID{}, err
		}
		var hashing sync.WaitGroup
		hashing.Go(func() { outboard.SetGroup(i, group) })
		_, err := w.Write(group)
		hashing.Wait()
		if err != nil {
			return content.ID{}, err
		}
	}
	if n, err := io.ReadFull(r, buf[:1]); n > 0 {
		return content.ID{}, ErrChanged
	} else if !errors.Is(err, io.EOF) {
		return content.ID{}, err
	}
	return outboard.ID(), nil
}

// Copy copies all of r, which must have exactly size bytes, to w. It returns ErrDamaged if the bytes do not have the given
// content ID. In that case, they have already been written to w.
func Copy(w io.Writer, r io.Reader, size int64, id content.ID) error {
	got, err := copyHashed(w, r, size)
	if errors.Is(err, ErrChanged) || (err == nil && got != id) {
		return fmt.Errorf("%w: the plain bytes are not %s", ErrDamaged, id)
	}
	return err
}

// File is an entry of a sealed directory.
type File struct {
	names.Entry
	Offset int64 // position of its first byte in the plain bytes
}

// Files yields the entries of the directory's listing. The parameter plain is the result of [Head.Open]. Files first verifies the
// listing against h.ID. It stops after an error. The error matches ErrDamaged or names.ErrBadListing, or comes from reading
// plain.
func (h Head) Files(plain io.ReaderAt) iter.Seq2[File, error] {
	return func(yield func(File, error) bool) {
		listing := io.NewSectionReader(plain, h.Index[0], h.Index[1])
		if err := Copy(io.Discard, listing, h.Index[1], h.ID); err != nil {
			yield(File{}, err)
			return
		}
		listing.Seek(0, io.SeekStart)
		var offset int64
		for e, err := range names.ReadListing(listing) {
			if err == nil && e.Size > h.Size-offset {
				err = fmt.Errorf("%w: the files are larger than the folder", names.ErrBadListing)
			}
			if err != nil {
				yield(File{}, err)
				return
			}
			if !yield(File{e, offset}, nil) {
				return
			}
			offset += e.Size
		}
	}
}
