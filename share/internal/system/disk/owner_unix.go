//go:build unix

package disk

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

type fileOwner struct {
	user, group int
	known       bool
}

func readFileOwner(info fs.FileInfo) fileOwner {
	st, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return fileOwner{}
	}
	return fileOwner{user: int(st.Uid), group: int(st.Gid), known: true}
}

// applyTo gives f this owner and group, as far as the system allows it. It reports whether f has the group
// afterwards.
func (o fileOwner) applyTo(f *os.File) (hasGroup bool) {
	info, err := f.Stat()
	if err != nil || !o.known {
		return false
	}
	is := readFileOwner(info)
	if is.user != o.user && f.Chown(o.user, o.group) == nil {
		return true
	}
	return is.group == o.group || f.Chown(-1, o.group) == nil
}

// isUnsupportedCall reports whether err means that the disk does not support a call.
func isUnsupportedCall(err error) bool { return errors.Is(err, syscall.EINVAL) }

// setOutOfRangeTime sets a time outside the range of os.Root.Chtimes. It ignores errors.
func setOutOfRangeTime(root *os.Root, name string, t time.Time) {
	dir, err := root.Open(path.Dir(name))
	if err != nil {
		return
	}
	defer dir.Close()
	if at, err := unix.TimeToTimespec(t); err == nil {
		unix.UtimesNanoAt(int(dir.Fd()), path.Base(name), []unix.Timespec{at, at}, unix.AT_SYMLINK_NOFOLLOW)
	}
}
