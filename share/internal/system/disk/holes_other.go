//go:build !linux && !darwin && !freebsd

package disk

import "os"

// DataRuns calls fn once for the whole file, because this system does not report holes.
func DataRuns(f *os.File, size int64, fn func(start, end int64)) {
	if size > 0 {
		fn(0, size)
	}
}

// IsHole returns false, because this system does not report holes.
func IsHole(*os.File, int64, int64) bool { return false }
