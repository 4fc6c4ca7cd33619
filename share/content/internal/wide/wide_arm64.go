//go:build !purego

package wide

// Supported returns the kernels that this processor and operating system can run, the
// fastest last.
func Supported() []Kernel { return []Kernel{Portable, NEON} }

// chunksNEON is chunksAVX512 for 4 chunks. It reads 4 KiB of data.
//
//go:noescape
func chunksNEON(cvs *[4][8]uint32, data *byte, counter, lastLane, lastBlock, lastLen uint64)

// parentsNEON is parentsAVX512 for 4 parents.
//
//go:noescape
func parentsNEON(cvs *[4][8]uint32, children *[8][8]uint32)

func (k Kernel) hashChunks(cvs [][8]uint32, data *byte, counter, lastLane, lastBlock, lastLen uint64) {
	if k != NEON {
		panic("wide: unsupported kernel")
	}
	chunksNEON((*[4][8]uint32)(cvs), data, counter, lastLane, lastBlock, lastLen)
}

func (k Kernel) hashParents(cvs, children [][8]uint32) {
	if k != NEON {
		panic("wide: unsupported kernel")
	}
	parentsNEON((*[4][8]uint32)(cvs), (*[8][8]uint32)(children))
}
