package household

import (
	"encoding/binary"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// writeLog learns from the system what is written on all devices. So it also sees files that vanish again.
type writeLog struct {
	inotify int
	dirs    map[int]string // by watch descriptor
}

func (w *world) beginWriteLog() *writeLog {
	const writes = unix.IN_CREATE | unix.IN_MODIFY | unix.IN_ATTRIB | unix.IN_MOVE | unix.IN_DELETE
	inotify, err := unix.InotifyInit1(unix.IN_NONBLOCK | unix.IN_CLOEXEC) // a blocking read would stop the virtual time
	w.must(err)
	w.t.Cleanup(func() { unix.Close(inotify) })
	log := &writeLog{inotify, map[int]string{}}
	w.must(filepath.WalkDir(w.dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.IsDir() {
			return err
		}
		watch, err := unix.InotifyAddWatch(inotify, path, writes)
		log.dirs[watch] = strings.TrimPrefix(path, w.dir+"/")
		return err
	}))
	return log
}

// takePaths returns the paths that were written since the last call, in order.
func (l *writeLog) takePaths() (paths []string) {
	buffer := make([]byte, 64<<10)
	for {
		n, err := unix.Read(l.inotify, buffer)
		if err != nil { // there are no more events
			slices.Sort(paths)
			return slices.Compact(paths)
		}
		for rest := buffer[:n]; len(rest) > 0; {
			var event unix.InotifyEvent
			head, _ := binary.Decode(rest, binary.NativeEndian, &event) // the system returns whole events
			end := head + int(event.Len)
			paths = append(paths, filepath.Join(l.dirs[int(event.Wd)], unix.ByteSliceToString(rest[head:end])))
			rest = rest[end:]
		}
	}
}
