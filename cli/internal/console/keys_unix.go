//go:build unix

package console

import (
	"errors"
	"os"
	"os/signal"
	"syscall"

	"golang.org/x/sys/unix"
)

// EnableSingleKeyInput makes a terminal pass on each key at once, without showing it. Ctrl-C still works. restore
// undoes this. It returns an error if the command runs in the background, where it must not use the terminal.
func EnableSingleKeyInput(in any) (restore func(), err error) {
	f, ok := in.(*os.File)
	if !ok {
		return nil, errors.ErrUnsupported
	}
	fd := int(f.Fd())
	if group, err := unix.IoctlGetInt(fd, unix.TIOCGPGRP); err != nil || group != unix.Getpgrp() {
		return nil, errors.Join(errors.ErrUnsupported, err)
	}
	before, err := unix.IoctlGetTermios(fd, getTermios)
	if err != nil {
		return nil, err
	}
	// Without this, the shell would stop the command if the user moves it to the background.
	signal.Ignore(syscall.SIGTTIN, syscall.SIGTTOU)
	single := *before
	single.Lflag &^= unix.ICANON | unix.ECHO
	single.Cc[unix.VMIN], single.Cc[unix.VTIME] = 1, 0
	return func() {
		if group, err := unix.IoctlGetInt(fd, unix.TIOCGPGRP); err == nil && group == unix.Getpgrp() {
			unix.IoctlSetTermios(fd, setTermios, before)
		}
	}, unix.IoctlSetTermios(fd, setTermios, &single)
}
