//go:build unix

package disk

import (
	"errors"
	"io/fs"

	"golang.org/x/sys/unix"
)

var reasons = []struct {
	why  string
	errs []error
}{
	{LongName, []error{unix.ENAMETOOLONG}},
	{"this disk does not support its name", []error{unix.EINVAL, unix.EILSEQ}},
	{"it exceeds the maximum file size of this disk", []error{unix.EFBIG}},
	{"the existing file is in use", []error{unix.ETXTBSY, unix.EBUSY}},
	{"this disk is read-only", []error{unix.EROFS}},
	{"permission denied", []error{fs.ErrPermission}},
	{"this disk does not support this type of file", []error{errors.ErrUnsupported}},
	{"its disk reported a read or write error", []error{unix.EIO}},
	{"a file exists where a folder is needed", []error{unix.ENOTDIR}},
	{"a folder exists where a file is needed", []error{unix.EISDIR}},
}
