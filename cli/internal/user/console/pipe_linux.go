package console

import (
	"io"
	"syscall"

	"golang.org/x/sys/unix"
)

// pipeSize is the largest size of a pipe that Linux allows every user by default.
const pipeSize = 1 << 20

// enlargePipe enlarges w if it is a pipe. With the default of 64 KiB, each write of a stream would wait for the reader
// several times. enlargePipe ignores errors, because a small pipe is only slower.
func enlargePipe(w io.Writer) {
	file, ok := w.(syscall.Conn)
	if !ok {
		return
	}
	raw, err := file.SyscallConn()
	if err != nil {
		return
	}
	raw.Control(func(fd uintptr) {
		if size, err := unix.FcntlInt(fd, unix.F_GETPIPE_SZ, 0); err == nil && size < pipeSize {
			unix.FcntlInt(fd, unix.F_SETPIPE_SZ, pipeSize)
		}
	})
}
