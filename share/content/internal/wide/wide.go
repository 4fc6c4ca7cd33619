// Package wide computes the BLAKE3 chaining values of several chunks or parents in little
// more time than a single one, with the vector instructions of the processor. The caller
// builds the tree.
//
// Begin with gen.go, which describes and generates the assembly.
package wide

import "lukechampine.com/blake3/guts"

//go:generate go run -modfile=../../../../.tools.mod gen.go gen_avx512.go gen_avx2.go gen_neon.go -out wide_amd64.s -stubs stubs_amd64.go -pkg wide

// A Kernel is an implementation for one set of instructions. Supported returns those that
// this processor has. The methods of others panic. A faster kernel has a greater value.
type Kernel int

const (
	Portable Kernel = iota // one chunk or parent at a time, without vector instructions
	NEON                   // four at a time, on all ARM64 processors
	AVX2                   // eight at a time
	AVX512                 // sixteen at a time
)

// MaxLanes is how many chunks or parents the widest kernel computes at a time.
const MaxLanes = 16

const (
	chunkSize = 1024
	blockSize = 64
)

// laneCount returns how many chunks or parents k computes at a time.
func (k Kernel) laneCount() int { return [...]int{1, 4, 8, 16}[k] }

func (k Kernel) String() string { return [...]string{"portable", "NEON", "AVX2", "AVX512"}[k] }

// Chunks computes the chaining values of the chunks in data and returns their number.
// counter is the number of the first chunk in the content. data must not be empty, and its
// last chunk may be short. cvs needs room for at least MaxLanes-1 more values, which are
// overwritten.
func (k Kernel) Chunks(cvs [][8]uint32, data []byte, counter uint64) int {
	if k == Portable {
		return chunksPortable(cvs, data, counter)
	}
	count := 0
	lanes := k.laneCount()
	for ; len(data) >= lanes*chunkSize; data = data[lanes*chunkSize:] {
		k.hashChunks(cvs[count:], &data[0], counter+uint64(count), 0, 0, 0)
		count += lanes
	}
	if len(data) == 0 {
		return count
	}
	var padded [MaxLanes * chunkSize]byte
	copy(padded[:], data)
	last := len(data) - 1
	k.hashChunks(cvs[count:], &padded[0], counter+uint64(count),
		1<<(last/chunkSize), uint64(last%chunkSize/blockSize), uint64(last%blockSize+1))
	return count + last/chunkSize + 1
}

// Parents replaces the first count chaining values by those of their parents and returns
// the number of parents. An odd last value has no sibling yet and is copied unchanged.
// cvs needs room for at least 2*MaxLanes more values after count, which are overwritten.
func (k Kernel) Parents(cvs [][8]uint32, count int) int {
	odd := cvs[count-1]
	for i := 0; i+1 < count; i += 2 * k.laneCount() {
		if k == Portable {
			cvs[i/2] = guts.ChainingValue(guts.ParentNode(cvs[i], cvs[i+1], &guts.IV, 0))
		} else {
			k.hashParents(cvs[i/2:], cvs[i:])
		}
	}
	if count%2 != 0 {
		cvs[count/2] = odd
	}
	return (count + 1) / 2
}

func chunksPortable(cvs [][8]uint32, data []byte, counter uint64) (count int) {
	for ; len(data) > 0; count++ {
		n := min(len(data), chunkSize)
		cvs[count] = guts.ChainingValue(guts.CompressSlice(data[:n], &guts.IV, counter+uint64(count), 0))
		data = data[n:]
	}
	return count
}
