package packs

import (
	"fmt"
	"path"
	"slices"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
)

// Small leaves keep a version cheap if edits are scattered, and small nodes keep the way to one file short.
const (
	pathsPerLeaf  = 8
	linksPerNode  = 32
	tablePartFull = 64 << 10
)

// branch is a link whose part may have no place yet.
type branch struct {
	part            int32
	level           uint8
	size, attrsSize int64
	first           names.Path
}

// tableWriter writes the nodes and leaves of one version. A link has the place of its part, so it writes them level by level.
type tableWriter struct {
	*Writer
	decider *keyedHash
	plain   []byte
}

// Finish writes the table, and returns its top link. The ledger then has exactly the new version, and w is of no further use.
//
// entries and attrs are the sorted and valid lines of a directory, and Ledger.Files has its files. For a single file, both are nil.
func (w *Writer) Finish(kind names.Kind, entries []names.Entry, attrs []disk.Attrs) (top Link, _ error) {
	if slices.ContainsFunc(w.ledger.Files, func(f File) bool { return len(f.Parts) == 0 || w.NeedsMoving(f) }) {
		panic("packs: a file lacks parts")
	}
	t := &tableWriter{Writer: w, decider: newKeyedHash(w.ledger.Secrets.Table)}
	w.ledger.Table = nil

	tops := t.writeFileNodes()
	if kind == names.KindDir {
		tops = t.writeLeaves(entries, attrs, tops)
	}
	for len(tops) > 1 {
		w.Flush()
		tops = t.writeNodes(tops)
	}

	w.Flush()
	if used := len(w.open.data); used > 0 {
		w.endPack(paddedSize(used))
	}
	if w.err != nil {
		return Link{}, w.err
	}

	top = t.makeLink(tops[0])
	if kind == names.KindDir && max(top.Size, top.AttrsSize) > documentMax {
		return Link{}, fmt.Errorf("%w: it has more than %d bytes", names.ErrBadListing, documentMax)
	}
	*w.ledger = w.ledger.withoutUnused()
	return top, nil
}

// writeFileNodes returns the top of each file, whose part has its place.
func (t *tableWriter) writeFileNodes() []branch {
	tops := make([]branch, len(t.ledger.Files))
	large := map[int][]branch{}
	for n, f := range t.ledger.Files {
		pieces := make([]branch, len(f.Parts))
		for k, i := range f.Parts {
			pieces[k] = branch{part: i, size: int64(t.ledger.Parts[i].Size)}
		}
		tops[n] = pieces[0]
		if len(pieces) > 1 {
			large[n] = pieces
		}
	}

	t.Flush()
	for len(large) > 0 {
		for n, children := range large {
			large[n] = t.writeNodes(children)
			tops[n] = large[n][0]
			if len(large[n]) == 1 {
				delete(large, n)
			}
		}
		t.Flush()
	}
	return tops
}

// writeNodes returns fewer branches than it gets, one level higher.
func (t *tableWriter) writeNodes(children []branch) (parents []branch) {
	for len(children) > 0 {
		parent := branch{level: children[0].level + 1, first: children[0].first}
		t.plain = t.plain[:0]

		for count := 1; len(children) > 0; count++ {
			l := t.makeLink(children[0])
			children = children[1:]
			t.plain = l.Append(t.plain)
			parent.size += l.Size
			parent.attrsSize += l.AttrsSize

			label := []byte(l.First)
			if l.First == "" {
				label = l.ID[:]
			}
			if count > 1 && t.isEnd(parent.level, label, linksPerNode, len(t.plain)) {
				break
			}
		}
		parents = append(parents, t.addTablePart(parent))
	}
	return parents
}

// isEnd decides by the last path or link, so that a change elsewhere does not move the end.
func (t *tableWriter) isEnd(level uint8, label []byte, oneIn byte, size int) bool {
	return size >= tablePartFull || t.decider.sum([]byte{level}, label)[0]%oneIn == 0
}

func (t *tableWriter) addTablePart(b branch) branch {
	b.part = t.addPart(t.plain, false)
	t.ledger.Table = append(t.ledger.Table, b.part)
	return b
}

func (t *tableWriter) makeLink(b branch) Link {
	part := t.ledger.Parts[b.part]
	pack := t.ledger.Packs[part.Pack]
	return Link{
		ID: part.ID, Key: part.Key, Pack: pack.Name, Offset: part.Offset, Length: part.Length, IsInFirst: pack.IsInFirst,
		Level: b.level, Size: b.size, AttrsSize: b.attrsSize, First: b.first,
	}
}

// writeLeaves returns at least one leaf. files has a branch for each file among the entries.
func (t *tableWriter) writeLeaves(entries []names.Entry, attrs []disk.Attrs, files []branch) (leaves []branch) {
	closed := findClosedDirs(attrs)
	var listing, lines, links []byte
	var first names.Path

	for isLast := false; !isLast; {
		p := findNextPath(entries, attrs)
		if len(listing)+len(lines) == 0 {
			first = p
		}

		for ; len(attrs) > 0 && attrs[0].Path == p; attrs = attrs[1:] {
			lines = disk.AppendAttrs(lines, attrs[0])
		}
		for ; len(entries) > 0 && entries[0].Path == p; entries = entries[1:] {
			listing = names.AppendEntry(listing, entries[0])
			if entries[0].Kind == names.KindFile {
				l := t.makeLink(files[0])
				l.IsEnclosed = closed.encloses(p)
				links = l.Append(links)
				files = files[1:]
			}
		}

		isLast = len(entries)+len(attrs) == 0
		if isLast || t.isEnd(0, []byte(p), pathsPerLeaf, len(listing)+len(lines)+len(links)) {
			t.plain = append(append(append(t.plain[:0], listing...), lines...), links...)
			leaves = append(leaves, t.addTablePart(branch{size: int64(len(listing)), attrsSize: int64(len(lines)), first: first}))
			listing, lines, links = listing[:0], lines[:0], links[:0]
		}
	}
	return leaves
}

func findNextPath(entries []names.Entry, attrs []disk.Attrs) names.Path {
	switch {
	case len(entries) > 0 && len(attrs) > 0:
		return min(entries[0].Path, attrs[0].Path)
	case len(entries) > 0:
		return entries[0].Path
	case len(attrs) > 0:
		return attrs[0].Path
	}
	return ""
}

// closedDirs has the directories that other users may not enter.
type closedDirs map[names.Path]bool

func findClosedDirs(attrs []disk.Attrs) closedDirs {
	const othersMayEnter = 0o001
	closed := closedDirs{}
	for _, a := range attrs {
		if a.Mtime == 0 && a.Mode&othersMayEnter == 0 { // only a line without a time can be that of a directory
			closed[a.Path] = true
		}
	}
	return closed
}

func (closed closedDirs) encloses(file names.Path) bool {
	for dir := path.Dir(string(file)); dir != "." && len(closed) > 0; dir = path.Dir(dir) {
		if closed[names.Path(dir)] {
			return true
		}
	}
	return closed[disk.AttrsRoot]
}
