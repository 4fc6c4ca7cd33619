package osfile

import (
	"io/fs"
	"syscall"
)

// IsHidden reports whether Finder hides the file because of its attribute, as it does with ~/Library.
func IsHidden(info fs.FileInfo) bool {
	const hidden = 0x8000 // UF_HIDDEN in sys/stat.h
	st, ok := info.Sys().(*syscall.Stat_t)
	return ok && st.Flags&hidden != 0
}
