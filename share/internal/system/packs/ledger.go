package packs

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"slices"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/seal"
)

// Ledger is what the pinning device knows about a version, so that the next one can share its parts.
type Ledger struct {
	Secrets Secrets
	Packs   []Pack
	Parts   []Part
	Files   []File  // sorted by path
	Table   []int32 // the parts that are nodes and leaves
}

// Pack describes a pack.
type Pack struct {
	Name      Name
	ID        content.ID
	Size      int64
	IsInFirst bool

	IsStaged bool    // it is a file on this device
	Making   *Making // nil unless this device has to make it again for the members
}

// Making has what is needed to make a pack again, besides its parts.
type Making struct {
	Secret   seal.Key
	Outboard []byte
	Used     int // bytes before the padding
}

// Part describes a part.
type Part struct {
	ID             content.ID
	Key            seal.Key
	Pack           int32 // index in Ledger.Packs, or unplaced
	Offset, Length uint32
	Size           uint32 // of the plain bytes
}

const unplaced = -1

// File describes a file of a version. A pinned single file has the empty path.
type File struct {
	Path  names.Path
	ID    content.ID
	Parts []int32 // indexes in Ledger.Parts; empty: the file was only hashed

	IsOnDisk bool          // false: its bytes come from an earlier version, or from a private copy
	Local    string        // its path on the disk, if that is spelled differently
	Identity disk.Identity // with which it was read
}

// LocalPath returns the path of the file below the pinned directory, with '/'.
func (f File) LocalPath() string { return cmp.Or(f.Local, string(f.Path)) }

// FindFile searches files, which are sorted by path. It returns nil if there is no such file.
func FindFile(files []File, p names.Path) *File {
	i, ok := slices.BinarySearchFunc(files, p, func(f File, p names.Path) int { return cmp.Compare(f.Path, p) })
	if !ok {
		return nil
	}
	return &files[i]
}

// Entries returns the packs as entries of the version's directory, sorted.
func (l *Ledger) Entries() []names.Entry {
	entries := make([]names.Entry, len(l.Packs))
	for i, p := range l.Packs {
		entries[i] = p.Entry()
	}
	slices.SortFunc(entries, func(a, b names.Entry) int { return cmp.Compare(a.Path, b.Path) })
	return entries
}

// Entry returns the pack as an entry of the version's directory.
func (p Pack) Entry() names.Entry {
	return names.Entry{Path: p.Name.Path(), Kind: names.KindFile, ID: p.ID, Size: p.Size}
}

// Usage says how many bytes of a pack are parts of a version.
type Usage struct {
	Live   int64
	OnDisk int64 // those that are parts of the user's files
}

// MeasureUsage returns the usage of each pack, by its index.
func (l *Ledger) MeasureUsage() []Usage {
	usage := make([]Usage, len(l.Packs))
	isCounted := make([]bool, len(l.Parts))
	count := func(parts []int32, isOnDisk bool) {
		for _, i := range parts {
			part := l.Parts[i]
			if isCounted[i] || part.Pack == unplaced {
				continue
			}
			isCounted[i] = true
			usage[part.Pack].Live += int64(part.Length)
			if isOnDisk {
				usage[part.Pack].OnDisk += int64(part.Length)
			}
		}
	}

	for _, f := range l.Files {
		if f.IsOnDisk {
			count(f.Parts, true)
		}
	}
	for _, f := range l.Files {
		count(f.Parts, false)
	}
	count(l.Table, false)
	return usage
}

// withoutUnused returns the ledger without the parts and packs that the version does not need.
func (l *Ledger) withoutUnused() Ledger {
	kept := Ledger{Secrets: l.Secrets, Files: l.Files, Parts: make([]Part, 0, len(l.Parts))}
	partAt := slices.Repeat([]int32{unplaced}, len(l.Parts))
	packAt := slices.Repeat([]int32{unplaced}, len(l.Packs))
	keep := func(parts []int32) []int32 {
		renumbered := make([]int32, len(parts)) // equal files may share the old slice
		for n, i := range parts {
			part := l.Parts[i]
			if packAt[part.Pack] == unplaced {
				packAt[part.Pack] = int32(len(kept.Packs))
				kept.Packs = append(kept.Packs, l.Packs[part.Pack])
			}
			if partAt[i] == unplaced {
				partAt[i] = int32(len(kept.Parts))
				part.Pack = packAt[part.Pack]
				kept.Parts = append(kept.Parts, part)
			}
			renumbered[n] = partAt[i]
		}
		return renumbered
	}

	for i := range kept.Files {
		kept.Files[i].Parts = keep(kept.Files[i].Parts)
	}
	kept.Table = keep(l.Table)
	return kept
}

// ReadLedger reads the table of a version into a ledger without secrets. list has the packs of the version.
func ReadLedger(t *Tree, list []names.Entry) (Ledger, error) {
	r := ledgerReader{tree: t, packAt: map[Name]int32{}, partAt: map[content.ID]int32{}}
	for _, e := range list {
		name, err := hex.DecodeString(string(e.Path))
		if err != nil || len(name) != len(Name{}) {
			return Ledger{}, fmt.Errorf("%w: a file is not a pack", seal.ErrDamaged)
		}
		r.packAt[Name(name)] = int32(len(r.Packs))
		r.Packs = append(r.Packs, Pack{Name: Name(name), ID: e.ID, Size: e.Size})
	}

	if t.head.Kind == names.KindFile {
		err := r.addFile(t.Whole())
		return r.Ledger, err
	}

	err := t.walk(t.top, func(l Link) error {
		if err := r.addPart(&r.Table, l); err != nil || l.Level > 0 {
			return err
		}
		entries, _, err := t.readLeaf(l)
		for _, e := range entries {
			if err == nil && e.Kind == names.KindFile {
				err = r.addFile(e)
			}
		}
		return err
	})
	return r.Ledger, err
}

type ledgerReader struct {
	Ledger
	tree   *Tree
	packAt map[Name]int32
	partAt map[content.ID]int32
}

func (r *ledgerReader) addFile(e Entry) error {
	f := File{Path: e.Path, ID: e.ID, Identity: disk.Identity{Size: e.Size}}
	err := r.tree.walk(e.Link, func(l Link) error {
		if l.Level > 0 {
			return r.addPart(&r.Table, l)
		}
		return r.addPart(&f.Parts, l)
	})
	r.Files = append(r.Files, f)
	return err
}

// addPart records the part of l, and appends its index to a list.
func (r *ledgerReader) addPart(list *[]int32, l Link) error {
	pack, isListed := r.packAt[l.Pack]
	if !isListed || int64(l.Offset+l.Length) > r.Packs[pack].Size {
		return fmt.Errorf("%w: pack %s is missing or too short", seal.ErrDamaged, l.Pack.Path())
	}
	r.Packs[pack].IsInFirst = l.IsInFirst

	i, isKnown := r.partAt[l.ID]
	if !isKnown {
		i = int32(len(r.Parts))
		r.partAt[l.ID] = i
		r.Parts = append(r.Parts, Part{ID: l.ID, Key: l.Key, Pack: pack, Offset: l.Offset, Length: l.Length})
	}
	if list != &r.Table { // the link to a node or leaf has the size of what lies below it
		r.Parts[i].Size = uint32(l.Size)
	}
	*list = append(*list, i)
	return nil
}
