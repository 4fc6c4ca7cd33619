//go:build unix

package mainline

import (
	"math"
	"syscall"
)

// readFilesLimit returns how many files this process may have open.
func readFilesLimit() int {
	var limit syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit) != nil {
		return math.MaxInt32
	}
	return int(min(limit.Cur, math.MaxInt32))
}
