package disk

import (
	"errors"
	"io/fs"
	"os"
	"time"

	"golang.org/x/sys/windows"
)

// fileOwner is empty, because files on Windows inherit their permissions from the directory.
type fileOwner struct{}

func readFileOwner(fs.FileInfo) fileOwner { return fileOwner{} }

func (fileOwner) applyTo(*os.File) (hasGroup bool) { return true }

// isUnsupportedCall reports whether err means that the disk does not support a call.
func isUnsupportedCall(err error) bool {
	return errors.Is(err, windows.ERROR_INVALID_PARAMETER) || errors.Is(err, windows.ERROR_INVALID_FUNCTION)
}

// setOutOfRangeTime does nothing, so the file keeps its current time.
func setOutOfRangeTime(*os.Root, string, time.Time) {}
