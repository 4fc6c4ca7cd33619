package reader

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/lookup/resolve"
	"github.com/p2pshare/p2pshare/share/internal/store/listing"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// FS is a shared directory as a file system, for functions such as http.FileServerFS, template.ParseFS and
// fs.WalkDir. Data that is not on this machine is downloaded when a file is read; see Library.Open. ReadDir
// and Stat download nothing. The files implement io.Seeker and io.ReaderAt, which archive/zip needs. FS is
// safe for concurrent use.
//
// All errors are of the type *fs.PathError, and match the errors of Library.Open.
type FS struct {
	opener  *Opener
	ctx     context.Context // used for all reads, because fs.FS passes no context
	of      Resolved
	options Options
	entries []names.Entry // sorted by the bytes of their paths
	times   []time.Time   // modification times of entries; nil: unknown
}

// FS returns the directory that w refers to, or o.Path inside it, as a file system. If w or o.Path is a file,
// the file system contains only this file. FS reads the whole listing, and keeps it in memory, with some 100
// bytes per file.
//
// The file system and its files can be used until ctx ends. o.StallMax limits how long one read may wait.
func (op *Opener) FS(ctx context.Context, w names.What, o Options) (*FS, error) {
	m, err := op.Resolve(ctx, w, o)
	if err != nil {
		return nil, err
	}
	f := &FS{opener: op, ctx: ctx, of: m, options: o}
	if m.Kind != names.KindDir {
		if m.Size < 0 {
			m.Size, err = op.contentSize(ctx, m, o)
			if err != nil {
				return nil, err
			}
		}
		name := names.Path(cmp.Or(string(m.Name), m.ID.Hex()))
		f.entries = []names.Entry{{Path: name, Kind: names.KindFile, ID: m.ID, Size: m.Size}}
		return f, nil
	}
	changed, end := op.Times(m)
	defer end()
	known := false
	for e, err := range op.ReadResolved(ctx, m, o) {
		if err != nil {
			return nil, err
		}
		at := changed(e.Path)
		if e.Path == m.Path {
			continue // this is the entry of the directory itself, which is empty
		}
		if m.Path != "" {
			e.Path = e.Path[len(m.Path)+1:]
		}
		known = known || !at.IsZero()
		f.entries = append(f.entries, e)
		f.times = append(f.times, at)
	}
	if !known {
		f.times = nil
	}
	return f, nil
}

// findEntry returns the file or directory at a path. f.entries has no item for a directory that is not empty, so
// findEntry recognizes such a directory by the paths of the entries inside it.
func (f *FS) findEntry(op, name string) (fileInfo, error) {
	if !fs.ValidPath(name) {
		return fileInfo{}, &fs.PathError{Op: op, Path: name, Err: fs.ErrInvalid}
	}
	if name == "." {
		return fileInfo{name: ".", entry: names.Entry{Kind: names.KindDir}}, nil
	}
	if i, is := f.searchPath(name); is {
		return f.entryFileInfo(i), nil
	}
	if i, _ := f.searchPath(name + "/"); i < len(f.entries) && strings.HasPrefix(string(f.entries[i].Path), name+"/") {
		return fileInfo{name: path.Base(name), entry: names.Entry{Kind: names.KindDir}}, nil
	}
	return fileInfo{}, &fs.PathError{Op: op, Path: name, Err: fs.ErrNotExist}
}

// searchPath returns the index of the first entry at or after the path p, and whether the path of this entry is
// p.
func (f *FS) searchPath(p string) (index int, exact bool) {
	return slices.BinarySearchFunc(f.entries, p, func(e names.Entry, p string) int { return strings.Compare(string(e.Path), p) })
}

func (f *FS) entryFileInfo(i int) fileInfo {
	info := fileInfo{name: path.Base(string(f.entries[i].Path)), entry: f.entries[i]}
	if f.times != nil {
		info.changed = f.times[i]
	}
	return info
}

func (f *FS) Open(name string) (fs.File, error) {
	info, err := f.findEntry("open", name)
	if err != nil {
		return nil, err
	}
	if info.IsDir() {
		return &openDir{fileInfo: info, inside: f.listDir(name)}, nil
	}
	m := f.of
	if m.Kind == names.KindDir {
		m = m.Within(info.entry)
	}
	r, err := f.opener.OpenResolved(f.ctx, m, f.options)
	if err != nil {
		return nil, &fs.PathError{Op: "open", Path: name, Err: err}
	}
	return &openFile{r, info}, nil
}

// Stat implements fs.StatFS. The time of a file is when its publisher changed it, or zero if that is unknown.
// The time of a directory is zero.
func (f *FS) Stat(name string) (fs.FileInfo, error) {
	info, err := f.findEntry("stat", name)
	if err != nil {
		return nil, err
	}
	return info, nil
}

func (f *FS) ReadDir(name string) ([]fs.DirEntry, error) {
	info, err := f.findEntry("readdir", name)
	if err == nil && !info.IsDir() {
		err = &fs.PathError{Op: "readdir", Path: name, Err: errors.New("not a directory")}
	}
	if err != nil {
		return nil, err
	}
	return f.listDir(name), nil
}

// listDir returns the entries of a directory, sorted by name.
func (f *FS) listDir(dir string) []fs.DirEntry {
	within := dir + "/"
	if dir == "." {
		within = ""
	}
	var list []fs.DirEntry
	for i, _ := f.searchPath(within); i < len(f.entries); {
		rest, inside := strings.CutPrefix(string(f.entries[i].Path), within)
		if !inside {
			break
		}
		name, _, deeper := strings.Cut(rest, "/")
		if !deeper {
			list = append(list, f.entryFileInfo(i))
			i++
			continue
		}
		list = append(list, fileInfo{name: name, entry: names.Entry{Kind: names.KindDir}})
		i, _ = f.searchPath(within + name + string(rune('/'+1))) // skip all entries below this directory
	}
	slices.SortFunc(list, func(a, b fs.DirEntry) int { return strings.Compare(a.Name(), b.Name()) })
	return list
}

// fileInfo is a file or directory of an FS, as fs.FileInfo and as fs.DirEntry.
type fileInfo struct {
	name    string
	entry   names.Entry
	changed time.Time
}

func (i fileInfo) Name() string               { return i.name }
func (i fileInfo) Size() int64                { return i.entry.Size }
func (i fileInfo) ModTime() time.Time         { return i.changed }
func (i fileInfo) IsDir() bool                { return i.entry.Kind == names.KindDir }
func (i fileInfo) Type() fs.FileMode          { return i.Mode().Type() }
func (i fileInfo) Info() (fs.FileInfo, error) { return i, nil }
func (i fileInfo) String() string             { return fs.FormatDirEntry(i) }

// Sys returns the names.Entry, which has the content's ID.
func (i fileInfo) Sys() any { return i.entry }

func (i fileInfo) Mode() fs.FileMode {
	switch {
	case i.IsDir():
		return fs.ModeDir | 0o555
	case i.entry.Executable:
		return 0o555
	}
	return 0o444
}

type openFile struct {
	*Reader
	info fileInfo
}

func (f *openFile) Stat() (fs.FileInfo, error) { return f.info, nil }

type openDir struct {
	fileInfo
	inside []fs.DirEntry // entries that ReadDir has not returned yet
}

func (d *openDir) Stat() (fs.FileInfo, error) { return d.fileInfo, nil }
func (d *openDir) Close() error               { return nil }

func (d *openDir) Read([]byte) (int, error) {
	return 0, &fs.PathError{Op: "read", Path: d.name, Err: ErrIsDir}
}

func (d *openDir) ReadDir(n int) ([]fs.DirEntry, error) {
	if n <= 0 {
		n = len(d.inside)
	} else if len(d.inside) == 0 {
		return nil, io.EOF
	}
	n = min(n, len(d.inside))
	list := d.inside[:n:n]
	d.inside = d.inside[n:]
	return list, nil
}

// ReadDir yields all entries of a directory, including those in subdirectories, in the order of the listing.
// The directory is the one that w refers to, or the subdirectory o.Path in it. If the listing is not on this
// machine, it is downloaded.
func (op *Opener) ReadDir(ctx context.Context, w names.What, o Options) iter.Seq2[names.Entry, error] {
	return func(yield func(names.Entry, error) bool) {
		m, err := op.Resolve(ctx, w, o)
		if err == nil && m.Kind != names.KindDir {
			err = report.Explainf(report.ErrNotFound, "%s is a file", report.MentionRequest(w))
		}
		if err != nil {
			yield(names.Entry{}, err)
			return
		}
		op.ReadResolved(ctx, m, o)(yield)
	}
}

// Entries is like ReadDir, but for a file it yields the file itself. It does not record the meaning of the
// name in the trust book, but passes it to found.
func (op *Opener) Entries(ctx context.Context, w names.What, o resolve.FindOptions, found func(Resolved)) iter.Seq2[names.Entry, error] {
	return func(yield func(names.Entry, error) bool) {
		open := Options{Peers: o.Peers, From: o.From}
		m, err := op.resolveWithoutReading(ctx, w, lookOptions{open, o.Progress, true})
		if err == nil {
			found(m)
		}
		if m.version != "" && o.Note != nil {
			o.Note(m.version)
		}
		if err == nil && m.Kind == names.KindDir {
			op.ReadResolved(ctx, m, open)(yield)
			return
		}
		if err == nil && m.Size < 0 {
			m.Size, err = op.contentSize(ctx, m, open)
		}
		if err != nil {
			yield(names.Entry{}, err)
			return
		}
		yield(names.Entry{Path: names.Path(m.Name), Kind: names.KindFile, ID: m.ID, Size: m.Size}, nil)
	}
}

// resolveWithoutReading takes the kind and the size for an ID from a manifest, if there is one. Reading the beginning of a
// small file would download all of it, and its publisher would be told that it was sent.
func (op *Opener) resolveWithoutReading(ctx context.Context, w names.What, o lookOptions) (_ Resolved, err error) {
	ctx, end, err := op.Life.Use(ctx)
	if err != nil {
		return Resolved{}, err
	}
	defer end(&err)
	if w.ID.IsZero() || w.Kind == names.KindDir {
		return op.resolveIgnoringPath(ctx, w, o)
	}
	found, ok := op.Resolver.FindManifest(ctx, w, o.Peers)
	if err := ctx.Err(); err != nil {
		return Resolved{}, err
	}
	if ok {
		w.Name = cmp.Or(w.Name, found.Name)
		w.Kind = cmp.Or(w.Kind, found.Kind)
	}
	m, err := op.resolveIgnoringPath(ctx, w, o)
	if ok && m.Kind == names.KindFile {
		m.Size = found.Size
	}
	return m, err
}

func (op *Opener) contentSize(ctx context.Context, m Resolved, o Options) (int64, error) {
	r, err := op.OpenResolved(ctx, m, o)
	if err != nil {
		return 0, err
	}
	return r.Size(), r.Close()
}

// ReadResolved is like ReadDir, but for a directory that Resolve has returned.
func (op *Opener) ReadResolved(ctx context.Context, m Resolved, o Options) iter.Seq2[names.Entry, error] {
	return op.readListing(ctx, m, o, listing.Within)
}

// ReadChildren is like ReadResolved, but skips most entries in the subdirectories of m, and yields at least one of
// each. So the time to list a directory hardly depends on the size of its subdirectories.
func (op *Opener) ReadChildren(ctx context.Context, m Resolved, o Options) iter.Seq2[names.Entry, error] {
	return op.readListing(ctx, m, o, listing.Children)
}

// Within returns the entry e of the directory r in the form that OpenResolved needs. e must come from ReadResolved
// for r.
func (r Resolved) Within(e names.Entry) Resolved {
	h := r.origin
	h.within = r.ID
	return Resolved{Name: names.Name(path.Base(string(e.Path))), ID: e.ID, Kind: e.Kind, Size: e.Size, origin: h, entry: e.Path}
}

// readListing opens the listing that contains the directory m, and yields the entries that read selects.
func (op *Opener) readListing(ctx context.Context, m Resolved, o Options, read func(r io.ReadSeeker, size int64, dir names.Path) iter.Seq2[names.Entry, error]) iter.Seq2[names.Entry, error] {
	return func(yield func(names.Entry, error) bool) {
		r, err := op.openListing(ctx, m, o)
		if err != nil {
			yield(names.Entry{}, err)
			return
		}
		defer r.Close()
		read(r, r.Size(), m.Path)(yield)
	}
}

// openListing opens the listing of the directory m.
func (op *Opener) openListing(ctx context.Context, m Resolved, o Options) (*Reader, error) {
	m.Size = -1
	m.isDocument = true
	r, err := op.openContent(ctx, m, o)
	if err == nil && r.Size() > listing.SizeMax {
		err = errors.Join(fmt.Errorf("%w: it is larger than %d bytes", names.ErrBadListing, listing.SizeMax), r.Close())
	}
	return r, err
}
