package recipe

import (
	"encoding/binary"
	"fmt"
	"sync"

	"github.com/cespare/xxhash/v2"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
)

// The constants of the chunker are part of the protocol. It is a gear hash as in FastCDC (Xia et al., USENIX ATC 2016),
// without normalization. Chunks have 4 KiB on average, so a recipe takes 0.2 % of its chunk group.
const (
	chunkMin = 2 << 10
	ChunkMax = 16 << 10
	window   = 64 // number of bytes that decide whether a chunk ends
	cutBits  = 11 // a chunk ends where so many leading bits of the gear hash are zero
	hashBits = 48
	entryLen = 8

	// lenMax is the length of the longest encoded recipe.
	lenMax = content.GroupSize / chunkMin * entryLen
)

// chunk identifies some bytes by their number, in the upper 16 bits, and the lower 48 bits of their XXH64. It is never zero.
type chunk uint64

func identifyChunk(data []byte) chunk {
	return chunk(uint64(len(data))<<hashBits | xxhash.Sum64(data)&(1<<hashBits-1))
}

func (c chunk) length() int { return int(c >> hashBits) }

// gearTable returns the number that the gear hash adds for each byte value.
var gearTable = sync.OnceValue(func() *[256]uint64 {
	var table [256]uint64
	for i := range table {
		table[i] = xxhash.Sum64([]byte{byte(i)})
	}
	return &table
})

// FindCut returns the length of the first chunk of data.
func FindCut(data []byte) int {
	if len(data) <= chunkMin {
		return len(data)
	}
	data = data[:min(len(data), ChunkMax)]
	gear := gearTable()
	hash := uint64(0)
	for _, b := range data[chunkMin-window : chunkMin-1] {
		hash = hash<<1 + gear[b]
	}
	for i, b := range data[chunkMin-1:] {
		hash = hash<<1 + gear[b]
		if hash < 1<<(64-cutBits) {
			return chunkMin + i
		}
	}
	return len(data)
}

func cutIntoChunks(data []byte) (chunks []chunk) {
	for len(data) > 0 {
		n := FindCut(data)
		chunks = append(chunks, identifyChunk(data[:n]))
		data = data[n:]
	}
	return chunks
}

// Encode returns the recipe of a chunk group as it is sent. It has at most 1 KiB.
func Encode(group []byte) []byte {
	chunks := cutIntoChunks(group)
	b := make([]byte, 0, len(chunks)*entryLen)
	for _, c := range chunks {
		b = binary.BigEndian.AppendUint64(b, uint64(c))
	}
	return b
}

// decode returns the chunks of a recipe. It fails with wire.ErrMalformed unless they add up to groupLen bytes.
func decode(b []byte, groupLen int) ([]chunk, error) {
	if len(b)%entryLen != 0 || len(b) > lenMax {
		return nil, fmt.Errorf("%w: recipe of %d bytes", wire.ErrMalformed, len(b))
	}
	chunks := make([]chunk, len(b)/entryLen)
	total := 0
	for i := range chunks {
		chunks[i] = chunk(binary.BigEndian.Uint64(b[i*entryLen:]))
		n := chunks[i].length()
		if n == 0 || n > ChunkMax || (n < chunkMin && i < len(chunks)-1) {
			return nil, fmt.Errorf("%w: recipe with a chunk of %d bytes", wire.ErrMalformed, n)
		}
		total += n
	}
	if total != groupLen {
		return nil, fmt.Errorf("%w: recipe for %d bytes, but the chunk group has %d", wire.ErrMalformed, total, groupLen)
	}
	return chunks, nil
}
