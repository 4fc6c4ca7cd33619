package disk

import (
	"io/fs"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// BirthTime returns the time at which a file was created. It returns false if the file system does not record
// the time, or if the file at path is no longer the one that info describes.
func BirthTime(path string, info fs.FileInfo) (time.Time, bool) {
	var st unix.Statx_t
	err := statx(unix.AT_FDCWD, path, 0, unix.STATX_BTIME|unix.STATX_INO, &st)
	if err != nil || st.Mask&unix.STATX_BTIME == 0 || st.Ino != IdentityOf(info).Ino {
		return time.Time{}, false
	}
	return time.Unix(st.Btime.Sec, int64(st.Btime.Nsec)), true
}

func ctimeOf(st *syscall.Stat_t) int64 { return st.Ctim.Nano() }

// walkedInfo is the information about a file that a walk keeps until it visits the file. It takes a quarter of
// the memory of the system's information, which matters for a directory with a million files.
type walkedInfo struct {
	id   Identity
	mode fs.FileMode
}

// CompactInfo returns info in a smaller form, without the name of the file.
func CompactInfo(info fs.FileInfo) fs.FileInfo {
	i := &walkedInfo{IdentityOf(info), info.Mode()}
	if !i.ModTime().Equal(info.ModTime()) {
		return info // the time is centuries away
	}
	return i
}

func (i *walkedInfo) Name() string       { return "" }
func (i *walkedInfo) Size() int64        { return i.id.Size }
func (i *walkedInfo) Mode() fs.FileMode  { return i.mode }
func (i *walkedInfo) ModTime() time.Time { return time.Unix(0, i.id.Mtime) }
func (i *walkedInfo) IsDir() bool        { return i.mode.IsDir() }
func (i *walkedInfo) Sys() any           { return &i.id }
