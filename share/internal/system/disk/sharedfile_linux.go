package disk

import (
	"errors"
	"io"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"
)

// SharedFile is a regular file that is open for reading. It has no os.File unless the caller asks for one, because making one
// takes as long as reading a small file. Until then, it is not safe for concurrent use.
type SharedFile struct {
	path string
	fd   int      // -1 if the descriptor is closed, or belongs to file
	file *os.File // may be nil
}

// OpenSharedFile is like OpenSharedPath. The caller must close the file.
func OpenSharedFile(path string) (*SharedFile, Identity, error) {
	if fd, err := unix.Open(path, unix.O_RDONLY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0); err == nil {
		var st unix.Stat_t
		if unix.Fstat(fd, &st) == nil && st.Mode&unix.S_IFMT == unix.S_IFREG {
			return &SharedFile{path: path, fd: fd}, identityOfStat(&st), nil
		}
		unix.Close(fd)
	}

	file, info, err := OpenSharedPath(path) // it names the error, and repeats an interrupted call
	if err != nil {
		return nil, Identity{}, err
	}
	return &SharedFile{path: path, fd: -1, file: file}, IdentityOf(info), nil
}

func identityOfStat(st *unix.Stat_t) Identity {
	return Identity{Dev: uint64(st.Dev), Ino: st.Ino, Size: st.Size, Mtime: st.Mtim.Nano(), Ctime: st.Ctim.Nano()}
}

// OSFile returns f as an os.File. Closing one of the two closes both.
func (f *SharedFile) OSFile() *os.File {
	if f.fd >= 0 {
		f.file = os.NewFile(uintptr(f.fd), f.path)
		f.fd = -1
	}
	return f.file
}

// ReadAt implements io.ReaderAt.
func (f *SharedFile) ReadAt(b []byte, at int64) (done int, _ error) {
	if f.file != nil {
		return f.file.ReadAt(b, at)
	}

	for done < len(b) {
		n, err := unix.Pread(f.fd, b[done:], at+int64(done))
		switch {
		case errors.Is(err, unix.EINTR):
		case err != nil:
			return done, &fs.PathError{Op: "read", Path: f.path, Err: err}
		case n == 0:
			return done, io.EOF
		default:
			done += n
		}
	}
	return done, nil
}

// Close may be called twice.
func (f *SharedFile) Close() {
	switch {
	case f.file != nil:
		f.file.Close()
	case f.fd >= 0:
		unix.Close(f.fd)
		f.fd = -1
	}
}
