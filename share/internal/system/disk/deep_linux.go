package disk

import (
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// openWithoutLinks opens dir, which must end in a slash. It returns nil if the path has a link, and after any error.
//
// No descriptor can be turned into an os.Root. So it opens the directory by its whole path, which may lead anywhere, and accepts it
// only if the system finds the same one below root.
func openWithoutLinks(root *os.Root, dir string) *os.Root {
	if !survivesOpenat2() {
		return nil
	}
	top, err := root.OpenFile(".", unix.O_PATH|unix.O_NONBLOCK, 0)
	if err != nil {
		return nil
	}
	defer top.Close()

	how := unix.OpenHow{Flags: unix.O_PATH | unix.O_DIRECTORY | unix.O_CLOEXEC, Resolve: unix.RESOLVE_BENEATH | unix.RESOLVE_NO_SYMLINKS}
	below, err := unix.Openat2(int(top.Fd()), dir, &how)
	if err != nil {
		return nil
	}
	defer unix.Close(below) // only at the end, so that no other directory can get its number

	opened, err := os.OpenRoot(root.Name() + "/" + dir)
	if err != nil {
		return nil
	}
	if !isSameDir(below, opened) {
		opened.Close()
		return nil
	}
	return opened
}

func isSameDir(fd int, dir *os.Root) bool {
	var wanted syscall.Stat_t
	info, err := dir.Lstat(".")
	if err != nil || syscall.Fstat(fd, &wanted) != nil {
		return false
	}

	found, isKnown := info.Sys().(*syscall.Stat_t)
	return isKnown && found.Dev == wanted.Dev && found.Ino == wanted.Ino
}
