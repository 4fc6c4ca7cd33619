// Package gitdir recognizes the paths of the files in which git keeps a repository. It does not access the disk.
package gitdir

import (
	"strings"

	"github.com/p2pshare/p2pshare/share/names"
)

// Contains reports whether p is one of git's own files.
func Contains(p names.Path) bool { return FindEnd(p) > 0 }

// FindEnd returns the length of the path of git's directory above p, or 0. In a bare repository only the branches
// count, because people also give names such as "project.git" to directories with their own files.
func FindEnd(p names.Path) int {
	if !strings.Contains(string(p), ".git/") {
		return 0
	}
	at := strings.Index("/"+string(p), "/.git/")
	if at < 0 {
		at = strings.Index(string(p), ".git/refs/")
	}
	if at < 0 {
		return 0
	}
	return at + len(".git")
}
