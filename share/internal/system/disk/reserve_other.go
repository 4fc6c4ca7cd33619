//go:build !linux

package disk

import "os"

// allocate gives a part of a file its space on the disk.
func allocate(f *os.File, at, length int64) error { return writeZeros(f, at, length) }
