package listing

import (
	"io"

	"github.com/p2pshare/p2pshare/share/internal/store/symlinks"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
)

// linksMax limits the memory for the links of one directory. Further ones are copies.
const linksMax = 1 << 20

// Links returns the symbolic links in attributes. It reads only their lines. If f is nil or invalid, there are none.
func (f *File) Links() (links []symlinks.Link) {
	if f == nil {
		return nil
	}
	from, to, err := f.locateLinks()
	if err != nil || from >= to {
		return nil
	}

	for line, err := range disk.ReadAttrs(io.NewSectionReader(f.file, from, to-from)) {
		l, ok := symlinks.ParseLine(line)
		if err != nil || !ok || len(links) == linksMax {
			break
		}
		links = append(links, l)
	}
	return links
}

// locateLinks returns the range of bytes that has the lines of the links, or the place where they belong.
func (f *File) locateLinks() (from, to int64, err error) {
	from, _, err = findLine(f, symlinks.FirstLine, attrsPath)
	if err != nil {
		return 0, 0, err
	}
	to, _, err = findLine(f, symlinks.AfterLines, attrsPath)
	return from, to, err
}

// ReplaceLinks writes the attributes old with these links in place of their own. old must be flushed.
func (f *File) ReplaceLinks(old *File, links []symlinks.Link) error {
	from, to, err := old.locateLinks()
	if err != nil {
		return err
	}

	if err := f.CopyFrom(io.NewSectionReader(old.file, 0, from)); err != nil {
		return err
	}
	for _, line := range symlinks.FormatLines(links) {
		if err := f.WriteAttrs(line); err != nil {
			return err
		}
	}
	return f.CopyFrom(io.NewSectionReader(old.file, to, old.size-to))
}

// LoadEntries returns all entries of a listing, for symlinks.Judge.
func (f *File) LoadEntries() (entries []names.Entry, _ error) {
	for e, err := range f.Entries() {
		if err != nil {
			return nil, err
		}
		entries = append(entries, e)
	}
	return entries, nil
}
