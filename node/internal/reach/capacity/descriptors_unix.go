//go:build unix

package capacity

import "syscall"

func countAllowedDescriptors() int64 {
	var limit syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit) != nil {
		return 4096
	}
	return int64(min(limit.Cur, 1<<20))
}
