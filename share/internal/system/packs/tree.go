package packs

import (
	"bytes"
	"errors"
	"io"
	"iter"
	"slices"

	lru "github.com/hashicorp/golang-lru/v2"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/seal"
)

// ReadFunc fills b with the bytes of a pack at an offset. It must be safe for concurrent use.
type ReadFunc func(pack Name, offset int64, b []byte) error

// recentParts is how many opened parts a Tree keeps, so that short reads open a part only once.
const recentParts = 24

// Tree reads a version, and only the parts that it needs. Its methods are safe for concurrent use. Their errors match
// seal.ErrDamaged or names.ErrBadListing, or are those of the ReadFunc.
type Tree struct {
	head   seal.Head
	top    Link
	read   ReadFunc
	recent *lru.Cache[content.ID, []byte]
}

// Entry is a line of the listing. A file has its link.
type Entry struct {
	names.Entry
	Link Link
}

// Open returns the tree that a head of format 2 describes. It reads nothing.
func Open(h seal.Head, read ReadFunc) (*Tree, error) {
	top, rest, err := DecodeLink(h.Table)
	hasRightSize := top.Size == h.Size
	if h.Kind == names.KindDir {
		hasRightSize = top.Size <= documentMax
	}
	if err != nil || len(rest) > 0 || !hasRightSize {
		return nil, errBadTable
	}

	recent, _ := lru.New[content.ID, []byte](recentParts) // the size is valid
	return &Tree{head: h, top: top, read: read, recent: recent}, nil
}

// Whole returns the entry of a version that is a single file.
func (t *Tree) Whole() Entry {
	return Entry{names.Entry{Kind: names.KindFile, ID: t.head.ID, Size: t.head.Size}, t.top}
}

// stream is the kind of bytes that are read from the parts of level 0.
type stream int

const (
	fileStream stream = iota
	listingStream
	attrsStream
)

func (s stream) sizeBelow(l Link) int64 {
	if s == attrsStream {
		return l.AttrsSize
	}
	return l.Size
}

// OpenFile returns the bytes of a file.
func (t *Tree) OpenFile(l Link) *io.SectionReader { return t.openStream(l, fileStream) }

// Listing returns the listing of a directory.
func (t *Tree) Listing() *io.SectionReader { return t.openStream(t.top, listingStream) }

// Attrs returns the attributes of a directory.
func (t *Tree) Attrs() *io.SectionReader { return t.openStream(t.top, attrsStream) }

func (t *Tree) openStream(top Link, s stream) *io.SectionReader {
	return io.NewSectionReader(streamReader{t, top, s}, 0, s.sizeBelow(top))
}

type streamReader struct {
	tree   *Tree
	top    Link
	stream stream
}

// ReadAt is only asked for bytes that the stream has.
func (r streamReader) ReadAt(p []byte, offset int64) (n int, _ error) {
	for n < len(p) {
		at := offset + int64(n)
		l, err := r.tree.descend(r.top, func(children []Link) Link {
			for ; at >= r.stream.sizeBelow(children[0]); children = children[1:] {
				at -= r.stream.sizeBelow(children[0])
			}
			return children[0]
		})
		if err != nil {
			return n, err
		}

		data, err := r.tree.readStream(l, r.stream)
		if err != nil {
			return n, err
		}
		n += copy(p[n:], data[at:])
	}
	return n, nil
}

// FindParts yields the parts of a file that begin in a range of its bytes, in order. It reads only the nodes above them, and stops at
// one that it can't read.
func (t *Tree) FindParts(file Link, from, to int64) iter.Seq[Link] {
	return func(yield func(Link) bool) { t.yieldParts(file, from, to, yield) }
}

func (t *Tree) yieldParts(l Link, from, to int64, yield func(Link) bool) (goesOn bool) {
	switch {
	case to <= 0 || from >= l.Size:
		return true
	case l.Level == 0:
		return from > 0 || yield(l)
	}

	children, err := t.readNode(l)
	for _, child := range children {
		if !t.yieldParts(child, from, to, yield) {
			return false
		}
		from -= child.Size
		to -= child.Size
	}
	return err == nil
}

// readStream returns the bytes of a stream that a part of level 0 has.
func (t *Tree) readStream(l Link, s stream) ([]byte, error) {
	plain, err := t.readPart(l)
	switch size := int64(len(plain)); {
	case err != nil:
		return nil, err
	case l.Size+l.AttrsSize > size, s == fileStream && l.Size != size, s != fileStream && size > nodeMax:
		return nil, errBadTable
	case s == attrsStream:
		return plain[l.Size:][:l.AttrsSize], nil
	}
	return plain[:l.Size], nil
}

func (t *Tree) readPart(l Link) ([]byte, error) {
	if plain, ok := t.recent.Get(l.ID); ok {
		return plain, nil
	}

	sealed := make([]byte, l.Length)
	if err := t.read(l.Pack, int64(l.Offset), sealed); err != nil {
		return nil, err
	}
	plain, err := openSealed(sealed, l)
	if err == nil {
		t.recent.Add(l.ID, plain)
	}
	return plain, err
}

func (t *Tree) readNode(l Link) ([]Link, error) {
	plain, err := t.readPart(l)
	if err != nil {
		return nil, err
	}
	return decodeNode(plain, l)
}

// descend follows the chosen links down to level 0.
func (t *Tree) descend(l Link, choose func(children []Link) Link) (Link, error) {
	for l.Level > 0 {
		children, err := t.readNode(l)
		if err != nil {
			return Link{}, err
		}
		l = choose(children)
	}
	return l, nil
}

// walk visits l and the links in the nodes below it, in order. It does not look into leaves.
func (t *Tree) walk(l Link, visit func(Link) error) error {
	if err := visit(l); err != nil || l.Level == 0 {
		return err
	}

	children, err := t.readNode(l)
	for _, child := range children {
		if err == nil {
			err = t.walk(child, visit)
		}
	}
	return err
}

func (t *Tree) readLeaf(l Link) (entries []Entry, attrs []byte, _ error) {
	plain, err := t.readPart(l)
	if err != nil {
		return nil, nil, err
	}
	return decodeLeaf(plain, l)
}

func decodeLeaf(plain []byte, l Link) (entries []Entry, attrs []byte, _ error) {
	if l.Size+l.AttrsSize > int64(len(plain)) || len(plain) > nodeMax {
		return nil, nil, errBadTable
	}
	links, err := decodeLinks(plain[l.Size+l.AttrsSize:])
	if err != nil {
		return nil, nil, err
	}

	for line := range bytes.Lines(plain[:l.Size]) {
		var e Entry
		e.Entry, err = names.ParseEntry(line)
		if err != nil {
			return nil, nil, err
		}
		if !l.covers(e.Path) || (len(entries) > 0 && e.Path <= entries[len(entries)-1].Path) {
			return nil, nil, errBadTable
		}

		if e.Kind == names.KindFile {
			if len(links) == 0 || !links[0].leadsTo(e.Entry) {
				return nil, nil, errBadTable
			}
			e.Link = links[0]
			links = links[1:]
		}
		entries = append(entries, e)
	}

	if len(links) > 0 {
		return nil, nil, errBadTable
	}
	return entries, plain[l.Size:][:l.AttrsSize], nil
}

func (l Link) leadsTo(file names.Entry) bool {
	return l.Size == file.Size && l.First == "" && (l.Level > 0 || l.ID == file.ID)
}

var errStopped = errors.New("the loop has ended")

// Entries yields the listing of a directory. It stops after an error. It does not check the listing against the ID in the head.
func (t *Tree) Entries() iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		left := t.head.Size
		err := t.walk(t.top, func(l Link) error {
			if l.Level > 0 {
				return nil
			}
			entries, _, err := t.readLeaf(l)
			for _, e := range entries {
				left -= e.Size
				if left < 0 {
					return errBadTable
				}
				if !yield(e, nil) {
					return errStopped
				}
			}
			return err
		})
		if err == nil && left > 0 {
			err = errBadTable
		}
		if err != nil && err != errStopped {
			yield(Entry{}, err)
		}
	}
}

// FindFile reads only the leaf with the path p. The attributes are those that the file must get if it is saved alone, or zero.
func (t *Tree) FindFile(p names.Path) (_ Entry, _ disk.Attrs, found bool, _ error) {
	leaf, err := t.descend(t.top, func(children []Link) Link {
		for len(children) > 1 && children[1].First <= p {
			children = children[1:]
		}
		return children[0]
	})
	if err != nil {
		return Entry{}, disk.Attrs{}, false, err
	}

	entries, lines, err := t.readLeaf(leaf)
	i := slices.IndexFunc(entries, func(e Entry) bool { return e.Path == p && e.Kind == names.KindFile })
	if i < 0 {
		return Entry{}, disk.Attrs{}, false, err
	}

	for a, err := range disk.ReadAttrs(bytes.NewReader(lines)) {
		if entries[i].Link.IsEnclosed {
			a.Mode &= 0o700
		}
		if err != nil || a.Path == p {
			return entries[i], a, err == nil, err
		}
	}
	return entries[i], disk.Attrs{}, true, nil
}
