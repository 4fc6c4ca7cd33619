package disk

import (
	"io"
	"os"
	"strconv"
	"unsafe"

	"golang.org/x/sys/unix"
)

// openDirect opens f again for direct writes, or returns nil.
func openDirect(f *os.File) directFile {
	if !takesDirectWrites(f) {
		return nil
	}

	direct, err := os.OpenFile("/proc/self/fd/"+strconv.Itoa(int(f.Fd())), os.O_WRONLY|unix.O_DIRECT, 0)
	if err != nil {
		return nil
	}
	return linuxDirectFile{direct}
}

// takesDirectWrites asks the disk, which answers since Linux 6.1. Opening proves nothing, because tmpfs, FUSE and others accept
// O_DIRECT and then write in another way. On a network disk, each direct write would wait for the server.
func takesDirectWrites(f *os.File) bool {
	if !isOnBlockDevice(f) || !supportsSyncfs(f) {
		return false
	}

	var st unix.Statx_t
	err := statx(int(f.Fd()), "", unix.AT_EMPTY_PATH, unix.STATX_DIOALIGN, &st)
	if err != nil || st.Mask&unix.STATX_DIOALIGN == 0 {
		return false
	}
	return st.Dio_offset_align != 0 && max(st.Dio_offset_align, st.Dio_mem_align) <= directAlign
}

type linuxDirectFile struct{ *os.File }

func (f linuxDirectFile) writeRun(run [][]byte, at int64) error {
	n, err := unix.Pwritev(int(f.Fd()), run, at)
	if err != nil {
		return err
	}

	for _, data := range run {
		n -= len(data)
	}
	if n != 0 {
		return io.ErrShortWrite
	}
	return nil
}

func (f linuxDirectFile) flush() error {
	if err := unix.Fdatasync(int(f.Fd())); err != nil {
		return os.NewSyscallError("sync", err)
	}
	return nil
}

const hugePage = 2 << 20

// allocateAligned returns memory outside the heap, or none. It asks for huge pages, with which the disk gets a chunk group in one
// piece instead of 64, and writes twice as fast.
func allocateAligned(size int) (memory []byte, release func()) {
	mapped, err := unix.Mmap(-1, 0, size+hugePage, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANONYMOUS)
	if err != nil {
		return nil, func() {}
	}

	padding := -uintptr(unsafe.Pointer(&mapped[0])) % hugePage
	memory = mapped[padding:][:size]
	unix.Madvise(memory, unix.MADV_HUGEPAGE)
	return memory, func() { unix.Munmap(mapped) }
}
