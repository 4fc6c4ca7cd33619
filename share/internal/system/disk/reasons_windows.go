package disk

import (
	"io/fs"

	"golang.org/x/sys/windows"
)

// reasons lists explanations for the user, each with the system errors that it explains.
var reasons = []struct {
	why  string
	errs []error
}{
	{LongName, []error{windows.ERROR_FILENAME_EXCED_RANGE, windows.ERROR_BUFFER_OVERFLOW}},
	{"this disk does not support its name", []error{windows.ERROR_INVALID_NAME}},
	{"it exceeds the maximum file size of this disk", []error{windows.ERROR_FILE_TOO_LARGE}},
	{"the existing file is in use", []error{windows.ERROR_SHARING_VIOLATION, windows.ERROR_LOCK_VIOLATION}},
	{"this disk is read-only", []error{windows.ERROR_WRITE_PROTECT}},
	{"permission denied", []error{fs.ErrPermission}},
	{"its disk reported a read or write error", []error{windows.ERROR_CRC, windows.ERROR_IO_DEVICE}},
	{"a file exists where a folder is needed", []error{windows.ERROR_DIRECTORY}},
}
