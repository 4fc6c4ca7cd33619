//go:build unix

package console

import (
	"os"
	"os/signal"
	"syscall"

	"golang.org/x/sys/unix"
)

// PrepareReading reports whether the command may read the terminal in while it works. A command in the background must not. If
// the user moves the command there later, reading fails, and the shell does not stop the command.
func PrepareReading(in any) (mayRead bool) {
	f, ok := in.(*os.File)
	if !ok {
		return false
	}
	group, err := unix.IoctlGetInt(int(f.Fd()), unix.TIOCGPGRP)
	if err != nil || group != unix.Getpgrp() {
		return false
	}
	signal.Ignore(syscall.SIGTTIN, syscall.SIGTTOU)
	return true
}
