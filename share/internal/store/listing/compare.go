package listing

import (
	"bufio"
	"bytes"
	"io"
	"slices"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/symlinks"
)

// Comparison finds out whether a listing, or attributes, are the same as a stored file. It writes nothing to the disk.
type Comparison struct {
	// Lines takes the new lines. It can't be read, hashed, kept or discarded.
	Lines *File

	stored  *File     // nil if it can't be opened
	rest    io.Reader // the part of stored that is not compared yet
	left    int64     // its size
	buffer  []byte
	differs bool
}

// Compare begins a comparison with the file that has this ID. A missing file differs from all. The caller must call Close.
func (d *Dir) Compare(id content.ID) *Comparison {
	stored, err := d.Open(id)
	c := &Comparison{stored: stored, differs: err != nil}
	c.Lines = &File{out: bufio.NewWriterSize(c, 64<<10)}
	if err == nil {
		c.rest = io.NewSectionReader(stored.file, 0, stored.size)
		c.left = stored.size
	}
	return c
}

// SkipLinks leaves the links of stored attributes out of the comparison, and returns them. Call it before the first line.
func (c *Comparison) SkipLinks() []symlinks.Link {
	links := c.stored.Links()
	if len(links) == 0 {
		return nil
	}

	f := c.stored
	from, to, err := f.locateLinks()
	c.differs = err != nil
	c.rest = io.MultiReader(io.NewSectionReader(f.file, 0, from), io.NewSectionReader(f.file, to, f.size-to))
	c.left = f.size - (to - from)
	return links
}

// Write compares the next bytes. It never fails.
func (c *Comparison) Write(data []byte) (int, error) {
	if !c.differs {
		c.buffer = slices.Grow(c.buffer, len(data))
		n, _ := io.ReadFull(c.rest, c.buffer[:len(data)]) // after an error, too few bytes are compared
		c.differs = !bytes.Equal(c.buffer[:n], data)
		c.left -= int64(n)
	}
	return len(data), nil
}

// IsSame reports whether the lines so far are exactly those of the stored file.
func (c *Comparison) IsSame() bool {
	c.Lines.Flush() // Write never fails
	return !c.differs && c.left == 0
}

func (c *Comparison) Close() {
	if c.stored != nil {
		c.stored.Close()
	}
}
