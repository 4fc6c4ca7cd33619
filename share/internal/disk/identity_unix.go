//go:build unix

package disk

import (
	"io/fs"
	"os"
	"syscall"
)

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

// IdentifyNumbered is like Identify. Only Windows needs another function.
func IdentifyNumbered(path string) (Identity, error) { return Identify(path) }

// AddNumber returns id, which has the number of the file already.
func AddNumber(id Identity, _ *os.File) Identity { return id }

// With the flag OpenNonblock, opening a FIFO returns immediately, even if no program has opened its other
// end.
const OpenNonblock = syscall.O_NONBLOCK
