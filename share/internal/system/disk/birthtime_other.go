//go:build !linux && !darwin && !freebsd && !netbsd && !windows

package disk

import (
	"io/fs"
	"time"
)

func BirthTime(string, fs.FileInfo) (time.Time, bool) { return time.Time{}, false }
