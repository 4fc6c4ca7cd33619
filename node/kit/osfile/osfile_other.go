//go:build !windows

package osfile

import "os"

// OpenFile is like os.OpenFile.
func OpenFile(name string, flag int, perm os.FileMode) (*os.File, error) {
	return os.OpenFile(name, flag, perm)
}

// Rename is like os.Rename.
func Rename(from, to string) error { return os.Rename(from, to) }

// RenameIn is like root.Rename.
func RenameIn(root *os.Root, from, to string) error { return root.Rename(from, to) }

// RemoveAll is like os.RemoveAll.
func RemoveAll(path string) error { return os.RemoveAll(path) }

// IsRegular is like info.Mode().IsRegular.
func IsRegular(info os.FileInfo) bool { return info.Mode().IsRegular() }

// IsLink reports whether info is that of a symbolic link.
func IsLink(info os.FileInfo) bool { return info.Mode()&os.ModeSymlink != 0 }
