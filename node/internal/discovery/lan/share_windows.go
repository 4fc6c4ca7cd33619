package lan

import (
	"errors"
	"syscall"
)

// enablePortReuse allows several processes of a machine to use the group's port. Each receives a copy of all
// multicasts.
func enablePortReuse(_, _ string, c syscall.RawConn) error {
	var failed error
	err := c.Control(func(fd uintptr) {
		failed = syscall.SetsockoptInt(syscall.Handle(fd), syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1)
	})
	return errors.Join(err, failed)
}
