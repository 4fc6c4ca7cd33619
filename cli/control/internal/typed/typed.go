// Package typed decides whether a word that a user has typed means a file on this machine. All routes that take either a
// local file or a name ask it first. Package share resolves the names.
package typed

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// LocalPath returns the existing file or directory that a word means. A path wins over every share or pin with that name.
// inClientDir is the word as an absolute path in the client's working directory, or empty. A literal word is never a path.
func LocalPath(word, inClientDir string, literal bool) (path string, ok bool) {
	path = inClientDir
	if filepath.IsAbs(word) {
		path = word
	}
	if literal || !filepath.IsAbs(path) {
		return "", false
	}
	if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) { // a file that this peer can't read is still the one that is meant
		return "", false
	}
	return path, true
}
