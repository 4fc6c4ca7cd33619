package sharetest

import (
	"os"
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func revealsWriters(t *testing.T) bool {
	_, err := unix.FcntlInt(openProbe(t).Fd(), unix.F_SETLEASE, unix.F_RDLCK)
	return err == nil && isLocalDisk(t)
}

func recordsBirthTimes(t *testing.T) bool {
	return statProbe(t, unix.STATX_BTIME).Mask&unix.STATX_BTIME != 0
}

func recordsChangeTimes(t *testing.T) bool {
	probe := openProbe(t).Name()
	past := time.Unix(1e9, 0)
	var st unix.Stat_t
	return os.Chtimes(probe, past, past) == nil && unix.Stat(probe, &st) == nil && st.Ctim != st.Mtim && st.Ctim.Nsec != 0
}

func takesDirectWrites(t *testing.T) bool {
	const alignMax = 4096
	st := statProbe(t, unix.STATX_DIOALIGN)
	isAligned := st.Dio_offset_align != 0 && max(st.Dio_offset_align, st.Dio_mem_align) <= alignMax
	return isAligned && hasFileSystem(t, unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC)
}

func exchangesFiles(t *testing.T) bool {
	return unix.Renameat2(unix.AT_FDCWD, openProbe(t).Name(), unix.AT_FDCWD, openProbe(t).Name(), unix.RENAME_EXCHANGE) == nil
}

// A file system without an ID reports zero or its device number, which fits into the first half.
func hasVolumeID(t *testing.T) bool { return statFileSystem(t).Fsid.Val[1] != 0 }

func reportsSize(t *testing.T) bool { return statFileSystem(t).Blocks > 0 }

// NeedLocalDisk skips the test unless only this computer can change the temporary directory.
func NeedLocalDisk(t *testing.T) {
	t.Helper()
	need(t, isLocalDisk(t), "a local disk")
}

func isLocalDisk(t *testing.T) bool {
	const zfs = 0x2fc12fc1
	return honoursSyncfs(t) || hasFileSystem(t, unix.TMPFS_MAGIC, unix.OVERLAYFS_SUPER_MAGIC, unix.F2FS_SUPER_MAGIC, zfs)
}

// NeedSyncfs skips the test unless syncfs writes the temporary files to a disk.
func NeedSyncfs(t *testing.T) {
	t.Helper()
	need(t, honoursSyncfs(t), "ext4, XFS or btrfs")
}

func honoursSyncfs(t *testing.T) bool {
	return hasFileSystem(t, unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC, unix.BTRFS_SUPER_MAGIC)
}

func hasFileSystem(t *testing.T, kinds ...uint32) bool {
	return slices.Contains(kinds, uint32(statFileSystem(t).Type))
}

func statFileSystem(t *testing.T) (st unix.Statfs_t) {
	if err := unix.Statfs(t.TempDir(), &st); err != nil {
		t.Fatal(err)
	}
	return st
}

func statProbe(t *testing.T, mask int) (st unix.Statx_t) {
	unix.Statx(int(openProbe(t).Fd()), "", unix.AT_EMPTY_PATH, mask, &st) // a kernel without statx leaves all fields zero
	return st
}

// openProbe opens a new temporary file for reading.
func openProbe(t *testing.T) *os.File {
	f, err := os.OpenFile(t.TempDir()+"/probe", os.O_RDONLY|os.O_CREATE, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	return f
}
