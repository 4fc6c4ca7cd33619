package packs

import (
	"encoding/binary"
	"fmt"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/seal"
)

// Link leads to a part, and says how much lies below it.
type Link struct {
	ID             content.ID
	Key            seal.Key
	Pack           Name
	Offset, Length uint32
	Level          uint8 // 0: the part is a leaf of the table, or a piece of a file

	IsInFirst  bool // the pack belongs to the first version of the pin
	IsEnclosed bool // only in a leaf: other users may not enter a directory above the file

	Size      int64 // of the file or of the listing
	AttrsSize int64
	First     names.Path

	// What the links after this one imply.
	isFollowed bool
	next       names.Path // the paths below this link sort before it
}

const (
	linkLen     = 100 // without the path
	levelMax    = 32
	nodeMax     = 128 << 10 // bytes of a node or leaf
	documentMax = 1 << 30   // bytes of the listing, and of the attributes

	markFirst    = 1
	markEnclosed = 2
)

var errBadTable = fmt.Errorf("%w: its table of files is invalid", seal.ErrDamaged)

// Append appends the form that DecodeLink reads.
func (l Link) Append(b []byte) []byte {
	var marks byte
	if l.IsInFirst {
		marks |= markFirst
	}
	if l.IsEnclosed {
		marks |= markEnclosed
	}

	b = append(b, l.Level, marks)
	b = append(b, l.ID[:]...)
	b = append(b, l.Key[:]...)
	b = append(b, l.Pack[:]...)
	b = binary.BigEndian.AppendUint32(b, l.Offset)
	b = binary.BigEndian.AppendUint32(b, l.Length)
	b = binary.BigEndian.AppendUint64(b, uint64(l.Size))
	b = binary.BigEndian.AppendUint64(b, uint64(l.AttrsSize))
	b = binary.BigEndian.AppendUint16(b, uint16(len(l.First)))
	return append(b, l.First...)
}

// DecodeLink reads the link with which b begins. Its error matches seal.ErrDamaged.
func DecodeLink(b []byte) (l Link, rest []byte, _ error) {
	if len(b) < linkLen {
		return Link{}, nil, errBadTable
	}
	l = Link{
		Level:      b[0],
		IsInFirst:  b[1]&markFirst != 0,
		IsEnclosed: b[1]&markEnclosed != 0,
		ID:         content.ID(b[2:34]),
		Key:        seal.Key(b[34:66]),
		Pack:       Name(b[66:74]),
		Offset:     binary.BigEndian.Uint32(b[74:]),
		Length:     binary.BigEndian.Uint32(b[78:]),
		Size:       int64(binary.BigEndian.Uint64(b[82:])),
		AttrsSize:  int64(binary.BigEndian.Uint64(b[90:])),
	}
	end := linkLen + int(binary.BigEndian.Uint16(b[98:]))

	isInPack := l.Length > tagLen && l.Length <= sealedMax && l.Offset <= PackSize-l.Length
	hasSizes := content.CheckSize(l.Size) == nil && l.AttrsSize >= 0 && l.AttrsSize <= documentMax
	if end > len(b) || l.Level > levelMax || !isInPack || !hasSizes {
		return Link{}, nil, errBadTable
	}
	l.First = names.Path(b[linkLen:end])
	return l, b[end:], nil
}

func decodeLinks(b []byte) (links []Link, err error) {
	links = make([]Link, 0, len(b)/linkLen)
	for len(b) > 0 {
		var l Link
		l, b, err = DecodeLink(b)
		if err != nil {
			return nil, err
		}
		links = append(links, l)
	}
	return links, nil
}

// decodeNode returns the links in the node that parent leads to.
func decodeNode(plain []byte, parent Link) ([]Link, error) {
	children, err := decodeLinks(plain)
	if err != nil || len(plain) > nodeMax || len(children) == 0 || children[0].First != parent.First {
		return nil, errBadTable
	}

	size, attrsSize := parent.Size, parent.AttrsSize
	for i := range children {
		c := &children[i]
		c.isFollowed = parent.isFollowed
		c.next = parent.next
		if i+1 < len(children) {
			c.isFollowed = true
			c.next = children[i+1].First
		}

		size -= c.Size
		attrsSize -= c.AttrsSize
		if c.Level+1 != parent.Level || !c.makesProgress() || size < 0 {
			return nil, errBadTable
		}
	}
	if size != 0 || attrsSize != 0 {
		return nil, errBadTable
	}
	return children, nil
}

// makesProgress keeps a small tree from taking for ever to read: a table can't repeat a part, and a file only one that is large.
func (l Link) makesProgress() bool {
	switch {
	case !l.isFollowed:
		return true
	case l.First == "":
		return l.next == "" && l.Size >= partMin
	}
	return l.First < l.next
}

// covers reports whether a path belongs below l.
func (l Link) covers(p names.Path) bool { return p >= l.First && (!l.isFollowed || p < l.next) }
