package disk

import (
	"os"

	"golang.org/x/sys/unix"
)

// CloneFile copies a file by letting both files share the same disk blocks. It returns false if the file
// system does not support that; btrfs, XFS and bcachefs do.
func CloneFile(to, from *os.File) bool {
	return unix.IoctlFileClone(int(to.Fd()), int(from.Fd())) == nil
}
