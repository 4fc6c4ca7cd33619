package disk

import (
	"os"

	"golang.org/x/sys/unix"
)

// CanExchange is true if Exchange works on some disks of this system.
const CanExchange = true

func exchangeAt(dirA int, a string, dirB int, b string) error {
	return unix.Renameat2(dirA, a, dirB, b, unix.RENAME_EXCHANGE)
}

// tryRenameNew is RenameNew in one step, which not all disks can do.
func (d *OpenDir) tryRenameNew(root *os.Root, from, to string) (renamed bool) {
	return d.callInParents(root, from, to, func(dirA int, a string, dirB int, b string) error {
		return unix.Renameat2(dirA, a, dirB, b, unix.RENAME_NOREPLACE)
	}) == nil
}
