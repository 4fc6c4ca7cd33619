package disk

import "golang.org/x/sys/unix"

// CanExchange is true if Exchange works on some disks of this system.
const CanExchange = true

func exchangeAt(dirA int, a string, dirB int, b string) error {
	return unix.Renameat2(dirA, a, dirB, b, unix.RENAME_EXCHANGE)
}
