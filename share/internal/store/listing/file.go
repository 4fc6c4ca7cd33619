package listing

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"os"
	"path/filepath"
	"sync"

	"github.com/p2pshare/p2pshare/node/kit/limit"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/bitfield"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/names"
)

// File is the listing or the attributes of a directory. It is written by Write or WriteAttrs, or downloaded
// through a Sink, by one goroutine. After that, several goroutines may read it.
type File struct {
	dir  *Dir
	file *os.File
	out  *bufio.Writer
	size int64
	line []byte
	root disk.Attrs // only for a file of attributes: the line of the shared directory itself; zero after it was written
	last names.Path // for attributes: path of the last line; WriteAttrs compares it with the next one, because the lines must be sorted
	kept string     // path to which Keep has moved the file; empty: not kept
}

// NewFile returns a File for an open file that contains a listing or attributes. The caller must close the file,
// and must not call Discard.
func NewFile(file *os.File, size int64) *File { return &File{file: file, size: size} }

func (f *File) Size() int64 { return f.size }

func (f *File) Close() error { return f.file.Close() }

// CopyFrom writes the text of a complete listing, or of attributes.
func (f *File) CopyFrom(r io.Reader) error {
	n, err := f.out.ReadFrom(r)
	f.size += n
	return errors.Join(err, f.out.Flush())
}

// Write writes a line of a listing.
func (f *File) Write(e names.Entry) error {
	f.line = names.AppendEntry(f.line[:0], e)
	return f.writeLine()
}

func (f *File) writeLine() error {
	f.size += int64(len(f.line))
	_, err := f.out.Write(f.line)
	return err
}

// Entries yields the entries of a listing from the beginning.
func (f *File) Entries() iter.Seq2[names.Entry, error] {
	return names.ReadListing(io.NewSectionReader(f.file, 0, f.size))
}

// Hash returns the ID and the outboard of the written file.
func (f *File) Hash(ctx context.Context) (content.ID, *content.Outboard, error) {
	if err := f.out.Flush(); err != nil {
		return content.ID{}, nil, err
	}
	return disk.Hash(ctx, f.file, f.size, true, func(int) {})
}

// Keep hashes and syncs the file, and moves it to its path in the Dir. Until Discard is called, Dir.Drop does
// not remove the file.
func (f *File) Keep(ctx context.Context) (catalog.HashedFile, error) {
	id, outboard, err := f.Hash(ctx)
	if err != nil {
		return catalog.HashedFile{}, err
	}
	path := f.dir.Path(id)
	if err := f.file.Sync(); err != nil {
		return catalog.HashedFile{}, err
	}
	if err := f.dir.renameAndKeep(f, path); err != nil {
		return catalog.HashedFile{}, err
	}
	identity, err := disk.IdentifyOpen(f.file)
	if err != nil {
		return catalog.HashedFile{}, err
	}
	return catalog.HashedFile{Path: path, Record: catalog.FileRecord{ID: id, Identity: identity}, Outboard: outboard}, nil
}

// Discard closes the file, and removes it unless Keep was called. A file that is kept must be recorded in the
// catalog before the call of Discard. Otherwise Drop may remove it afterwards.
func (f *File) Discard() {
	f.file.Close()
	if f.kept == "" {
		os.Remove(f.file.Name())
		return
	}
	f.dir.mu.Lock()
	defer f.dir.mu.Unlock()
	f.dir.kept.Leave(f.kept)
}

// Dir stores listings and attributes, each under its content ID. When the last share that uses a file is
// removed, the file is removed as well, unless a share that is being added needs it. The methods of Dir are
// safe for concurrent use.
type Dir struct {
	path string // directory of the files; created with the first file

	mu   sync.Mutex            // guards kept, and is held while a file is renamed or removed
	kept limit.Counter[string] // path -> number of File values for which Keep was called, but not yet Discard
}

// NewDir returns the Dir at path. The directory need not exist.
func NewDir(path string) *Dir { return &Dir{path: path} }

func (d *Dir) Path(id content.ID) string { return filepath.Join(d.path, id.Hex()) }

// Open opens a stored file for reading. The caller must call Close.
func (d *Dir) Open(id content.ID) (*File, error) {
	f, info, err := disk.OpenShared(func(flag int) (*os.File, error) { return osfile.OpenFile(d.Path(id), flag, 0) })
	if err != nil {
		return nil, err
	}
	return NewFile(f, info.Size()), nil
}

// Create creates a file with a temporary name. The caller must call Discard.
func (d *Dir) Create() (*File, error) {
	if err := os.MkdirAll(d.path, 0o700); err != nil {
		return nil, err
	}
	f, err := osfile.CreateTemp(d.path, ".new-")
	if err != nil {
		return nil, err
	}
	return &File{dir: d, file: f, out: bufio.NewWriterSize(f, 64<<10)}, nil
}

// renameAndKeep gives f its final name. It does not sync the directory, because a listing that is lost in a crash is
// written again.
func (d *Dir) renameAndKeep(f *File, path string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := osfile.Rename(f.file.Name(), path); err != nil {
		return err
	}
	d.kept.Add(path)
	f.kept = path
	return nil
}

// Drop removes the file with this ID. The file stays if needed() returns true, or if Keep has saved it and
// Discard was not called yet. For the zero ID, Drop does nothing.
func (d *Dir) Drop(id content.ID, needed func(content.ID) (bool, error)) error {
	if id.IsZero() {
		return nil
	}
	path := d.Path(id)
	d.mu.Lock()
	defer d.mu.Unlock()
	if needed, err := needed(id); err != nil || needed || d.kept[path] > 0 {
		return err
	}
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// SizeMax is the maximum size of a listing in bytes. A million files with long paths need less.
const SizeMax = 1 << 30

// Sink downloads a listing, or attributes, into File.
type Sink struct{ File *File }

var _ fetch.Sink = Sink{}

func (s Sink) Admit(size int64) error {
	if size > SizeMax {
		return fmt.Errorf("%w: it is larger than %d bytes", names.ErrBadListing, SizeMax)
	}
	return nil
}

func (s Sink) Prepare(size int64, _ *content.Outboard) (*bitfield.Bitfield, error) {
	s.File.size = size
	return nil, nil
}

func (s Sink) Write(index int64, data []byte) error {
	if err := checkGroupIsListing(index, data); err != nil {
		return err
	}
	_, err := s.File.file.WriteAt(data, index*content.GroupSize)
	return disk.NoSpace(err)
}

// Every listing begins with this text, and so does every list of attributes, unless it is empty.
var begin = []byte(`{"path":"`)

// checkGroupIsListing returns an error for a chunk group that can't be part of a listing, so that a large file that
// was announced as a directory is not downloaded completely.
func checkGroupIsListing(index int64, data []byte) error {
	if (index == 0 && len(data) > 0 && !bytes.HasPrefix(data, begin)) || bytes.IndexByte(data, 0) >= 0 {
		return fmt.Errorf("%w: it has another type", names.ErrBadListing)
	}
	return nil
}
