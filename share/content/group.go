package content

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/bits"
	"slices"

	"github.com/p2pshare/p2pshare/share/content/internal/wide"
	"lukechampine.com/blake3/guts"
)

const (
	// ChunkSize is the length in bytes of a BLAKE3 leaf.
	ChunkSize = guts.ChunkSize

	// GroupSize is the length in bytes of a chunk group, the unit of verification and of resuming. It is part
	// of every protocol and of the outboards on disk. Twice the size would halve the outboard, which is 128
	// KiB per GiB of content, but double the data to fetch again after a bad byte. Hashing speed hardly
	// depends on the group size.
	GroupSize = 256 << 10

	// SegmentGroups is the number of groups in a segment. A segment is a subtree of 1 GiB, and the unit in
	// which the outboard of large content is fetched. It must be a power of two, so that a segment is a node
	// of the tree.
	SegmentGroups = 4096

	// SizeMax is the maximum length of content in bytes, 1 PiB. That is 2^32 groups in 2^20 segments.
	SizeMax = 1 << 50
)

const chunksPerGroup = GroupSize / ChunkSize

// kernel is the fastest implementation for this processor. Tests change it to test the others.
var kernel = slices.Max(wide.Supported())

// ErrInvalidSize reports a size below 0 or above SizeMax. Retrying does not help.
var ErrInvalidSize = errors.New("not a content size")

// CheckSize returns an error that wraps ErrInvalidSize unless 0 <= size <= SizeMax. Call it for every size
// from outside, before computing anything from the size.
func CheckSize(size int64) error {
	if size < 0 || size > SizeMax {
		return fmt.Errorf("%d bytes is %w: want 0 to %d", size, ErrInvalidSize, int64(SizeMax))
	}
	return nil
}

// GroupCount returns the number of chunk groups in content of the given size. It is at least 1, because empty
// content is one empty group.
func GroupCount(size int64) int64 {
	if size <= 0 {
		return 1
	}
	return (size-1)/GroupSize + 1
}

// GroupLen returns the length of a chunk group in bytes; 0 if index is outside the content.
func GroupLen(size, index int64) int {
	if index < 0 || index >= GroupCount(size) {
		return 0
	}
	return int(max(0, min(GroupSize, size-index*GroupSize)))
}

// SegmentCount returns the number of segments in content of the given size, at least 1.
func SegmentCount(size int64) int64 {
	return (GroupCount(size)-1)/SegmentGroups + 1
}

// TwoLevel reports whether the outboard of content of the given size is downloaded in two levels: first one
// chaining value for each segment, then those of the groups in each segment. This is the case above 64 GiB.
// Smaller outboards have at most 8 MiB, and a single request is simpler.
func TwoLevel(size int64) bool { return size > 64<<30 }

// A Span is a range of Count chunk groups that begins with group First. If a Span comes from outside, call
// Span.In before its other methods.
type Span struct{ First, Count int64 }

// SegmentSpan returns the groups of the segment with the number seg in content of the given size. It requires
// 0 <= seg < SegmentCount(size).
func SegmentSpan(size, seg int64) Span {
	first := seg * SegmentGroups
	return Span{First: first, Count: min(SegmentGroups, GroupCount(size)-first)}
}

// End returns the index after the span's last group.
func (s Span) End() int64 { return s.First + s.Count }

// Offset returns the position of the span in the content, in bytes.
func (s Span) Offset() int64 { return s.First * GroupSize }

// Bytes returns the span's length in bytes. The span must lie inside content of the given size; see In.
func (s Span) Bytes(size int64) int64 {
	return min(s.End()*GroupSize, size) - s.Offset()
}

// In reports whether the span has at least one group and lies inside content of the given size. It is safe to
// call with any values.
func (s Span) In(size int64) bool {
	count := GroupCount(size)
	return s.First >= 0 && s.First < count && s.Count > 0 && s.Count <= count-s.First
}

// A CV is the chaining value of a subtree below the root, for example a chunk group or a segment.
type CV [32]byte

// GroupCV returns the chaining value of the chunk group with this index. The content must have more than one
// group. data has 1 to GroupSize bytes and is not retained. GroupCV panics for other lengths. It allocates
// nothing and starts no goroutine.
func GroupCV(data []byte, index int64) CV {
	if len(data) == 0 || len(data) > GroupSize || index < 0 {
		panic(fmt.Sprintf("content: GroupCV of %d bytes at index %d", len(data), index))
	}
	return CV(wordsToBytes(guts.ChainingValue(hashGroupToNode(data, uint64(index)*chunksPerGroup))))
}

// Root returns the ID of content of any length. It does not retain data.
func Root(data []byte) ID {
	if len(data) <= GroupSize {
		return finalizeRootID(hashGroupToNode(data, 0))
	}

	var groups tree
	for group := range slices.Chunk(data, GroupSize) {
		groups.push(guts.ChainingValue(hashGroupToNode(group, groups.count*chunksPerGroup)))
	}
	return finalizeRootID(groups.topNode())
}

// hashGroupToNode returns the top node of data, which is at most one group. chunk is the number of its first chunk
// in the content. The caller finalizes the node, because only the caller knows whether it is the root.
func hashGroupToNode(data []byte, chunk uint64) guts.Node {
	if len(data) <= ChunkSize {
		return guts.CompressSlice(data, &guts.IV, chunk, 0)
	}
	var cvs [chunksPerGroup + 2*wide.MaxLanes][8]uint32
	count := kernel.Chunks(cvs[:], data, chunk)
	// Compute all parents of a level at once. An odd node at the end of a level moves up and becomes a right
	// child there, as BLAKE3 specifies.
	for count > 2 {
		count = kernel.Parents(cvs[:], count)
	}
	return guts.ParentNode(cvs[0], cvs[1], &guts.IV, 0)
}

// finalizeRootID finalizes the top node of the whole content.
func finalizeRootID(top guts.Node) ID {
	top.Flags |= guts.FlagRoot
	return ID(wordsToBytes(guts.ChainingValue(top)))
}

// tree merges the chaining values of neighboring subtrees. All subtrees are complete and equally large,
// except the last one. The zero value has no subtree.
//
// The stack has the chaining values of the merged subtrees, the largest first. Like the carry of a binary
// counter, push merges two subtrees of the same size. It does so only when the next subtree arrives: if none
// arrives, the parent of the two may be the topmost node, and topNode must return the node itself, not its
// chaining value.
//
// Invariant after push: the stack's depth is bits.OnesCount64(count-1) + 1.
//
// Source: BLAKE3, §5.1.2.
type tree struct {
	stack [33][8]uint32 // enough for the 2^32 groups of the largest content
	depth int
	count uint64
}

func (t *tree) push(cv [8]uint32) {
	for t.depth > bits.OnesCount64(t.count) {
		parent := guts.ParentNode(t.stack[t.depth-2], t.stack[t.depth-1], &guts.IV, 0)
		t.depth--
		t.stack[t.depth-1] = guts.ChainingValue(parent)
	}
	t.stack[t.depth] = cv
	t.depth++
	t.count++
}

// topNode returns the topmost parent. At least two subtrees must have been pushed.
func (t *tree) topNode() guts.Node {
	i := t.depth - 2
	node := guts.ParentNode(t.stack[i], t.stack[i+1], &guts.IV, 0)
	for i--; i >= 0; i-- {
		node = guts.ParentNode(t.stack[i], guts.ChainingValue(node), &guts.IV, 0)
	}
	return node
}

// chainingValue returns the common chaining value of all subtrees. There must be at least one.
func (t *tree) chainingValue() CV {
	if t.depth == 1 {
		return CV(wordsToBytes(t.stack[0]))
	}
	return CV(wordsToBytes(guts.ChainingValue(t.topNode())))
}

func wordsToBytes(words [8]uint32) (b [32]byte) {
	for i, w := range words {
		binary.LittleEndian.PutUint32(b[4*i:], w)
	}
	return b
}

func bytesToWords(b [32]byte) (words [8]uint32) {
	for i := range words {
		words[i] = binary.LittleEndian.Uint32(b[4*i:])
	}
	return words
}
