package disk

import (
	"bytes"
	"os"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/bitfield"
)

// A sparse disk image consists mostly of holes, which read as zeros and use no space. Zeros are therefore not
// written where the file already has a hole, and a resumed download does not fetch them again.

// sparseBlock is the smallest run of zeros that is not written. Smaller holes need many calls, and save
// little space.
const sparseBlock = 16 << 10

var zeros [content.GroupSize]byte

// WriteSparse writes data to f at an offset, but skips runs of zeros. So f must still have only zeros there.
func WriteSparse(f *os.File, data []byte, at int64) error {
	for from := 0; from < len(data); {
		for from < len(data) && isZeroBlock(data, from) {
			from += sparseBlock
		}
		end := from
		for end < len(data) && !isZeroBlock(data, end) {
			end += sparseBlock
		}
		end = min(end, len(data))
		if from < end {
			if _, err := f.WriteAt(data[from:end], at+int64(from)); err != nil {
				return err
			}
		}
		from = end
	}
	return nil
}

func isZeroBlock(data []byte, from int) bool {
	block := data[from:min(from+sparseBlock, len(data))]
	return block[0] == 0 && bytes.Equal(block, zeros[:len(block)])
}

// zeroSamples is how many chunk groups of a hole are verified before the whole hole is accepted. Verifying
// one chunk group takes 0.03 ms.
const zeroSamples = 64

// ZeroRuns marks holes in a partial file as written if samples show that the content has zeros there. The bitfield has a bit
// for each part of the file. A part has length bytes, and is usually a chunk group. The function verify checks one part.
// Verifying zeros is cheaper than downloading them again. The hole after the last written part is left unmarked, because
// nothing was downloaded there.
func ZeroRuns(written *bitfield.Bitfield, size, length int64, verify func(i int64, data []byte) bool) {
	right := func(i int64) bool { return verify(i, zeros[:min(length, size-i*length)]) }
	for start := written.NextClear(0); start < written.Len(); {
		end := written.NextSet(start)
		if end == written.Len() {
			return
		}
		thin := right(end - 1)
		for i := start; i < end && !thin; i += max(1, (end-start)/zeroSamples) {
			thin = right(i)
		}
		for i := start; i < end && thin; i++ {
			written.Set(i)
		}
		start = written.NextClear(end)
	}
}
