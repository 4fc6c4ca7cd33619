package content

import "fmt"

const cvSize = len(CV{})

// An Outboard is the list of the chaining values of all chunk groups, together with the content's size. For
// content of one group, the only entry is the content ID (see the package comment).
//
// Several goroutines may use an Outboard at the same time, provided that no entry is written while another
// goroutine reads or writes this entry.
type Outboard struct {
	size int64
	list []byte // cvSize bytes per group
}

// NewOutboard returns an outboard for content of the given size, with all entries zero. Fill them with Set or
// SetGroup. An outboard takes 32 bytes of memory per 256 KiB of content. NewOutboard panics if
// CheckSize(size) fails. Before passing a size from another peer, check it and limit the allocation.
func NewOutboard(size int64) *Outboard {
	if err := CheckSize(size); err != nil {
		panic("content: NewOutboard: " + err.Error())
	}
	return &Outboard{size: size, list: make([]byte, GroupCount(size)*int64(cvSize))}
}

// ParseOutboard returns the outboard encoded in b for content of the given size. It retains b. It verifies
// nothing: use Verify to check the chaining values, and then VerifyGroup on the last group to check the size.
//
// Errors: ErrInvalidSize; ErrCorrupt if b is not exactly 32 bytes per group.
func ParseOutboard(size int64, b []byte) (*Outboard, error) {
	if err := CheckSize(size); err != nil {
		return nil, err
	}
	if want := GroupCount(size) * int64(cvSize); int64(len(b)) != want {
		return nil, fmt.Errorf("outboard of %d bytes, want %d for a content of %d: %w", len(b), want, size, ErrCorrupt)
	}
	return &Outboard{size: size, list: b}, nil
}

// Size returns the content's length in bytes, as passed to NewOutboard or ParseOutboard.
func (o *Outboard) Size() int64 { return o.size }

// Groups returns the number of entries, GroupCount(Size()).
func (o *Outboard) Groups() int64 { return int64(len(o.list) / cvSize) }

// Bytes returns the encoding, 32 bytes per group. The slice is the outboard's own memory. Do not modify it,
// and do not read it while Set runs.
func (o *Outboard) Bytes() []byte { return o.list }

// SetGroup computes the entry at index from the group's bytes and stores it. It also works for content of one
// group. It panics unless data has exactly GroupLen(Size(), index) bytes. data is not retained.
func (o *Outboard) SetGroup(index int64, data []byte) {
	if len(data) != GroupLen(o.size, index) {
		panic(fmt.Sprintf("content: SetGroup(%d) with %d bytes in a content of %d", index, len(data), o.size))
	}
	o.Set(index, o.groupCV(index, data))
}

// groupCV returns the outboard's entry for the chunk group with this index and data.
func (o *Outboard) groupCV(index int64, data []byte) CV {
	if o.Groups() == 1 {
		return CV(Root(data))
	}
	return GroupCV(data, index)
}

// Set stores the entry at index. cv is the result of GroupCV for the group's bytes or, if the content has
// only one group, the result of Root. SetGroup handles both cases. Set panics if index is outside the
// outboard.
func (o *Outboard) Set(index int64, cv CV) {
	copy(o.groupEntryBytes(index), cv[:])
}

// CV returns the entry at index. It panics if index is outside the outboard.
func (o *Outboard) CV(index int64) CV { return CV(o.groupEntryBytes(index)) }

func (o *Outboard) groupEntryBytes(index int64) []byte {
	if index < 0 || index >= o.Groups() {
		panic(fmt.Sprintf("content: entry %d of an outboard of %d", index, o.Groups()))
	}
	return o.list[index*int64(cvSize):][:cvSize]
}

// ID returns the content ID, which it computes from the entries of all chunk groups. This takes one
// compression per group, about half a millisecond per GiB of content.
func (o *Outboard) ID() ID {
	if o.Groups() == 1 {
		return ID(o.CV(0))
	}
	var t tree
	for i := range o.Groups() {
		t.push(bytesToWords(o.CV(i)))
	}
	return finalizeRootID(t.topNode())
}

// Segments returns one chaining value for each segment, computed from those of the groups. This is the first
// level of an outboard that is downloaded in two levels, see TwoLevel. Segments returns nil for content of
// one segment.
func (o *Outboard) Segments() []CV {
	count := SegmentCount(o.size)
	if count == 1 {
		return nil
	}
	segs := make([]CV, count)
	for i := range segs {
		var t tree
		span := SegmentSpan(o.size, int64(i))
		for g := span.First; g < span.End(); g++ {
			t.push(bytesToWords(o.CV(g)))
		}
		segs[i] = t.chainingValue()
	}
	return segs
}

// EncodeCVs returns chaining values in the outboard's encoding, in a new slice. Both levels of a large
// outboard (TwoLevel) are sent in this encoding.
func EncodeCVs(cvs []CV) []byte {
	b := make([]byte, 0, len(cvs)*cvSize)
	for i := range cvs {
		b = append(b, cvs[i][:]...)
	}
	return b
}

// DecodeCVs is the inverse of EncodeCVs. It does not retain b. It returns ErrCorrupt if the length of b is
// not a multiple of 32 bytes.
func DecodeCVs(b []byte) ([]CV, error) {
	if len(b)%cvSize != 0 {
		return nil, fmt.Errorf("chaining values in %d bytes, want a multiple of %d: %w", len(b), cvSize, ErrCorrupt)
	}
	cvs := make([]CV, len(b)/cvSize)
	for i := range cvs {
		cvs[i] = CV(b[i*cvSize:][:cvSize])
	}
	return cvs, nil
}
