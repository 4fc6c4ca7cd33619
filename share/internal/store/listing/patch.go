package listing

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"iter"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
)

// Patch writes a new version of the listing old. It replaces the lines of the given paths, which must be sorted, by the
// lines in part, and returns the replaced entries. It reads only a few lines of old, and copies the others.
func (f *File) Patch(old, part *File, paths []names.Path) (replaced []names.Entry, err error) {
	lines, err := f.patchLines(old, part, paths, entryPath)
	for _, line := range lines {
		e, err := names.ParseEntry(line)
		if err != nil {
			return nil, err
		}
		replaced = append(replaced, e)
	}
	return replaced, err
}

// PatchAttrs is like Patch, but for attributes.
func (f *File) PatchAttrs(old, part *File, paths []names.Path) error {
	_, err := f.patchLines(old, part, paths, attrsPath)
	return err
}

func entryPath(line []byte) (names.Path, error) {
	e, err := names.ParseEntry(line)
	return e.Path, err
}

func attrsPath(line []byte) (names.Path, error) {
	for a, err := range disk.ReadAttrs(bytes.NewReader(line)) {
		return a.Path, err
	}
	return "", disk.ErrBadAttrs
}

func (f *File) patchLines(old, part *File, paths []names.Path, pathOf func(line []byte) (names.Path, error)) (replaced [][]byte, err error) {
	if err := part.out.Flush(); err != nil {
		return nil, err
	}
	data, err := io.ReadAll(io.NewSectionReader(part.file, 0, part.size))
	if err != nil {
		return nil, err
	}
	added := map[names.Path][]byte{}
	for line := range bytes.Lines(data) {
		p, err := pathOf(line)
		if err != nil {
			return nil, err
		}
		added[p] = line
	}
	done := int64(0) // number of bytes of old that were copied or replaced
	copyUntil := func(at int64) error {
		n, err := io.Copy(f.out, io.NewSectionReader(old.file, done, at-done))
		f.size += n
		done = at
		return err
	}
	for _, p := range paths {
		at, line, err := findLine(old, p, pathOf)
		if err == nil {
			err = copyUntil(at)
		}
		if err == nil {
			f.line = added[p]
			err = f.writeLine()
		}
		if err != nil {
			return nil, err
		}
		delete(added, p)
		if line != nil {
			replaced = append(replaced, line)
			done += int64(len(line))
		}
	}
	if len(added) > 0 {
		return nil, fmt.Errorf("%w: unexpected changes", names.ErrBadListing)
	}
	return replaced, copyUntil(old.size)
}

// findLine returns the position of the first line whose path is p or sorts after it. If its path is p, findLine also
// returns the line.
func findLine(f *File, p names.Path, pathOf func(line []byte) (names.Path, error)) (at int64, found []byte, err error) {
	r := io.NewSectionReader(f.file, 0, f.size)
	if err := seekNearPath(r, f.size, string(p), pathOf); err != nil {
		return 0, nil, err
	}
	at, err = r.Seek(0, io.SeekCurrent)
	if err != nil {
		return 0, nil, err
	}
	for lines := bufio.NewReaderSize(r, names.ListingLineMax); at < f.size; {
		line, err := readLine(lines)
		if err != nil {
			return 0, nil, err
		}
		q, err := pathOf(line)
		if err != nil || q > p {
			return at, nil, err
		}
		if q == p {
			return at, bytes.Clone(line), nil
		}
		at += int64(len(line))
	}
	return at, nil, nil
}

// DiffListings returns the paths of the lines that are only in one of two listings, or differ in them, in order. If there are
// more than max, it returns ErrManyChanges. It parses only the lines that differ, and assumes that the listing old is
// valid.
func DiffListings(old, now *File, max int) ([]names.Path, error) {
	return findChangedPaths(old, now, max, entryPath)
}

// DiffAttrs is like DiffListings, but for attributes.
func DiffAttrs(old, now *File, max int) ([]names.Path, error) {
	return findChangedPaths(old, now, max, attrsPath)
}

var ErrManyChanges = errors.New("two listings have many differences")

func findChangedPaths(old, now *File, max int, pathOf func(line []byte) (names.Path, error)) (paths []names.Path, err error) {
	a, b := lineReader{of: old, pathOf: pathOf}, lineReader{of: now, pathOf: pathOf}
	a.advance()
	b.advance()
	for a.line != nil || b.line != nil {
		if bytes.Equal(a.line, b.line) {
			a.advance()
			b.advance()
			continue
		}
		p, q := a.parsePath(), b.parsePath()
		if err := cmp.Or(a.err, b.err); err != nil {
			return nil, err
		}
		if len(paths) == max {
			return nil, ErrManyChanges
		}
		if b.line == nil || (a.line != nil && p < q) {
			paths = append(paths, p)
			a.advance()
			continue
		}
		if len(paths) > 0 && q <= paths[len(paths)-1] {
			return nil, fmt.Errorf("%w: entries are out of order", names.ErrBadListing)
		}
		paths = append(paths, q)
		b.advance()
		if p == q {
			a.advance()
		}
	}
	return paths, cmp.Or(a.err, b.err)
}

// lineReader reads a listing or attributes line by line.
type lineReader struct {
	of     *File
	pathOf func(line []byte) (names.Path, error)
	lines  *bufio.Reader
	at     int64
	line   []byte // nil at the end, and after an error
	err    error
}

func (r *lineReader) advance() {
	if r.lines == nil {
		r.lines = bufio.NewReaderSize(io.NewSectionReader(r.of.file, 0, r.of.size), 64<<10)
	}
	r.line = nil
	if r.at < r.of.size && r.err == nil {
		r.line, r.err = readLine(r.lines)
		r.at += int64(len(r.line))
	}
}

func (r *lineReader) parsePath() (p names.Path) {
	if r.line != nil && r.err == nil {
		p, r.err = r.pathOf(r.line)
	}
	return p
}

// Entry returns the entry at p. ok is false if there is none.
func (f *File) Entry(p names.Path) (e names.Entry, ok bool, err error) {
	_, line, err := findLine(f, p, entryPath)
	if err != nil || line == nil {
		return e, false, err
	}
	e, err = names.ParseEntry(line)
	return e, err == nil, err
}

// EntriesBelow is like Entries, but reads only those in a directory. The empty path stands for the top.
func (f *File) EntriesBelow(dir names.Path) iter.Seq2[names.Entry, error] {
	if dir == "" {
		return f.Entries()
	}

	from, _, errOfStart := findLine(f, dir+"/", entryPath)
	to, _, errOfEnd := findLine(f, dir+"0", entryPath) // '0' follows '/'
	if err := cmp.Or(errOfStart, errOfEnd); err != nil {
		return func(yield func(names.Entry, error) bool) { yield(names.Entry{}, err) }
	}
	return names.ReadListing(io.NewSectionReader(f.file, from, to-from))
}

// HasDir reports whether the listing has the directory dir.
func (f *File) HasDir(dir names.Path) (bool, error) {
	e, found, err := Find(io.NewSectionReader(f.file, 0, f.size), f.size, dir)
	return found && !(e.Path == dir && e.Kind == names.KindFile), err
}

// CopyAttrs writes the attributes of the given paths, which are sorted, from all.
func (f *File) CopyAttrs(all *File, paths []names.Path) error {
	for _, p := range paths {
		_, line, err := findLine(all, p, attrsPath)
		if err != nil {
			return err
		}
		f.line = line
		if err := f.writeLine(); err != nil {
			return err
		}
	}
	return f.out.Flush()
}

// Flush must be called after the last Write, before the entries are read.
func (f *File) Flush() error { return f.out.Flush() }
