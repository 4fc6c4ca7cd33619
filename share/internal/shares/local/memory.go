package local

import (
	"bytes"
	"context"
	"io"
	"iter"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
)

// memoryCopy is a Content that stays the same when its file changes. Any number of goroutines may read it.
type memoryCopy struct {
	id        content.ID
	path      string
	isListing bool // or the attributes of a directory
	made      time.Time
	data      []byte
	outboard  *content.Outboard // nil for one chunk group
}

// readCopy returns nil if the file at path is too large, can't be read, or no longer has this ID.
func readCopy(ctx context.Context, path string, id content.ID, sizeMax int64) *memoryCopy {
	file, info, err := disk.OpenSharedPath(path)
	if err != nil {
		return nil
	}
	defer file.Close()
	if info.Size() > sizeMax {
		return nil
	}
	data := make([]byte, info.Size())
	if _, err := io.ReadFull(file, data); err != nil {
		return nil
	}
	now, outboard, err := disk.Hash(ctx, bytes.NewReader(data), info.Size(), false, func(int) {})
	if err != nil || now != id {
		return nil
	}
	return &memoryCopy{id: id, path: path, made: time.Now(), data: data, outboard: outboard}
}

func (c *memoryCopy) Size() int64   { return int64(len(c.data)) }
func (c *memoryCopy) Current() bool { return true }
func (c *memoryCopy) Close()        {}

func (c *memoryCopy) Have(int64, int) ([][2]int64, int64, bool) { return nil, 0, true }

func (c *memoryCopy) ReadGroup(index int64, buf *[content.GroupSize]byte) error {
	return disk.ReadGroup(bytes.NewReader(c.data), c.Size(), index, buf)
}

func (c *memoryCopy) Values(level byte, first, count int64) ([]byte, error) {
	switch {
	case c.outboard == nil:
		return c.id[:], nil
	case level == 0:
		const size = int64(len(content.CV{}))
		return c.outboard.Bytes()[first*size : (first+count)*size], nil
	}
	return content.EncodeCVs(c.outboard.Segments()[first : first+count]), nil
}

func sumSizes(copies iter.Seq[*memoryCopy]) (sum int64) {
	for c := range copies {
		sum += c.Size()
	}
	return sum
}
