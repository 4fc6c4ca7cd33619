package disk

import (
	"fmt"
	"os"

	"github.com/p2pshare/p2pshare/share/report"
)

// spaceKept is the number of bytes to leave free on a disk, because a full disk also causes problems for
// other programs.
const spaceKept = 1 << 20

// CheckSpace returns ErrNoSpace if the disk of f, which may be a directory, does not have the needed number of free bytes. If
// the free space is unknown, it returns nil, and writing reports the error.
func CheckSpace(f *os.File, need int64) error {
	if need <= 0 {
		return nil
	}
	if free := freeSpaceOf(f); free >= 0 && need > free {
		err := fmt.Errorf("%d bytes are needed, and %d are free beyond a reserve of %d: %w", need, free, spaceKept, report.ErrNoSpace)
		return report.WithKey(err, "error.space", report.Values{"needed_bytes": need, "free_bytes": free})
	}
	return nil
}
