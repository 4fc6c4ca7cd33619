package recipe

import (
	"context"
	"io"
	"math"
	"slices"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
)

// plan says for each chunk of a wanted group whether and where the old file has it.
type plan struct {
	group   int64
	parts   []part
	missing int // number of bytes that were not found
}

type part struct {
	chunk
	at    int64 // offset in the new file
	shift int64 // offset in the old file minus at; only valid if found is true
	found bool
}

func newPlan(group int64, chunks []chunk) *plan {
	p := &plan{group: group, parts: make([]part, len(chunks))}
	for i, c := range chunks {
		p.parts[i] = part{chunk: c, at: group*content.GroupSize + int64(p.missing)}
		p.missing += c.length()
	}
	return p
}

// outerShifts returns the shifts of the first and of the last chunk that was found.
func (p *plan) outerShifts() (first, last int64, found bool) {
	for _, part := range p.parts {
		if part.found && !found {
			first, found = part.shift, true
		}
		if part.found {
			last = part.shift
		}
	}
	return first, last, found
}

// missingRanges returns the bytes that must be downloaded. A recipe has at most 128 chunks, so there are at most
// wire.RangesMax ranges.
func (p *plan) missingRanges() (ranges []wire.Range) {
	for _, part := range p.parts {
		offset := int(part.at % content.GroupSize)
		switch n := len(ranges); {
		case part.found:
		case n > 0 && ranges[n-1].End() == offset:
			ranges[n-1].Length += part.length()
		default:
			ranges = append(ranges, wire.Range{Offset: offset, Length: part.length()})
		}
	}
	return ranges
}

// oldFile finds chunks in the old version. The file may change or fail at any time, which only means that less is found.
type oldFile struct {
	*io.SectionReader
	buf    []byte            // has the size of a chunk group
	recent map[int64][]chunk // chunks of some groups of the old file; at most recentMax entries
	index  chunkIndex        // nil before indexAll
}

const recentMax = 16

func (o *oldFile) groups() int64 { return content.GroupCount(o.Size()) }

// readFull fills b with the bytes at an offset, and reports whether the file has them.
func (o *oldFile) readFull(b []byte, at int64) bool {
	n, _ := o.ReadAt(b, at) // every error causes a short read
	return n == len(b)
}

// readPart reads the chunk of p at a shift into b, and reports whether it has the hash of the recipe.
func (o *oldFile) readPart(p part, shift int64, b []byte) bool {
	b = b[:p.length()]
	return o.readFull(b, p.at+shift) && identifyChunk(b) == p.chunk
}

// matchPart looks for the chunk with the number i at a shift. After a match, it tries the same shift for the chunks on both
// sides. This finds the chunks at the borders of a group, which are cut differently in the old file.
func (o *oldFile) matchPart(p *plan, i int, shift int64) {
	match := func(i int) bool {
		if i < 0 || i == len(p.parts) || p.parts[i].found || !o.readPart(p.parts[i], shift, o.buf) {
			return false
		}
		p.parts[i].shift = shift
		p.parts[i].found = true
		p.missing -= p.parts[i].length()
		return true
	}
	if !match(i) {
		return
	}
	for before := i - 1; match(before); before-- {
	}
	for after := i + 1; match(after); after++ {
	}
}

// matchAtShift looks for all missing chunks at one shift.
func (o *oldFile) matchAtShift(p *plan, shift int64) {
	for i := range p.parts {
		o.matchPart(p, i, shift)
	}
}

// groupsNear returns the groups of the old file in which the data of p probably is, if it has moved by about one of these
// shifts.
func (o *oldFile) groupsNear(p *plan, shifts []int64) (groups []int64) {
	for _, shift := range shifts {
		middle := min(max(0, p.group*content.GroupSize+shift+content.GroupSize/2)/content.GroupSize, o.groups()-1)
		for g := max(0, middle-1); g <= min(middle+1, o.groups()-1); g++ {
			if !slices.Contains(groups, g) {
				groups = append(groups, g)
			}
		}
	}
	return groups
}

// matchInGroup looks for the missing chunks in one group of the old file.
func (o *oldFile) matchInGroup(p *plan, group int64) {
	chunks, known := o.recent[group]
	if !known {
		if len(o.recent) == recentMax {
			clear(o.recent)
		}
		chunks = o.cutGroup(group)
		o.recent[group] = chunks
	}
	at := group * content.GroupSize
	for _, c := range chunks {
		for i := range p.parts {
			if p.parts[i].chunk == c {
				o.matchPart(p, i, at-p.parts[i].at)
			}
		}
		at += int64(c.length())
	}
}

func (o *oldFile) cutGroup(group int64) []chunk {
	data := o.buf[:content.GroupLen(o.Size(), group)]
	if !o.readFull(data, group*content.GroupSize) {
		return nil
	}
	return cutIntoChunks(data)
}

// matchInIndex looks for the missing chunks in the whole old file, if indexAll was called.
func (o *oldFile) matchInIndex(p *plan) {
	for i, part := range p.parts {
		if at, ok := o.index.find(part.chunk); ok {
			o.matchPart(p, i, at-part.at)
		}
	}
}

// indexAll reads the whole old file, unless ctx ends. It calls read() with the length of each group.
func (o *oldFile) indexAll(ctx context.Context, read func(bytes int64)) {
	o.index = make(chunkIndex, min(o.Size()/chunkMin+1, indexSlotsMax))
	for g := int64(0); g < o.groups() && ctx.Err() == nil; g++ {
		at := g * content.GroupSize
		for _, c := range o.cutGroup(g) {
			o.index.add(c, at)
			at += int64(c.length())
		}
		read(int64(content.GroupLen(o.Size(), g)))
	}
}

// chunkIndex is a hash table of fixed size with the offsets of chunks. Of the chunks that compete for a slot, it keeps the
// one with the lowest hash, so that it is an even sample of a large file. A sample is enough, because one match leads to its
// neighbors.
type chunkIndex []struct {
	chunk chunk // zero: the slot is free
	at    int64
}

// indexSlotsMax limits an index to 4 MiB. This leaves one chunk for each group of a file of 64 GiB.
const indexSlotsMax = 1 << 18

func (x chunkIndex) add(c chunk, at int64) {
	const lengthBits = 64 - hashBits
	if slot := &x[uint64(c)%uint64(len(x))]; slot.chunk == 0 || c<<lengthBits < slot.chunk<<lengthBits {
		slot.chunk = c
		slot.at = at
	}
}

func (x chunkIndex) find(c chunk) (at int64, ok bool) {
	if len(x) == 0 {
		return 0, false
	}
	slot := x[uint64(c)%uint64(len(x))]
	return slot.at, slot.chunk == c
}

// isWorthAssembling reports whether the missing ranges of p take clearly fewer bytes than the whole group, which may be sent
// compressed. The chunks that were found show how well the group compresses.
func (o *oldFile) isWorthAssembling(p *plan, groupLen int) bool {
	if p.missing <= groupLen/8 {
		return true
	}
	sample := o.buf[:0]
	for _, part := range p.parts {
		if part.found && len(sample) < ChunkMax && o.readPart(part, part.shift, sample[len(sample):cap(sample)]) {
			sample = sample[:len(sample)+part.length()]
		}
	}
	return len(sample) > 0 && float64(p.missing) <= 0.9*estimateCompression(sample)*float64(groupLen)
}

// estimateCompression returns roughly to which fraction a compressor shrinks data. It is the square of the fraction that the
// frequencies of the bytes allow, which gives 1 for random data, and 0.3 for tables and source code.
func estimateCompression(data []byte) float64 {
	var counts [256]int
	for _, b := range data {
		counts[b]++
	}
	entropy := 0.0 // in bits per byte
	for _, n := range counts {
		if share := float64(n) / float64(len(data)); n > 0 {
			entropy -= share * math.Log2(share)
		}
	}
	return entropy * entropy / 64
}
