//go:build !windows && !darwin

package osfile

import "io/fs"

// IsHidden reports whether file managers hide the file because of an attribute. Only Windows and macOS have one.
func IsHidden(fs.FileInfo) bool { return false }
