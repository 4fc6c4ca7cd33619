//go:build (!amd64 && !arm64) || purego

package wide

// Supported returns the kernels that this processor and operating system can run.
func Supported() []Kernel { return []Kernel{Portable} }

func (k Kernel) hashChunks([][8]uint32, *byte, uint64, uint64, uint64, uint64) {
	panic("wide: unsupported kernel")
}

func (k Kernel) hashParents(cvs, children [][8]uint32) { panic("wide: unsupported kernel") }
