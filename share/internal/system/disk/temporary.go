package disk

import (
	"path"
	"slices"
	"strings"
)

// TemporaryNames are the patterns of the files that programs and systems create beside a file, and remove with it or when it is closed.
var TemporaryNames = []string{
	"~$*", "~*.tmp", "ppt[0-9A-F]*.tmp", strings.Repeat("[0-9A-F]", 8) + ".tmp", // Microsoft Office
	".~lock.*#", "lu[0-9]*.tmp", // LibreOffice
	".*.sw[g-p]", ".#*", ".goutputstream-*", ".*.kate-swp", // vim, Emacs, GNOME, KDE
	".nfs" + strings.Repeat("[0-9a-f]", 8) + "*", ".fuse_hidden*", ".smbdelete*", // deleted files that are still open
	"._*", // attributes that macOS can't store on this disk
}

// IsTemporaryName reports whether the last name of a path matches one of TemporaryNames.
func IsTemporaryName(local string) bool {
	name := path.Base(local)
	return slices.ContainsFunc(TemporaryNames, func(pattern string) bool {
		ok, _ := path.Match(pattern, name) // the patterns are valid
		return ok
	})
}
