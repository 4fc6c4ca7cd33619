package disk

import (
	"errors"
	"os"

	"golang.org/x/sys/windows"
)

// HasWriter reports whether a program has f open for writing. Windows then refuses to open the file for somebody who allows
// no writers. If it does not refuse, HasWriter closes the file immediately.
func HasWriter(f *os.File) bool {
	h, err := reopen(f, windows.GENERIC_READ, windows.FILE_SHARE_READ|windows.FILE_SHARE_DELETE)
	if err == nil {
		windows.CloseHandle(h)
	}
	return errors.Is(err, windows.ERROR_SHARING_VIOLATION)
}
