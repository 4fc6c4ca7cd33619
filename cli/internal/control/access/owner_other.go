//go:build !unix

package access

import "io/fs"

// ownedByUs always returns true on systems where files have no numeric owner. These systems protect the
// directories of a user themselves.
func ownedByUs(fs.FileInfo) bool { return true }
