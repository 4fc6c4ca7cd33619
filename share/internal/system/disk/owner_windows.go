package disk

import (
	"errors"
	"io/fs"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/windows"
)

// fileOwner has only the attributes that a user has given to a file, because the permissions are in its ACL.
type fileOwner struct{ attributes uint32 }

func readFileOwner(info fs.FileInfo) fileOwner {
	data, ok := info.Sys().(*syscall.Win32FileAttributeData)
	if !ok {
		return fileOwner{}
	}
	return fileOwner{data.FileAttributes & (windows.FILE_ATTRIBUTE_HIDDEN | windows.FILE_ATTRIBUTE_READONLY |
		windows.FILE_ATTRIBUTE_SYSTEM | windows.FILE_ATTRIBUTE_NOT_CONTENT_INDEXED)}
}

// restoreAttributes ignores errors, because some disks have no attributes.
func (o fileOwner) restoreAttributes(f *os.File) { changeAttributes(f, o.attributes, 0) }

func (fileOwner) applyTo(*os.File) (hasGroup bool) { return true }

// isUnsupportedCall reports whether err means that the disk does not support a call.
func isUnsupportedCall(err error) bool {
	return errors.Is(err, windows.ERROR_INVALID_PARAMETER) || errors.Is(err, windows.ERROR_INVALID_FUNCTION)
}

// setOutOfRangeTime does nothing, so the file keeps its current time.
func setOutOfRangeTime(*os.Root, string, time.Time) {}
