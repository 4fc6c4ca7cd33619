package disk

import (
	"errors"

	"golang.org/x/sys/unix"
)

// CanExchange is true if Exchange works on some disks of this system.
const CanExchange = true

// exchangeAt works only on APFS. A file system that ignored the flag would overwrite b.
func exchangeAt(dirA int, a string, dirB int, b string) error {
	var at unix.Statfs_t
	if unix.Fstatfs(dirB, &at) != nil || unix.ByteSliceToString(at.Fstypename[:]) != "apfs" {
		return errors.ErrUnsupported
	}
	return unix.RenameatxNp(dirA, a, dirB, b, unix.RENAME_SWAP)
}
