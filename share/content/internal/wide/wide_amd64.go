//go:build !purego

package wide

import "golang.org/x/sys/cpu"

// Supported returns the kernels that this processor and operating system can run, the
// fastest last. GODEBUG=cpu.avx512f=off and cpu.avx2=off switch kernels off.
func Supported() []Kernel {
	kernels := []Kernel{Portable}
	if cpu.X86.HasAVX2 {
		kernels = append(kernels, AVX2)
	}
	if cpu.X86.HasAVX512F {
		kernels = append(kernels, AVX512)
	}
	return kernels
}

func (k Kernel) hashChunks(cvs [][8]uint32, data *byte, counter, lastLane, lastBlock, lastLen uint64) {
	switch k {
	case AVX512:
		chunksAVX512((*[16][8]uint32)(cvs), data, counter, lastLane, lastBlock, lastLen)
	case AVX2:
		chunksAVX2((*[8][8]uint32)(cvs), data, counter, lastLane, lastBlock, lastLen)
	default:
		panic("wide: unsupported kernel")
	}
}

func (k Kernel) hashParents(cvs, children [][8]uint32) {
	switch k {
	case AVX512:
		parentsAVX512((*[16][8]uint32)(cvs), (*[32][8]uint32)(children))
	case AVX2:
		parentsAVX2((*[8][8]uint32)(cvs), (*[16][8]uint32)(children))
	default:
		panic("wide: unsupported kernel")
	}
}
