//go:build !unix

package cli

import "io/fs"

// fileOwnerUID returns 0, because services are supported only on Linux.
func fileOwnerUID(fs.FileInfo) int { return 0 }

func copyOwner(fs.FileInfo, string) error { return nil }
