//go:build !linux

package disk

import (
	"os"
	"runtime"
)

// slowWriteMin is the size from which writing a file may take long enough to be seen halfway.
const slowWriteMin = 1 << 20

// LookForWriters returns the result of HasWriter, and whether that may miss a program. Windows reveals all of them. The other systems
// reveal none, so only large files count there. Otherwise the caller would delay every edit.
func LookForWriters(f *os.File) (found, hidden bool) {
	info, err := f.Stat()
	return HasWriter(f), runtime.GOOS != "windows" && err == nil && info.Size() >= slowWriteMin
}
