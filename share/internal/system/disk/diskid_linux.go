package disk

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

// VolumeID returns an ID of the file system at path, or "" if none is known. The ID comes from statfs (for
// example for ext4 and btrfs), or from udev, which has read it from the device with the number dev.
func VolumeID(path string, dev uint64) string {
	var st unix.Statfs_t
	if err := unix.Statfs(path, &st); err != nil {
		return ""
	}
	id := st.Fsid.Val
	if id[1] == 0 || uint64(uint32(id[0]))|uint64(uint32(id[1]))<<32 == dev {
		return readUdevVolumeID("/run/udev/data", dev)
	}
	return fmt.Sprintf("%08x%08x", uint32(id[0]), uint32(id[1]))
}

// readUdevVolumeID returns the ID of a FAT, exFAT, NTFS or XFS file system, which statfs does not report. It reads
// the files of udev, because a service may have no access to the device itself.
func readUdevVolumeID(udev string, dev uint64) string {
	text, err := os.ReadFile(filepath.Join(udev, fmt.Sprintf("b%d:%d", unix.Major(dev), unix.Minor(dev))))
	if err != nil {
		return ""
	}
	for line := range strings.Lines(string(text)) {
		if id, found := strings.CutPrefix(line, "E:ID_FS_UUID="); found {
			return strings.TrimSpace(id)
		}
	}
	return ""
}

// IsRemovable reports whether the disk at path may be removable, so that another disk can get the same device
// number later. It returns true for every file system on a device, except XFS, which is typical of servers.
func IsRemovable(path string, dev uint64) bool {
	var st unix.Statfs_t
	err := unix.Statfs(path, &st)
	return err == nil && st.Type != unix.XFS_SUPER_MAGIC && unix.Major(dev) != 0
}
