package e2e

import (
	"os"
	"testing"

	"golang.org/x/sys/unix"
)

// touchMemory uses and frees memory. It asks for huge pages, because small ones would only help programs that
// write in small pieces.
func touchMemory(t testing.TB, bytes int64) {
	t.Helper()
	memory, err := unix.Mmap(-1, 0, int(bytes)+1, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANONYMOUS)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Munmap(memory)
	unix.Madvise(memory, unix.MADV_HUGEPAGE) // fails if the kernel has none
	for i := 0; i < len(memory); i += os.Getpagesize() {
		memory[i] = 1
	}
}
