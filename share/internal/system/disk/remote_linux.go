package disk

import "golang.org/x/sys/unix"

// remoteTypes are the file systems that other computers may change. Source: the ones that coreutils calls
// remote (src/stat.c), except unions of local disks.
var remoteTypes = map[int64]bool{
	0x6969: true, 0x6e667364: true, // NFS
	0x517b: true, 0xff534d42: true, 0xfe534d42: true, // SMB
	0x01021997: true,                                     // 9p
	0x00c36400: true,                                     // Ceph
	0x5346414f: true, 0x6b414653: true, 0x73757245: true, // AFS, Coda
	0x786f4256: true, 0xbacbacbc: true, 0x7c7c6673: true, // folders of VirtualBox, VMware and Parallels hosts
	0x0bd00bd0: true, 0x47504653: true, 0x19830326: true, 0x20030528: true, 0xaad7aaea: true, // Lustre, GPFS, BeeGFS, OrangeFS, PanFS
	0x01161970: true, 0x7461636f: true, 0x61636673: true, 0xbeefdead: true, // GFS2, OCFS2, ACFS, SNFS
	0x564c: true, 0x013111a8: true, // NCP, IBRIX
}

const fuse = 0x65735546

// IsRemote reports whether path is on a disk where files may change without a notification, such as the disk
// of a file server. A FUSE file system on a local device, such as NTFS, does not count.
func IsRemote(path string) bool {
	var at unix.Statfs_t
	if unix.Statfs(path, &at) != nil {
		return false
	}
	kind := int64(uint32(at.Type))
	if kind != fuse {
		return remoteTypes[kind]
	}
	var st unix.Stat_t
	return unix.Stat(path, &st) == nil && unix.Major(st.Dev) == 0
}
