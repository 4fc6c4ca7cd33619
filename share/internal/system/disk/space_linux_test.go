package disk

import (
	"math"
	"testing"

	"golang.org/x/sys/unix"
)

func TestFreeSpaceOfDisksThatReportOddSizes(t *testing.T) {
	for name, row := range map[string]struct {
		st   unix.Statfs_t
		want int64
	}{
		"no size, as ramfs":        {unix.Statfs_t{Bsize: 4096, Frsize: 4096}, -1},
		"full":                     {unix.Statfs_t{Bsize: 4096, Frsize: 4096, Blocks: 100}, 0},
		"blocks of another size":   {unix.Statfs_t{Bsize: 1 << 20, Frsize: 4096, Blocks: 1000, Bavail: 500}, 500*4096 - spaceKept},
		"all that a number can be": {unix.Statfs_t{Bsize: 4096, Frsize: 4096, Blocks: math.MaxUint64, Bavail: math.MaxUint64}, math.MaxInt64},
	} {
		if got := freeBytesFromStatfs(&row.st); got != row.want {
			t.Errorf("%s: %d bytes are free, want %d", name, got, row.want)
		}
	}
}
