package report

import (
	"path"
	"strings"
)

// IsProgramEntry reports whether an entry of a directory was made by p2pshare, such as its old versions in .p2pshare-old. Warnings
// about the files that are left out do not name these. entry is a relative path with '/'.
func IsProgramEntry(entry string) bool { return strings.HasPrefix(path.Base(entry), ".p2pshare-") }
