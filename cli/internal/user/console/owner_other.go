//go:build !unix

package console

import "io/fs"

// FileOwnerUID returns 0, because services are supported only on Linux.
func FileOwnerUID(fs.FileInfo) int { return 0 }

// CopyOwner does nothing, because files have no numeric owners here.
func CopyOwner(fs.FileInfo, string) error { return nil }
