package disk

import (
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// MarkForeign marks a file as downloaded, as browsers do. Gatekeeper then checks a program before it starts. MarkForeign
// ignores errors, because some network disks can't store the mark.
func MarkForeign(f *os.File) {
	mark := fmt.Appendf(nil, "0081;%08x;p2pshare;", time.Now().Unix()) // flags as of browsers; time; program; no ID of an event
	if raw, err := f.SyscallConn(); err == nil {
		raw.Control(func(fd uintptr) { unix.Fsetxattr(int(fd), "com.apple.quarantine", mark, 0) })
	}
}
