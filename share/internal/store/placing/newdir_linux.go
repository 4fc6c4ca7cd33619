package placing

import (
	"errors"
	"os"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"golang.org/x/sys/unix"
)

const buildsDirs = true

// refusesEntries reports whether a directory exists, and this program can't create anything in it.
func refusesEntries(dir string) bool {
	err := unix.Access(dir, unix.W_OK|unix.X_OK)
	return err != nil && !errors.Is(err, unix.ENOENT)
}

// heritage is what a directory passes on to the directories that are created in it.
type heritage struct {
	group  uint32
	setgid bool
	xattrs [len(inheritedXattrs)]string
}

var inheritedXattrs = [...]string{"system.posix_acl_default", "security.selinux"}

// passOnTheSame reports whether two directories have the same heritage. If in doubt, the result is false.
func passOnTheSame(root *os.Root, a, b string) bool {
	first, errA := readHeritage(root, a)
	second, errB := readHeritage(root, b)
	return errA == nil && errB == nil && first == second
}

func readHeritage(root *os.Root, dir string) (h heritage, err error) {
	f, err := disk.OpenFileIn(root, dir, os.O_RDONLY|disk.OpenNonblock)
	if err != nil {
		return h, err
	}
	defer f.Close()

	fd := int(f.Fd())
	var stat unix.Stat_t
	if err := unix.Fstat(fd, &stat); err != nil {
		return h, err
	}
	h.group = stat.Gid
	h.setgid = stat.Mode&unix.S_ISGID != 0

	var value [1 << 10]byte
	for i, name := range inheritedXattrs {
		n, err := unix.Fgetxattr(fd, name, value[:])
		if err == nil {
			h.xattrs[i] = string(value[:n])
		} else if !errors.Is(err, unix.ENODATA) && !errors.Is(err, unix.ENOTSUP) {
			return h, err
		}
	}
	return h, nil
}
