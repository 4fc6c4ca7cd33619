//go:build darwin || freebsd || netbsd

package disk

import (
	"io/fs"
	"syscall"
	"time"
)

// BirthTime returns the time at which a file was created. It returns false if the file system does not record
// that.
func BirthTime(_ string, info fs.FileInfo) (time.Time, bool) {
	st, ok := info.Sys().(*syscall.Stat_t)
	if !ok || st.Birthtimespec.Sec <= 0 {
		return time.Time{}, false
	}
	return time.Unix(st.Birthtimespec.Unix()), true
}

func ctimeOf(st *syscall.Stat_t) int64 { return st.Ctimespec.Nano() }
