package catalog

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/p2pshare/p2pshare/share/content"
)

// GroupCheck verifies chunk groups (256 KiB) of one file against their hashes in the catalog. It is not safe
// for concurrent use.
//
// Each chunk group is verified before it is sent. This takes 64 µs, while encrypting, sending and verifying
// the group at the other peer takes 1 ms.
type GroupCheck struct {
	ID   content.ID
	Size int64

	catalog *Catalog
	values  []byte // hashes (chaining values) of the chunk groups in one segment of the hash tree
	segment int64  // number of the segment whose hashes are in the field values; -1: none was read yet
}

// NewGroupCheck returns a GroupCheck for a file in a share or in the replica store.
func (c *Catalog) NewGroupCheck(id content.ID, size int64) GroupCheck {
	return GroupCheck{ID: id, Size: size, catalog: c, segment: -1}
}

var ErrNoOutboard = errors.New("its outboard is missing")

// Matches reports whether data is the chunk group with this index. nil data, which could not be read, matches
// nothing.
func (g *GroupCheck) Matches(index int64, data []byte) (bool, error) {
	if content.GroupCount(g.Size) == 1 {
		return content.VerifyData(g.ID, data) == nil, nil
	}
	if data == nil {
		return false, nil
	}
	if seg := index / content.SegmentGroups; seg != g.segment {
		span := content.SegmentSpan(g.Size, seg)
		values, err := g.catalog.OutboardRange(g.ID, span.First, span.Count)
		if err == nil && values == nil {
			err = fmt.Errorf("%s: %w", g.ID, ErrNoOutboard)
		}
		if err != nil {
			return false, err
		}
		g.values = values
		g.segment = seg
	}
	want := g.values[32*(index%content.SegmentGroups):][:32]
	cv := content.GroupCV(data, index)
	return bytes.Equal(cv[:], want), nil
}
