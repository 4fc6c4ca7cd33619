package packs

import (
	"cmp"
	"io"
	"slices"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/seal"
)

// Recipe makes a pack again from the user's files. It does not change, and does not depend on its ledger.
type Recipe struct {
	Pack     Pack
	Outboard *content.Outboard
	parts    []ingredient // sorted by their offsets
}

// ingredient is a part, and the place of its plain bytes.
type ingredient struct {
	Part
	local string // see File.LocalPath
	at    int64
}

// CanBeMade reports whether this device has to make the pack again, and the user's files have all of its parts.
func (p Pack) CanBeMade(u Usage) bool { return p.Making != nil && u.OnDisk == int64(p.Making.Used) }

// ListRecipes returns the recipes of the packs that can be made.
func (l *Ledger) ListRecipes() (list []*Recipe) {
	byPack := map[int32]*Recipe{}
	for i, usage := range l.MeasureUsage() {
		pack := l.Packs[i]
		if !pack.CanBeMade(usage) {
			continue
		}
		if outboard, err := content.ParseOutboard(pack.Size, pack.Making.Outboard); err == nil {
			byPack[int32(i)] = &Recipe{Pack: pack, Outboard: outboard}
		}
	}

	isListed := make([]bool, len(l.Parts))
	for _, f := range l.Files {
		var at int64
		for _, i := range f.Parts {
			part := l.Parts[i]
			if r := byPack[part.Pack]; r != nil && f.IsOnDisk && !isListed[i] {
				isListed[i] = true
				r.parts = append(r.parts, ingredient{part, f.LocalPath(), at})
			}
			at += int64(part.Size)
		}
	}

	for _, r := range byPack {
		slices.SortFunc(r.parts, func(a, b ingredient) int { return cmp.Compare(a.Offset, b.Offset) })
		list = append(list, r)
	}
	return list
}

// Maker makes the chunk groups of one pack. It is used by one goroutine.
type Maker struct {
	Recipe *Recipe
	// Open opens one of the user's files; see File.LocalPath.
	Open func(local string) (io.ReadSeekCloser, error)

	last       []byte // the part that was made last, because the next chunk group usually begins with its rest
	lastOffset uint32
}

// MakeGroup fills b, which has the length of this chunk group. It returns seal.ErrChanged if the result would not be the pack's.
func (m *Maker) MakeGroup(index int64, b []byte) error {
	start := int(index * content.GroupSize)
	for _, part := range m.Recipe.parts {
		offset := int(part.Offset) - start
		if offset >= len(b) || offset+int(part.Length) <= 0 {
			continue
		}
		sealed, err := m.makePart(part)
		if err != nil {
			return err
		}
		copy(b[max(offset, 0):], sealed[max(-offset, 0):])
	}

	making := m.Recipe.Pack.Making
	if padding := max(making.Used, start); padding < start+len(b) {
		fillPadding(b[padding-start:], making.Secret, padding)
	}

	if m.Recipe.Outboard.VerifyGroup(index, b) != nil {
		return seal.ErrChanged
	}
	return nil
}

func (m *Maker) makePart(part ingredient) ([]byte, error) {
	if m.last != nil && m.lastOffset == part.Offset {
		return m.last, nil
	}

	f, err := m.Open(part.local)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if err := skip(f, part.at); err != nil {
		return nil, err
	}
	plain, err := readPart(f, part.Part)
	if err != nil {
		return nil, err
	}

	sealed, key := appendSealed(nil, compress(newPlainBody(plain)), m.Recipe.Pack.Making.Secret)
	if key != part.Key { // an update of this program may compress differently
		return nil, seal.ErrChanged
	}
	m.last = sealed
	m.lastOffset = part.Offset
	return sealed, nil
}
