package wire

import (
	"encoding/binary"
	"fmt"

	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/p2pshare/p2pshare/share/content"
)

// RecipeProtocol transfers the recipes of chunk groups, and byte ranges of them. It has the frames and the error codes
// of DataProtocol. Each request is answered by one FrameLast or FrameError, in the order of the requests.
// cli/manual/protocols-recipes.md describes it.
const RecipeProtocol protocol.ID = "/p2pshare/recipe/1"

// The requests of RecipeProtocol.
const (
	FrameRecipe FrameType = 0x01
	FrameRanges FrameType = 0x02
)

const (
	RangesMax        = 64                                    // ranges per request
	RecipeRequestMax = recipeRequestLen + RangesMax*rangeLen // payload of the largest request

	recipeRequestLen = 32 + 8 + 8 // payload without the ranges
	rangeLen         = 4 + 4
)

// Range is a part of a chunk group. Offset counts from the beginning of the group.
type Range struct{ Offset, Length int }

// End returns the offset of the first byte after r.
func (r Range) End() int { return r.Offset + r.Length }

// RecipeRequest is a request of RecipeProtocol, without its tag.
type RecipeRequest struct {
	ID       content.ID
	Size     int64   // size of the content; the server refuses the request if the content has another size
	Group    int64   // index of the chunk group
	Ranges   []Range // ascending, and without overlaps; none: the request asks for the recipe
	PassedOn bool    // see DataRequest.PassedOn
}

// Append appends the complete frame for q with this tag.
func (q RecipeRequest) Append(b []byte, tag uint32) []byte {
	kind := FrameRecipe
	if len(q.Ranges) > 0 {
		kind = FrameRanges
	}
	if q.PassedOn {
		kind |= framePassedOn
	}
	b = AppendHeader(b, kind, tag, recipeRequestLen+len(q.Ranges)*rangeLen)
	b = append(b, q.ID[:]...)
	b = binary.BigEndian.AppendUint64(b, uint64(q.Size))
	b = binary.BigEndian.AppendUint64(b, uint64(q.Group))
	for _, r := range q.Ranges {
		b = binary.BigEndian.AppendUint32(b, uint32(r.Offset))
		b = binary.BigEndian.AppendUint32(b, uint32(r.Length))
	}
	return b
}

// DecodeRecipeRequest decodes and validates a request's payload. The group and the ranges of the result lie inside
// content of the size that the request gives. The server must check that size.
func DecodeRecipeRequest(kind FrameType, p []byte) (RecipeRequest, error) {
	q := RecipeRequest{PassedOn: kind&framePassedOn != 0}
	rest := len(p) - recipeRequestLen
	switch plain := kind &^ framePassedOn; {
	case plain == FrameRecipe && rest == 0:
	case plain == FrameRanges && rest > 0 && rest%rangeLen == 0 && len(p) <= RecipeRequestMax:
	default:
		return q, fmt.Errorf("%w: request %#x with a payload of %d bytes", ErrMalformed, byte(kind), len(p))
	}
	copy(q.ID[:], p)
	size, group := binary.BigEndian.Uint64(p[32:]), binary.BigEndian.Uint64(p[40:])
	if size == 0 || size > content.SizeMax || group >= uint64(content.GroupCount(int64(size))) {
		return q, fmt.Errorf("%w: chunk group %d of %d bytes", ErrMalformed, group, size)
	}
	q.Size = int64(size)
	q.Group = int64(group)
	end := int64(0)
	groupLen := int64(content.GroupLen(q.Size, q.Group))
	for p = p[recipeRequestLen:]; len(p) > 0; p = p[rangeLen:] {
		offset := int64(binary.BigEndian.Uint32(p))
		length := int64(binary.BigEndian.Uint32(p[4:]))
		if offset < end || length == 0 || offset+length > groupLen {
			return q, fmt.Errorf("%w: range of %d bytes from %d", ErrMalformed, length, offset)
		}
		q.Ranges = append(q.Ranges, Range{int(offset), int(length)})
		end = offset + length
	}
	return q, nil
}
