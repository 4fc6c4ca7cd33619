package testset

import "golang.org/x/sys/unix"

// MemoryDir returns a directory in memory with at least 2 GiB of room, from which programs can run, or "".
func MemoryDir() string {
	const dir = "/dev/shm"
	var disk unix.Statfs_t
	if unix.Statfs(dir, &disk) != nil || disk.Type != unix.TMPFS_MAGIC || disk.Flags&unix.ST_NOEXEC != 0 ||
		unix.Access(dir, unix.W_OK) != nil || disk.Bavail*uint64(disk.Bsize) < 2<<30 {
		return ""
	}
	return dir
}
