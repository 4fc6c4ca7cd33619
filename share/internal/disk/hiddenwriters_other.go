//go:build !linux

package disk

import (
	"os"
	"runtime"
)

// slowWriteMin is the size from which writing a file may take long enough to be seen halfway.
const slowWriteMin = 1 << 20

// HidesWriters reports whether HasWriter may miss a program that writes f. Windows reveals all of them. The other systems reveal
// none, so only large files count there. Otherwise the caller would delay every edit.
func HidesWriters(f *os.File) bool {
	info, err := f.Stat()
	return runtime.GOOS != "windows" && err == nil && info.Size() >= slowWriteMin
}
