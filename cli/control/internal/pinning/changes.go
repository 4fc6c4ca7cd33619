package pinning

import (
	"hash/maphash"
	"iter"

	"github.com/p2pshare/p2pshare/share"
)

// Amount is a number of files and their size.
type Amount struct {
	Files int64 `json:"files"` // number of files
	Bytes int64 `json:"bytes"` // their total size
}

func (a *Amount) add(size int64) {
	a.Files++
	a.Bytes += size
}

// Changes says how a version differs from an earlier one.
type Changes struct {
	Added   Amount `json:"added"`   // files at new paths
	Changed Amount `json:"changed"` // files with other content, with their new sizes
	Removed Amount `json:"removed"` // files whose paths no longer exist

	earlier int64 // number of files in the earlier version
	gone    int64 // number of files that were emptied, or removed and not only moved
	same    int64 // number of non-empty files whose content is also in the later version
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

// Compare returns nil if one of the inventories is nil.
func Compare(earlier, now Inventory) *Changes {
	if earlier == nil || now == nil {
		return nil
	}
	c := &Changes{earlier: int64(len(earlier))}
	contents := map[uint64]bool{}
	for path, f := range now {
		contents[f.content] = true
		switch was, existed := earlier[path]; {
		case !existed:
			c.Added.add(f.size)
		case was != f:
			c.Changed.add(f.size)
		}
	}
	for path, was := range earlier {
		f, exists := now[path]
		if !exists {
			c.Removed.add(was.size)
		}
		isRemovedOrEmpty := !exists || f.size == 0
		if isRemovedOrEmpty && !contents[was.content] {
			c.gone++
		}
		if was.size > 0 && contents[was.content] {
			c.same++
		}
	}
	return c
}

// Difference is what is known about two versions.
type Difference struct {
	Changes           *Changes // nil: the files of a version can't be listed, so the sizes decide
	EarlierSize, Size int64
}

// IsMostGone reports whether more than half of the earlier version is missing.
func (d Difference) IsMostGone() bool {
	if d.Changes == nil {
		return 2*d.Size < d.EarlierSize
	}
	return 2*d.Changes.gone > d.Changes.earlier
}

// IsMostSame reports whether more than half of the earlier files are known to be in the later version.
func (d Difference) IsMostSame() bool {
	return d.Changes != nil && 2*d.Changes.same > d.Changes.earlier
}

func (d Difference) removesAnything() bool {
	if d.Changes == nil {
		return d.Size < d.EarlierSize
	}
	return d.Changes.Removed.Files > 0
}
