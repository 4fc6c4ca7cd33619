package disk

import (
	"os"

	"golang.org/x/sys/unix"
)

// DropFromCache makes all further reads and writes of f bypass the system's cache.
func DropFromCache(f *os.File) {
	if c, err := f.SyscallConn(); err == nil {
		c.Control(func(fd uintptr) { unix.FcntlInt(fd, unix.F_NOCACHE, 1) })
	}
}
