package listing

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"iter"
	"strings"

	"github.com/p2pshare/p2pshare/share/names"
)

// scanMax is the number of bytes of a listing that Find reads line by line. Larger ranges are bisected, as long as a line begins in
// their second half.
const scanMax = 512

// Find returns the entry for p in a listing of the given size: a file, or a directory. A directory that is not
// empty has no line of its own, so Find returns one of the entries inside it. found is false if there is
// neither.
//
// Find searches in the sorted lines, so it reads only a small part of a large listing, and does not notice
// every mistake that names.ReadListing would.
func Find(r io.ReadSeeker, size int64, p names.Path) (e names.Entry, found bool, err error) {
	e, err = firstEntryFrom(r, size, string(p))
	if err != nil || e.Path == p {
		return e, err == nil, err
	}
	inside := string(p) + "/" // other entries may sort between p and this prefix, such as "a.txt" before "a/b"
	e, err = firstEntryFrom(r, size, inside)
	return e, err == nil && strings.HasPrefix(string(e.Path), inside), err
}

// firstEntryFrom returns the first entry whose path is p or sorts after it. It returns an empty entry if there is
// none.
func firstEntryFrom(r io.ReadSeeker, size int64, p string) (names.Entry, error) {
	for e, err := range entriesFrom(r, size, p) {
		return e, err
	}
	return names.Entry{}, nil
}

// entriesFrom yields the entries whose path is p or sorts after it.
func entriesFrom(r io.ReadSeeker, size int64, p string) iter.Seq2[names.Entry, error] {
	return func(yield func(names.Entry, error) bool) {
		if err := seekNearPath(r, size, p, entryPath); err != nil {
			yield(names.Entry{}, err)
			return
		}
		for e, err := range names.ReadListing(r) {
			if err == nil && string(e.Path) < p {
				continue
			}
			if !yield(e, err) || err != nil {
				return
			}
		}
	}
}

// From yields the entries of a listing, beginning at the path p.
func From(r io.ReadSeeker, size int64, p names.Path) iter.Seq2[names.Entry, error] {
	return entriesFrom(r, size, string(p))
}

// Within yields the entries of the directory dir, including those in its subdirectories. An empty path selects
// the whole listing. Like Find, Within does not read the rest of a large listing.
func Within(r io.ReadSeeker, size int64, dir names.Path) iter.Seq2[names.Entry, error] {
	if dir == "" {
		return entriesFrom(r, size, "")
	}
	return func(yield func(names.Entry, error) bool) {
		e, err := firstEntryFrom(r, size, string(dir))
		if err != nil || e.Path == dir { // an empty directory
			yield(e, err)
			return
		}
		inside := string(dir) + "/"
		for e, err := range entriesFrom(r, size, inside) {
			if (err == nil && !strings.HasPrefix(string(e.Path), inside)) || !yield(e, err) || err != nil {
				return
			}
		}
	}
}

// skipAfter is the number of lines after which it is faster to search for a path than to read on.
const skipAfter = 500

// Children is like Within, but skips most entries in the subdirectories of dir. It yields at least one of each.
func Children(r io.ReadSeeker, size int64, dir names.Path) iter.Seq2[names.Entry, error] {
	within := ""
	if dir != "" {
		within = string(dir) + "/"
	}
	return func(yield func(names.Entry, error) bool) {
		entries := Within(r, size, dir)
		more := true
		for more {
			more = false
			sub, read := "", 0 // the current subdirectory, and how many of its entries were read
			for e, err := range entries {
				if err == nil && !strings.HasPrefix(string(e.Path), within) && e.Path != dir {
					return
				}
				if !yield(e, err) || err != nil {
					return
				}
				rest, _ := strings.CutPrefix(string(e.Path), within)
				name, _, deeper := strings.Cut(rest, "/")
				if !deeper || name != sub {
					sub = name
					read = 0
				}
				read++
				if deeper && read > skipAfter {
					entries = entriesFrom(r, size, within+name+string(rune('/'+1)))
					more = true
					break
				}
			}
		}
	}
}

// seekNearPath moves r to the beginning of a line that is at or shortly before the first line whose path is p or
// sorts after it. pathOf returns the path of a line.
func seekNearPath(r io.ReadSeeker, size int64, p string, pathOf func(line []byte) (names.Path, error)) error {
	from, to := int64(0), size // the line is between these positions, at which lines begin
	var before, after string   // paths of the lines just before from, and at to; empty: none
	lines := bufio.NewReaderSize(r, names.ListingLineMax)
	for p != "" && to-from > scanMax {
		middle := from + (to-from)/2
		if _, err := r.Seek(middle, io.SeekStart); err != nil {
			return err
		}
		lines.Reset(r)
		rest, err := readLine(lines)
		if err != nil {
			return err
		}
		at := middle + int64(len(rest))
		if at >= to {
			break
		}
		line, err := readLine(lines)
		if err != nil {
			return err
		}
		found, err := pathOf(line)
		if err != nil {
			return err
		}
		path := string(found)
		if path <= before || (after != "" && path >= after) {
			return fmt.Errorf("%w: entries are out of order", names.ErrBadListing)
		}
		if path < p {
			from = at + int64(len(line))
			before = path
		} else {
			to = at
			after = path
		}
	}
	_, err := r.Seek(from, io.SeekStart)
	return err
}

func readLine(r *bufio.Reader) ([]byte, error) {
	line, err := r.ReadSlice('\n')
	if errors.Is(err, bufio.ErrBufferFull) || errors.Is(err, io.EOF) {
		err = fmt.Errorf("%w: a line is too long or cut short", names.ErrBadListing)
	}
	return line, err
}
