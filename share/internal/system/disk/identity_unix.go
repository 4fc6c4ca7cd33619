//go:build unix

package disk

import (
	"io/fs"
	"os"
	"syscall"
)

// IdentityOf returns the identity of a file. info must come from this package, for example from Stat.
func IdentityOf(info fs.FileInfo) Identity {
	id := Identity{Size: info.Size(), Mtime: info.ModTime().UnixNano()}
	switch st := info.Sys().(type) {
	case *syscall.Stat_t:
		id.Dev, id.Ino, id.Ctime = uint64(st.Dev), uint64(st.Ino), ctimeOf(st)
	case *Identity: // info is a walkedInfo
		return *st
	}
	return id
}

// HasOtherNames reports whether a file has further hard links. info must come from Stat or a similar function.
func HasOtherNames(info fs.FileInfo) bool {
	st, ok := info.Sys().(*syscall.Stat_t)
	return ok && info.Mode().IsRegular() && st.Nlink > 1
}

// Stat is os.Stat. Only Windows needs other functions for a result that is passed to IdentityOf.
func Stat(path string) (fs.FileInfo, error) { return os.Stat(path) }

// Lstat is os.Lstat; see Stat.
func Lstat(path string) (fs.FileInfo, error) { return os.Lstat(path) }

// StatIn is root.Stat; see Stat.
func StatIn(root *os.Root, name string) (fs.FileInfo, error) {
	return InParent(root, name, (*os.Root).Stat)
}

// LstatIn is root.Lstat; see Stat.
func LstatIn(root *os.Root, name string) (fs.FileInfo, error) {
	return InParent(root, name, (*os.Root).Lstat)
}

// StatOpen is f.Stat; see Stat.
func StatOpen(f *os.File) (fs.FileInfo, error) { return f.Stat() }

// IdentifyNumbered is like Identify. Only Windows needs another function.
func IdentifyNumbered(path string) (Identity, error) { return Identify(path) }

// AddNumber returns id, which has the number of the file already.
func AddNumber(id Identity, _ *os.File) Identity { return id }

// With the flag OpenNonblock, opening a FIFO returns immediately, even if no program has opened its other
// end.
const OpenNonblock = syscall.O_NONBLOCK
