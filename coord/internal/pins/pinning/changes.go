package pinning

import (
	"hash/maphash"
	"iter"

	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share"
)

func countFile(a *report.Amount, size int64) {
	a.Files++
	a.Bytes += size
}

// Inventory has the files of a version by the hashes of their paths, so that a million of them need little memory. A single
// file has the empty path.
type Inventory map[uint64]inventoryFile

type inventoryFile struct {
	content uint64 // hash of the content ID
	size    int64
}

var inventorySeed = maphash.MakeSeed()

// ReadInventory returns nil after an error.
func ReadInventory(entries iter.Seq2[share.Entry, error]) Inventory {
	files := Inventory{}
	for e, err := range entries {
		if err != nil {
			return nil
		}
		if e.Kind == share.KindFile {
			files[maphash.Comparable(inventorySeed, e.Path)] = inventoryFile{maphash.Comparable(inventorySeed, e.ID), e.Size}
		}
	}
	return files
}

// HasOtherContent reports whether the inventory has a file at the path of e, and that file differs from e.
func (files Inventory) HasOtherContent(e share.Entry) bool {
	f, exists := files[maphash.Comparable(inventorySeed, e.Path)]
	return exists && f.content != maphash.Comparable(inventorySeed, e.ID)
}

// Compare returns the zero value if one of the inventories is nil.
func Compare(earlier, now Inventory) Difference {
	if earlier == nil || now == nil {
		return Difference{}
	}
	c := &report.Changes{}
	d := Difference{Changes: c, earlier: int64(len(earlier))}
	contents := map[uint64]bool{}
	for path, f := range now {
		contents[f.content] = true
		switch was, existed := earlier[path]; {
		case !existed:
			countFile(&c.Added, f.size)
		case was != f:
			countFile(&c.Changed, f.size)
		}
	}
	for path, was := range earlier {
		if _, exists := now[path]; !exists {
			countFile(&c.Removed, was.size)
		}
		if was.size > 0 && contents[was.content] {
			d.same++
		}
	}
	return d
}

// Difference is what is known about two versions.
type Difference struct {
	Changes           *report.Changes // nil: the files of a version can't be listed, so the sizes decide
	EarlierSize, Size int64

	earlier int64 // number of files in the earlier version
	same    int64 // number of non-empty files whose content is also in the later version
}

// IsMostSame reports whether more than half of the earlier files are known to be in the later version.
func (d Difference) IsMostSame() bool {
	return d.Changes != nil && 2*d.same > d.earlier
}

func (d Difference) removesAnything() bool {
	if d.Changes == nil {
		return d.Size < d.EarlierSize
	}
	return d.Changes.Removed.Files > 0
}
