package content

import (
	"errors"
	"fmt"
)

// ErrCorrupt reports bytes or chaining values that do not belong to the content. If they came from a peer,
// discard them and ask another peer. If they came from this machine's own file or outboard, the disk or the
// file has changed.
var ErrCorrupt = errors.New("does not match the content ID")

// Verify returns ErrCorrupt if o.ID() is not id.
//
// Verify does not prove that the size of o is correct, because the chaining values may be from a higher or
// lower level of the tree (see the package comment). To prove the size, call VerifyGroup for the last group.
func (o *Outboard) Verify(id ID) error {
	if o.ID() != id {
		return fmt.Errorf("outboard of %d groups: %w", o.Groups(), ErrCorrupt)
	}
	return nil
}

// VerifyGroup checks that data is the content's chunk group at index: its length must be right, and its
// chaining value must be the one in the outboard. Verify the outboard first, with Verify or with
// VerifySegments and VerifySegment, because VerifyGroup trusts it. VerifyGroup returns ErrCorrupt if data
// does not match. It panics if index is outside the outboard.
//
// If the outboard is verified and VerifyGroup accepts the last group, Groups()-1, then Size is proven. Before
// that, do not extend a file to Size, and do not blame a peer for a group that does not match an outboard
// from another peer. It is best to download the last group first, from the peer that sent the outboard.
func (o *Outboard) VerifyGroup(index int64, data []byte) error {
	want := o.CV(index)
	if n := GroupLen(o.size, index); len(data) != n {
		return fmt.Errorf("group %d of %d bytes, want %d: %w", index, len(data), n, ErrCorrupt)
	}
	if o.groupCV(index, data) != want {
		return fmt.Errorf("group %d: %w", index, ErrCorrupt)
	}
	return nil
}

// VerifyData checks content that has only one chunk group against its ID. This also proves the size. It
// returns ErrCorrupt if data does not match or is longer than a group.
func VerifyData(id ID, data []byte) error {
	if len(data) > GroupSize {
		return fmt.Errorf("content of %d bytes, want at most %d: %w", len(data), GroupSize, ErrCorrupt)
	}
	if Root(data) != id {
		return fmt.Errorf("content of %d bytes: %w", len(data), ErrCorrupt)
	}
	return nil
}

// ErrOneSegment reports that content has a single segment, so its outboard is not split into segments.
// Download the whole outboard and use Outboard.Verify.
var ErrOneSegment = errors.New("content of one segment has no list of segments")

// VerifySegments checks the chaining values of all segments against the content ID. Like Outboard.Verify, it
// does not prove the size. The last group of the last segment proves the size.
//
// Errors: ErrCorrupt, also for a wrong number of segments; ErrInvalidSize; ErrOneSegment if the content has
// only one segment.
func VerifySegments(id ID, size int64, segs []CV) error {
	count, err := segmentCount(size)
	if err != nil {
		return err
	}
	if int64(len(segs)) != count {
		return fmt.Errorf("list of %d segments, want %d for a content of %d: %w", len(segs), count, size, ErrCorrupt)
	}
	t := buildTreeFromCVs(segs)
	if finalizeRootID(t.topNode()) != id {
		return fmt.Errorf("list of %d segments: %w", len(segs), ErrCorrupt)
	}
	return nil
}

// VerifySegment checks the chaining values of all groups in one segment. The parameter seg is the segment's
// number, and want is its chaining value from a list that VerifySegments accepted. If the last segment has
// only one group, want is also the chaining value of this group.
//
// Errors: ErrCorrupt, also for a wrong number of groups; ErrInvalidSize; ErrOneSegment if the content has
// only one segment. It panics if seg is outside the content.
func VerifySegment(size, seg int64, want CV, groups []CV) error {
	count, err := segmentCount(size)
	if err != nil {
		return err
	}
	if seg < 0 || seg >= count {
		panic(fmt.Sprintf("content: segment %d of %d", seg, count))
	}
	if n := SegmentSpan(size, seg).Count; int64(len(groups)) != n {
		return fmt.Errorf("segment %d of %d groups, want %d: %w", seg, len(groups), n, ErrCorrupt)
	}
	t := buildTreeFromCVs(groups)
	if t.chainingValue() != want {
		return fmt.Errorf("segment %d: %w", seg, ErrCorrupt)
	}
	return nil
}

func segmentCount(size int64) (int64, error) {
	if err := CheckSize(size); err != nil {
		return 0, err
	}
	count := SegmentCount(size)
	if count == 1 {
		return 0, ErrOneSegment
	}
	return count, nil
}

func buildTreeFromCVs(cvs []CV) (t tree) {
	for i := range cvs {
		t.push(bytesToWords(cvs[i]))
	}
	return t
}
