//go:build linux || darwin || freebsd

package disk

import (
	"os"

	"golang.org/x/sys/unix"
)

// DataRuns calls fn with the start and the end of each run of data in the first size bytes of f. If the file system does not
// report holes, it calls fn once for all of them.
func DataRuns(f *os.File, size int64, fn func(start, end int64)) {
	for at := int64(0); at < size; {
		start, err := unix.Seek(int(f.Fd()), at, unix.SEEK_DATA)
		if err == unix.ENXIO || start >= size {
			return // the rest is a hole
		}
		if err != nil {
			fn(at, size)
			return
		}
		end, err := unix.Seek(int(f.Fd()), start, unix.SEEK_HOLE)
		if err != nil || end <= start {
			end = size
		}
		fn(start, min(end, size))
		at = end
	}
}

// IsHole reports whether f certainly has no data between start and end.
func IsHole(f *os.File, start, end int64) bool {
	data, err := unix.Seek(int(f.Fd()), start, unix.SEEK_DATA)
	return err == unix.ENXIO || (err == nil && data >= end)
}
