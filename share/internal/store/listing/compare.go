package listing

import (
	"bufio"
	"bytes"
	"slices"

	"github.com/p2pshare/p2pshare/share/content"
)

// Comparison finds out whether a listing, or attributes, are the same as a stored file. It writes nothing to the disk.
type Comparison struct {
	// Lines takes the new lines. It can't be read, hashed, kept or discarded.
	Lines *File

	stored  *File // nil if it can't be opened
	offset  int64
	buffer  []byte
	differs bool
}

// Compare begins a comparison with the file that has this ID. A missing file differs from all. The caller must call Close.
func (d *Dir) Compare(id content.ID) *Comparison {
	stored, err := d.Open(id)
	c := &Comparison{stored: stored, differs: err != nil}
	c.Lines = &File{out: bufio.NewWriterSize(c, 64<<10)}
	return c
}

// Write compares the next bytes. It never fails.
func (c *Comparison) Write(data []byte) (int, error) {
	if !c.differs {
		c.buffer = slices.Grow(c.buffer, len(data))
		n, _ := c.stored.file.ReadAt(c.buffer[:len(data)], c.offset) // after an error, too few bytes are compared
		c.differs = !bytes.Equal(c.buffer[:n], data)
		c.offset += int64(n)
	}
	return len(data), nil
}

// IsSame reports whether the lines so far are exactly those of the stored file.
func (c *Comparison) IsSame() bool {
	c.Lines.Flush() // Write never fails
	return !c.differs && c.offset == c.stored.size
}

func (c *Comparison) Close() {
	if c.stored != nil {
		c.stored.Close()
	}
}
