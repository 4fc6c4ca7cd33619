package disk

import (
	"os"

	"golang.org/x/sys/unix"
)

// allocate gives a part of a file its space on the disk.
func allocate(f *os.File, at, length int64) error {
	if unix.Fallocate(int(f.Fd()), 0, at, length) == nil {
		return nil
	}
	return writeZeros(f, at, length) // some disks can't allocate, and a full one may have room for a part
}
